"""portalocker's RedisLock. Its holder was subscribed for as long as the library answers the pings of other clients.

The lock has no queue. A contender counts the subscribers, asks them, and starts again if the count has moved. Once a
command takes some 50 ms, three eager contenders keep each other out for half a minute, with a real Redis too. So the
winner rests, and the others retry slowly.
"""

import json
import os
import time
import uuid

import portalocker
import redis
from redis_connection import HOST, PORT, Redis
from workload import NAME, now, record, repeat, work

os.environ["SSL_CERT_FILE"] = "app/ca.crt"  # or else each connection loads all authorities of the system
client = redis.Redis(HOST, int(PORT), ssl=True, ssl_certfile="app/tls.crt", ssl_keyfile="app/tls.key")
asker = Redis()


def attempt(claim):
    lock = portalocker.RedisLock(NAME, client, check_interval=1, fail_when_locked=True, interrupt_on_lost=False)
    listener, answers, asked = Redis(), uuid.uuid4().hex, now()

    def answers_ping():
        asked = now()
        asker("PUBLISH", NAME, json.dumps(dict(response_channel=answers)))
        while json.loads(listener()[2].value)["holder_id"] != lock.holder_id:
            pass
        record("promised", claim=claim, asked=asked, ttl=0)
        return not lock.lost

    try:
        listener("SUBSCRIBE", answers)
        with lock:
            record("acquired", claim=claim, asked=asked)
            try:
                work(answers_ping)
            finally:
                record("releasing", claim=claim)
        time.sleep(2)
    except portalocker.AlreadyLocked:
        pass
    finally:
        listener.close()


repeat(attempt, [portalocker.LockException, redis.RedisError], rest_s=0.6)
