"""What the programs in Python share. run.sh describes what they get and print."""
import os
import sys
import time

NAME, TTL, ADDRESSES = os.environ["NAME"], int(os.environ["TTL"]), os.environ["ADDRESSES"]


def say(*words):
    os.write(1, " ".join([NAME, *words]).encode() + b"\n")


def retry(call, errors):
    while True:
        try:
            return call()
        except errors as error:
            print(repr(error), file=sys.stderr)
            time.sleep(0.1)


def hold(write, errors, is_lost=lambda: False):
    say("locked")
    number = 1
    while not is_lost():
        if os.path.exists("release"):
            return say("unlocking")
        key = f"data/{NAME}/{number}"
        try:
            write(key)
            say("wrote", key)
            number += 1
        except errors as error:
            print(repr(error), file=sys.stderr)
        time.sleep(0.1)
    say("lost")


def sentinel():
    import redis

    os.environ["SSL_CERT_FILE"] = "app/ca.crt"  # or else each connection loads all authorities of the system
    options = dict(
        ssl=True, ssl_ca_certs="app/ca.crt", ssl_certfile="app/tls.crt", ssl_keyfile="app/tls.key", socket_timeout=10
    )
    addresses = [(host, int(port)) for host, port in (address.split(":") for address in ADDRESSES.split(","))]
    return redis.Sentinel(addresses, sentinel_kwargs=options, **options)
