"""portalocker's RedisLock over redis-py's Sentinel. The lock is a subscription, so it ends with its connection."""
import portalocker
import redis
from holder import hold, retry, say, sentinel
from redis.backoff import NoBackoff
from redis.retry import Retry

ERRORS = (redis.ConnectionError, redis.TimeoutError)
gateways = sentinel()
client = gateways.master_for("mymaster")


def subscriber():
    """portalocker's manual asks for a client that does not connect again by itself."""
    never = Retry(NoBackoff(), 0, supported_errors=())
    return gateways.master_for("mymaster", retry=never, client_name=lock.client_name, decode_responses=True, protocol=2)


lock = portalocker.RedisLock(
    "lock", client, timeout=600, interrupt_on_lost=False, subscription_connection_factory=subscriber
)
say("waiting")
retry(lock.acquire, ERRORS)
hold(lambda key: client.set(key, 1), ERRORS, lambda: lock.lost)
lock.release()
