"""Beside one identity that uses up each of its limits, another one's p99 at the same gateway at most doubles.

The hog has all seven quotas. At its gateway it holds all buffers, connections, watches and patterns that it can get.
Then it floods that gateway with one kind of request after the other. The neighbour alternates between that gateway and
an idle one, and the median of the ratios counts. Run this through tests/harness/run.sh, on a quiet machine.
"""
import argparse
import itertools
import multiprocessing
import re
import statistics
import sys
import time

from frontends import Consul, Etcd, Redis, RedisConnection, ZooKeeper
from harness.waiting import eventually
from hog import fill_buffers, fill_connections, in_background, is_served, metric, subscribe
from world import Case, World

QUOTAS = "sessions=16,leases=16,claims=16,keys=6000,bytes=4000000,watches=1000"
RATE = "requests=100"
CONNECTIONS, FLOODERS, KEYS, ENTRIES = 100, 4, 5000, 500


class RedisAmongNodes(Redis):
    """With prefixes that ZooKeeper's clients can use too."""

    root, prepare = ZooKeeper.root, ZooKeeper.prepare


class BriefZooKeeper(ZooKeeper):
    timeout_ms = 4000  # the sessions of a flood that was killed count against the quota


FLOODS = {
    "reads": (Etcd, lambda frontend, key: frontend.get_stale(key)),
    "lists": (Etcd, lambda frontend, key: skim_range(frontend, key)),
    "writes": (Etcd, lambda frontend, key: frontend.put(key, "x" * 8000)),
    "uploads": (Etcd, lambda frontend, key: frontend.put(key, "x" * 2**20)),
    "watches": (Etcd, lambda frontend, key: frontend.call("election/observe", name="")),
    "pipelines": (Redis, lambda frontend, key: frontend.connection.pipeline(*[["GET", key]] * 200)),
    "keys": (Redis, lambda frontend, key: skim_keys(frontend.connection)),
    "messages": (Redis, lambda frontend, key: frontend.notify(key, "x")),
    "scripts": (Redis, lambda frontend, key: frontend.call("EVAL", "while true do end", 0)),
    "nodes": (BriefZooKeeper, lambda frontend, key: frontend.calls(*[("children", frontend.path(key[:-1]))] * 200)),
    "pings": (BriefZooKeeper, lambda frontend, key: frontend.calls(*[("ping",)] * 200)),
    "entries": (Consul, lambda frontend, key: frontend.call("GET", frontend.path(key), recurse=True)),
}


# The hog reads long replies without parsing them. That would keep a CPU busy for much longer than the gateway's work,
# and the neighbour would wait for the hog's process, which in production runs on another machine.
def skim_range(frontend, prefix):
    body = {"key": prefix, "range_end": prefix[:-1] + "0"}
    assert len(frontend.post(frontend.connection, "kv/range", body).read()) > 100 * KEYS


def skim_keys(connection):
    connection.send(["KEYS", "*"])
    count = int(connection.file.readline().removeprefix(b"*"))
    assert count >= KEYS
    list(itertools.islice(connection.file, 2 * count))


def set_quotas(case, hog, quotas):
    case.admin("identity", "set", hog.name, hog.name, "--quota", f"none,{quotas}")


def use_up_limits(case, hog):
    frontend = Redis(case, hog)
    case.cleanups.append(frontend.close)
    for first in range(0, KEYS, 500):
        frontend.call("MSET", *(word for n in range(first, first + 500) for word in (f"{case.theirs}{n}", "x" * 100)))
    for first in range(0, ENTRIES, 100):
        frontend.call("MSET", *(word for n in range(first, first + 100) for word in (f"consul/{case.theirs}{n}", "x")))
    patterns = [f"*{'?' * 128}*{n}" for n in range(128)]
    subscribe(RedisConnection(frontend), "PSUBSCRIBE", patterns + [f"*{n}" for n in range(1000 - len(patterns))])
    assert not is_served(frontend.watch, case.theirs)
    fill_buffers(case, hog, case.theirs)
    frontends = fill_connections(case, hog, 2 * CONNECTIONS)
    assert len(frontends) < CONNECTIONS
    for each in frontends[:FLOODERS]:
        each.close()


def flood(case, hog, name, is_ready):
    def repeat(frontend):
        while True:
            if not is_served(operation, frontend, case.theirs):
                time.sleep(0.001)  # its connection may have ended

    kind, operation = FLOODS[name]
    frontends = [kind(case, hog) for _ in range(FLOODERS)]
    for frontend in frontends:
        eventually(
            lambda: is_served(frontend.get, case.theirs) or setattr(frontend, "connection", None), "a connection"
        )
    threads = [in_background(repeat, frontend) for frontend in frontends]
    is_ready.set()
    threads[0].result()


class Neighbour:
    def __init__(self, case, user):
        etcd, redis, zookeeper, consul = (kind(case, user) for kind in (Etcd, Redis, ZooKeeper, Consul))
        case.cleanups += [etcd.close, redis.close, zookeeper.close, consul.close]
        key, node = case.mine + "key", case.mine + "node"
        zookeeper.put(node, "x")
        self.requests = [
            lambda: etcd.put(key, "x" * 4000),
            lambda: etcd.get(key),
            lambda: redis.put(key, "x"),
            lambda: redis.get(key),
            lambda: redis.notify(key, "x"),
            lambda: zookeeper.succeed("set", zookeeper.path(node), "x"),
            lambda: zookeeper.get_stale(node),
            lambda: consul.put(key, str(time.monotonic())),
            lambda: consul.get(key),
        ]
        self.p99_ms(100)

    def p99_ms(self, count):
        times = []
        for number in range(count):
            began = time.perf_counter()
            self.requests[number % len(self.requests)]()
            times.append(time.perf_counter() - began)
            time.sleep(0.0005)
        return 1000 * statistics.quantiles(times, n=100)[98]


def measure_beside(case, hog, name, neighbour, count):
    """Between two floods, the hog has no rate. So what it has left ends soon, and the gateway forgets its debt."""
    set_quotas(case, hog, f"{QUOTAS},{RATE}")
    waits, connections = metric(case, "requests_over_quota_total"), metric(case, "redis_connections")
    is_ready = multiprocessing.Event()
    process = multiprocessing.get_context("fork").Process(target=flood, args=[case, hog, name, is_ready])
    process.start()
    try:
        eventually(is_ready.is_set, "the flood")
        p99_ms = neighbour.p99_ms(count)
    finally:
        process.kill()
        process.join()
    is_limited_by_node = name == "writes"  # there, each KiB counts as a request
    assert metric(case, "requests_over_quota_total") > waits or is_limited_by_node, "the hog has not reached its quota"
    set_quotas(case, hog, QUOTAS)
    eventually(lambda: metric(case, "redis_connections") <= connections, "the end of the flood")
    time.sleep(0.3)
    return p99_ms


def compare(case, options):
    user = case.user(f"read,write:{case.mine}", f"read,write:consul/{case.mine}")
    hog = case.user(f"read,write:{case.theirs}", f"read,write:consul/{case.theirs}", quota=QUOTAS)
    alone = Neighbour(case, user)
    case.use_gateway(limits=f"buffers = 64MiB\nconnections = {CONNECTIONS}")
    beside = Neighbour(case, user)
    use_up_limits(case, hog)
    print(f"{'flood':12}{'ratio':>6}  p99 in ms, alone and beside it")
    for name in filter(re.compile(options.floods).search, FLOODS):
        pairs = [
            (alone.p99_ms(options.requests), measure_beside(case, hog, name, beside, options.requests))
            for _ in range(options.pairs)
        ]
        ratio = statistics.median(second / first for first, second in pairs)
        print(f"{name:12}{ratio:6.2f} ", *(f" {first:.2f}/{second:.2f}" for first, second in pairs), flush=True)
        yield ratio


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--floods", default="", help="a regular expression for their names")
    parser.add_argument("--pairs", type=int, default=5)
    parser.add_argument("--requests", type=int, default=1500, help="of the neighbour in each half of a pair")
    options = parser.parse_args()
    with World() as world:
        case = Case(world, RedisAmongNodes)
        worst = max(compare(case, options))
        case.close()
    return 0 if worst <= 2 else 1


if __name__ == "__main__":
    sys.exit(main())
