"""The records of all protocols, the registry and a gateway's file, as a release has stored them.

    gateways.py RELEASE            opens tests/formats/gateways/RELEASE.tar.xz, compares all answers, and writes
    gateways.py RELEASE --write    writes that file, with the build of that release. Never do that again

Run it through tests/harness/run.sh. Release 0.6.0 has only etcd and Redis, and no registry.
"""

import json
import subprocess
import sys
from base64 import b64encode
from contextlib import ExitStack
from pathlib import Path

import protocols
from harness import runner
from harness.clients import redis
from harness.clients import zookeeper as zk
from harness.cluster import Cluster
from harness.gateway import Gateway
from harness.network import SHARED_NETWORK, has_own_network
from harness.waiting import eventually

RELEASE = sys.argv[1]
STORED = Path(__file__).resolve().parent / "gateways" / f"{RELEASE}.tar.xz"
IS_COMPLETE = RELEASE != "0.6.0"
NODE = "[raft]\nlog_size = 1MiB\n[wal]\nsegment_size = 2MiB\nsegments = 4\n[limits]\nhistory = 64KiB"
DAY_S, KILLED_TTL_S, LEASE = 86400, 599, 4242
LONG, BINARY = "long/" + "n" * 600, "".join(map(chr, range(256)))
DATABASES = (0, 0), (0, 3), (1, 0)  # each has an instance and a number
READS = {
    "string": ["GET"],
    "hash": ["HGETALL"],
    "list": ["LRANGE", 0, -1],
    "set": ["SMEMBERS"],
    "zset": ["ZRANGE", 0, -1, "WITHSCORES"],
}


def start_gateway(cluster):
    settings = f"instances = 2\nprefix = redis/\n[etcd]\nname = sample\n[mirror]\ndata_dir = {cluster.folder}/mirror"
    if not IS_COMPLETE:
        return Gateway(cluster, "redis", settings=settings, ttl=None)
    return Gateway(cluster, "redis", "zookeeper", "consul", settings=f"{settings}\n[zookeeper]\n{protocols.SETTINGS}")


# ---------------------------------------------------------------- Redis


def database(gateway, instance, number):
    client = gateway.connect(instance)
    assert client("SELECT", number) == "OK"
    return client


def write_redis(gateway):
    many = [f"element {number}" for number in range(200)]
    for place in DATABASES:
        replies = database(gateway, *place).pipeline(
            ("MSET", "place", place, "", "no name", "~redis/name", "reserved", LONG, "long", "empty", ""),
            ("SET", "binary", BINARY),
            ("SET", "large", BINARY * 20),
            ("SET", "lock", "holder", "NX", "EX", DAY_S),
            ("INCRBY", "number", 42),
            ("HSET", "hash", "field", "value", "", "", "binary", BINARY),
            ("HSET", "large hash", *many),
            ("RPUSH", "list", "b", "a", "", "b"),
            ("RPUSH", "large list", *many),
            ("SADD", "set", "b", "a", "", 1),
            ("SADD", "large set", *many),
            ("ZADD", "sorted", 1.5, "b", 1.5, "a", "-inf", "first", "1e300", ""),
            ("ZADD", "large sorted", *[word for score, name in enumerate(many) for word in (-score, name)]),
            ("EXPIRE", "hash", DAY_S),
            ("PUBLISH", "channel", "message"),
        )
        assert not any(isinstance(reply, redis.Error) for reply in replies), replies


def redis_keys(client):
    for key in sorted(client("KEYS", "*")):
        kind = client("TYPE", key)
        command, *words = READS[kind]
        value = client(command, key, *words)
        if kind == "hash":
            value = dict(zip(value[::2], value[1::2]))
        yield key, [kind, sorted(value) if kind == "set" else value, client("TTL", key) > DAY_S / 2]


def redis_content(gateway):
    return {str(place): dict(redis_keys(database(gateway, *place))) for place in DATABASES}


def change_redis(gateway, old_token):
    client = gateway.connect()
    assert client("CONCLAVE.TOKEN", "lock") == old_token
    assert client("SET", "lock", "another", "NX") is None
    replies = client.pipeline(
        ("INCR", "number"),
        ("HSET", "hash", "field", 1),
        ("RPUSH", "list", 1),
        ("SADD", "set", "a"),
        ("ZPOPMIN", "sorted"),
    )
    assert replies == [43, 0, 5, 0, ["first", "-inf"]], replies


# ---------------------------------------------------------------- etcd


def etcd(gateway, path, **request):
    request = {
        name: b64encode(value).decode() if isinstance(value, bytes) else value for name, value in request.items()
    }
    status, answer = gateway.connect(protocol="etcd").post("/v3/" + path, request)
    assert status == 200, (path, answer)
    return answer


def write_etcd(gateway):
    """Returns the revision of a value that only the gateway's file has."""
    revision = etcd(gateway, "kv/put", key=b"etcd/changed", value=b"first")["header"]["revision"]
    etcd(gateway, "kv/put", key=b"etcd/changed", value=b"second")
    etcd(gateway, "kv/put", key=b"etcd/\0" + LONG.encode(), value=bytes(range(256)) * 20)
    chosen = etcd(gateway, "lease/grant", TTL=DAY_S)["ID"]
    etcd(gateway, "lease/grant", TTL=2 * DAY_S, ID=LEASE)
    etcd(gateway, "kv/put", key=b"etcd/leased", lease=LEASE)
    etcd(gateway, "lock/lock", name=b"etcd/lock", lease=chosen)
    etcd(gateway, "election/campaign", name=b"etcd/election", lease=LEASE, value=b"leader")
    return revision


def etcd_keys(gateway, **how):
    return etcd(gateway, "kv/range", key=b"etcd/", range_end=b"etcd0", **how)["kvs"]


def etcd_content(gateway):
    keys, leases = etcd_keys(gateway), {}
    for lease in {key["lease"] for key in keys if "lease" in key}:
        answer = etcd(gateway, "lease/timetolive", ID=lease, keys=True)
        leases[lease] = [answer["grantedTTL"], sorted(answer["keys"]), int(answer["TTL"]) > DAY_S / 2]
    return {"keys": keys, "leases": leases, "leader": etcd(gateway, "election/leader", name=b"etcd/election")["kv"]}


def change_etcd(gateway):
    assert etcd(gateway, "lease/keepalive", ID=LEASE)["result"]["TTL"] == str(2 * DAY_S)
    before = len(etcd_keys(gateway))
    etcd(gateway, "lease/revoke", ID=LEASE)
    assert len(etcd_keys(gateway)) == before - 2


# ---------------------------------------------------------------- the whole sample


def other_clients(gateway, session=None):
    nodes = gateway.connect(protocol="zookeeper", session=session)
    assert nodes.timeout_ms > 0, "ZooKeeper's session has ended"
    nodes("auth", 0, "digest", protocols.PASSWORD.encode())
    return nodes, gateway.connect(protocol="consul")


def registry(cluster):
    return json.loads(cluster.conclave("gateway", "list", "-w", "json"))["gateways"]


def fill_until_snapshot(cluster, gateway):
    """The nodes also forget the earlier events."""
    applied, client = cluster.status()[1]["applied"], gateway.connect()

    def has_snapshot():
        client.pipeline(*[("SET", "filler", "x" * 900), ("DEL", "filler")] * 20)
        return cluster.status()[1]["snapshot"] > applied

    eventually(has_snapshot)


def write(cluster):
    assert not STORED.exists(), f"{STORED} exists already"
    cluster.start()
    with start_gateway(cluster) as gateway:
        eventually(lambda: cluster.status()[1]["level"] >= 12)
        record = {"revision": write_etcd(gateway)}
        record["history"] = etcd_keys(gateway, revision=record["revision"])
        fill_until_snapshot(cluster, gateway)
        write_redis(gateway)
        record |= {"redis": redis_content(gateway), "etcd": etcd_content(gateway)}
        record["token"] = gateway.connect()("CONCLAVE.TOKEN", "lock")
        if IS_COMPLETE:
            nodes, entries = other_clients(gateway)
            protocols.write_nodes(nodes)
            protocols.write_entries(entries)
            record["others"] = protocols.content(nodes, entries)
            record["session"] = nodes.session.id, nodes.session.password.hex()
    cluster.conclave("snapshot", "save", cluster.folder / "backup")
    if IS_COMPLETE:
        with Gateway(cluster, settings="name = killed", ttl=f"{KILLED_TTL_S}s") as gateway:
            record["registry"] = eventually(lambda: registry(cluster))
            gateway.kill()
    cluster.kill()
    (cluster.folder / "content.json").write_text(json.dumps(record))
    STORED.parent.mkdir(exist_ok=True)
    anonymous = "--sort=name --owner=0 --group=0 --numeric-owner --sparse".split()
    files = "data1", "mirror", "backup", "content.json"
    subprocess.run(["tar", "cJf", STORED, "-C", cluster.folder, *anonymous, *files], check=True)


def assert_equal(found, expected, what):
    assert expected and found == expected, f"{what} differ:\n{found}\n{expected}"


def check_registry(cluster, expected):
    """It also ends the entry of the killed gateway, for which the next gateway would wait."""
    (found,), (expected,) = registry(cluster), expected
    assert_equal({field: found[field] for field in expected}, expected, "the registry's entries")
    leases = json.loads(cluster.conclave("lease", "list", "-w", "json"))["leases"]
    (lease,) = [lease["lease"] for lease in leases if lease["ttl_ms"] == 1000 * KILLED_TTL_S]
    cluster.conclave("lease", "revoke", lease)
    eventually(lambda: "gateway_gone" in cluster.findings())
    cluster.conclave("gateway", "forget", "killed")


def check(cluster):
    subprocess.run(["tar", "xJf", STORED, "-C", cluster.folder, "--no-same-owner"], check=True)
    record = json.loads((cluster.folder / "content.json").read_text())
    cluster.start()
    if IS_COMPLETE:
        check_registry(cluster, record["registry"])
    with start_gateway(cluster) as gateway:
        assert_equal(redis_content(gateway), record["redis"], "Redis' keys")
        assert_equal(etcd_content(gateway), record["etcd"], "etcd's keys and leases")
        assert_equal(etcd_keys(gateway, revision=record["revision"]), record["history"], "the old revisions")
        change_redis(gateway, record["token"])
        change_etcd(gateway)
        if IS_COMPLETE:
            id, password = record["session"]
            protocols.compare_and_change(
                *other_clients(gateway, zk.Session(id, bytes.fromhex(password))), record["others"]
            )

    cluster.restore(cluster.folder / "backup")
    with start_gateway(cluster) as gateway:
        assert_equal(redis_content(gateway), record["redis"], "Redis' restored keys")
        # A restore gives the leases new numbers.
        found, expected = (
            [key | {"lease": "lease" in key} for key in keys] for keys in (etcd_keys(gateway), record["etcd"]["keys"])
        )
        assert_equal(found, expected, "etcd's restored keys")


if __name__ == "__main__":
    if not has_own_network():
        runner.skip(SHARED_NETWORK)
    with ExitStack() as end:
        cluster = Cluster(1, NODE)
        end.push(cluster)  # it starts only when it has its files
        (write if sys.argv[2:] == ["--write"] else check)(cluster)
