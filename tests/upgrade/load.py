#!/usr/bin/env python3
"""load.py CLIENT [DRIVER...]: one client of gateways.sh, which runs in the folder of the cluster.

CLIENT is zookeeper, consul, or a language, for which the command of its conformance driver follows. The client holds a
lock with a short TTL. It writes one key after the other, waits for the event of each, and prints the key. When the file
`enough` exists, it checks that it still has its lock, and that the cluster has all keys."""
import http.client
import itertools
import os
import re
import ssl
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))
from bindings.driver import Driver  # noqa: E402
from harness.clients import consul, zookeeper  # noqa: E402
from harness.waiting import eventually  # noqa: E402

TTL_S = 10
HOSTS = itertools.cycle(["127.0.0.1", "127.0.0.2"])
TLS = ssl.create_default_context(cafile="listener.crt")
TLS.load_cert_chain("app.pem")


class Native:
    def __init__(self, language, *command):
        self.prefix = f"native/{language}/"
        self.client = Driver(command).open(
            endpoints=os.environ["CONCLAVE_ENDPOINTS"], credentials="app.pem", timeout_ms=60_000
        )
        maps = Path(f"/proc/{self.client.driver.process.pid}/maps").read_text()
        libraries = re.findall(r"\S+/(?:lib|_)conclave\S+", maps)
        assert libraries and all("/released/" in path for path in libraries), libraries
        self.lock = self.client.lock(names=[language], ttl_ms=1000 * TTL_S)
        start = self.client.keys(prefix=self.prefix).revision + 1
        self.watch = self.client.watch(key=self.prefix, is_prefix=True, start=start)

    def write(self, name):
        revision = self.client.put(key=self.prefix + name, value="x", fence=self.lock).revision
        event = self.client.next(watch=self.watch, wait_ms=60_000)
        assert (event.key.decode(), event.revision) == (self.prefix + name, revision), event

    def holds(self):
        return self.client.holds(self.lock)

    def stored(self):
        return [entry.key.decode().removeprefix(self.prefix) for entry in self.client.keys(prefix=self.prefix).entries]


class ZooKeeper:
    def __init__(self):
        self.client, self.awaited = self.connect(), None
        assert self.call("create", "/load") == "/load"
        assert self.call("create", "/held", b"", zookeeper.OPEN, zookeeper.EPHEMERAL) == "/held"

    def connect(self, **old):
        return zookeeper.Client(2181, 1000 * TTL_S, host=next(HOSTS), tls=TLS, **old)

    def resume(self):
        old = self.client
        self.client = self.connect(session=old.session, zxid=old.zxid)
        assert self.client.timeout_ms, "the session has expired"
        self.client.events = old.events
        if self.awaited and not old.events:
            self.client("set_watches", old.zxid, [], [self.awaited], [])

    def attempt(self, request):
        try:
            if self.client.file.closed:
                self.resume()
            return [self.client(*request)]
        except (OSError, EOFError):
            self.client.close()

    def call(self, *request):
        return eventually(lambda: self.attempt(request), f"a reply to {request}")[0]

    def write(self, name):
        path = "/load/" + name
        assert self.call("exists", path, True) == zookeeper.Error.NO_NODE
        self.awaited = path
        assert self.call("create", path) in (path, zookeeper.Error.NODE_EXISTS)  # if the first reply was lost
        self.call("sync")
        assert self.client.events == [("created", path)], self.client.events
        self.awaited, self.client.events = None, []

    def holds(self):
        return self.call("exists", "/held").owner == self.client.session.id

    def stored(self):
        return self.call("children", "/load")


class Consul:
    def __init__(self):
        self.client = self.connect()
        self.session = self.call("PUT", "session/create", {"TTL": f"{TTL_S}s"}).json["ID"]
        assert self.call("PUT", "kv/held", acquire=self.session).json
        self.index = self.call("GET", "kv/held").index

    def connect(self):
        return consul.Client(8501, next(HOSTS), tls=TLS)

    def attempt(self, request, parameters):
        try:
            if (reply := self.client(*request, **parameters)).status < 500:
                return reply
        except (OSError, http.client.HTTPException):
            pass
        self.client.close()
        self.client = self.connect()

    def call(self, *request, **parameters):
        reply = eventually(lambda: self.attempt(request, parameters), f"a reply to {request}")
        assert reply.status == 200, (request, reply.refusal)
        return reply

    def write(self, name):
        self.call("PUT", "session/renew/" + self.session)
        assert self.call("PUT", "kv/load/" + name, b"x").json
        reply = self.call("GET", "kv/load/", keys=True, index=self.index)  # a blocking query
        assert reply.index > self.index and "load/" + name in reply.json, reply
        self.index = reply.index

    def holds(self):
        return self.call("GET", "kv/held").json[0].get("Session") == self.session

    def stored(self):
        return [key.removeprefix("load/") for key in self.call("GET", "kv/load/", keys=True).json]


def main():
    client = Native(*sys.argv[1:]) if sys.argv[2:] else {"zookeeper": ZooKeeper, "consul": Consul}[sys.argv[1]]()
    names = []
    while not os.path.exists("enough"):
        names.append(f"{len(names):06}")
        client.write(names[-1])
        print(names[-1], flush=True)
        time.sleep(0.02)
    assert client.holds(), "the lock is lost"
    assert sorted(client.stored()) == names, "the cluster has other keys"


main()
