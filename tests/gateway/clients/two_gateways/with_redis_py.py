"""redis-py as a client of Sentinel, with its Lock and a subscription."""
import time

import redis
from holder import TTL, hold, retry, say, sentinel

ERRORS = (redis.ConnectionError, redis.TimeoutError)
client = sentinel().master_for("mymaster")
lock = client.lock("lock", timeout=TTL)


def write(key):
    lock.reacquire()
    client.pipeline().set(key, 1).publish("news", key).execute()


subscription = client.pubsub()
subscription.subscribe(news=lambda message: say("saw", message["data"].decode()))
subscription.run_in_thread(sleep_time=1, daemon=True, exception_handler=lambda *_: time.sleep(0.1))
say("waiting")
retry(lock.acquire, ERRORS)
hold(write, ERRORS)
lock.release()
