"""The data of ZooKeeper's and Consul's clients, as the first release with these protocols has stored it.

    protocols.py            opens tests/formats/protocols, compares all answers, and changes the data
    protocols.py --write    writes that folder. Never do that again after a release

Run it through tests/harness/run.sh.
"""
import json
import lzma
import subprocess
import sys
import tempfile
from contextlib import contextmanager
from pathlib import Path

from harness import runner
from harness.clients import zookeeper as zk
from harness.cluster import Dev
from harness.gateway import Gateway
from harness.network import SHARED_NETWORK, has_own_network

HERE = Path(__file__).resolve().parent
STORED = HERE / "protocols"
LONG = "long/" + "n" * 600
PASSWORD = "reader:sample"
SETTINGS = "max_timeout = 600s\n[consul]\nnode = sample\n[etcd]\nname = sample"


@contextmanager
def clients(folder, session=None):
    """Their sessions outlast the servers."""
    options = *"--nodes 1 --etcd-port 0 --status-port 0 --data".split(), f"{folder}/data"
    with Dev(*options, usual_ports=True) as dev, Gateway(dev, "zookeeper", "consul", settings=SETTINGS) as gateway:
        nodes = gateway.connect(session=session)
        assert nodes.timeout_ms > 0, "ZooKeeper's session has ended"
        nodes("auth", 0, "digest", PASSWORD.encode())
        yield nodes, gateway.connect(protocol="consul")
        gateway.stop()
        dev.kill()


def write_nodes(client):
    long_acl = zk.OPEN + [(zk.READ, "ip", f"10.0.0.{number}") for number in range(60)]
    replies = client.pipeline(
        *[("create", path) for path in ("/empty", "/queue", "/long", "/deleted")],
        ("create", "/changed", b"first"),
        ("set", "/changed", b"second"),
        ("create", "/large", bytes(range(256)) * 20),
        ("create", "/" + LONG, b"with a long path"),
        ("create", "/private", b"secret", [(zk.ALL, "digest", zk.digest(PASSWORD))]),
        ("set_acl", "/empty", long_acl),
        *[("create", "/queue/item", b"", zk.OPEN, zk.SEQUENTIAL)] * 3,
        ("delete", "/queue/item0000000002"),
        ("delete", "/deleted"),
        ("create_container", "/container"),
        ("create", "/container/held", b"", zk.OPEN, zk.EPHEMERAL),
    )
    assert not any(isinstance(reply, zk.Error) for reply in replies), replies


def write_entries(client):
    releasing, deleting = (client.session(Name=how, Behavior=how, TTL="24h") for how in ("release", "delete"))
    assert client.put("plain", b"value") and client.put("flags", b"", flags=2**64 - 1)
    assert client.put(LONG, bytes(range(256)) * 20, flags=1)
    assert client.put("released", acquire=releasing) and client.put("released", release=releasing)
    assert client.put("held", b"1", acquire=releasing) and client.put("ephemeral", b"2", acquire=deleting)


def walk(client, path):
    children = sorted(client("children", path))
    data, stat = client("get", path)
    yield path, [data.hex(), stat._asdict(), client("get_acl", path)[0]]
    for child in children:
        yield from walk(client, f"{path.rstrip('/')}/{child}")


def content(nodes, entries):
    tree = {path: node for path, node in walk(nodes, "/") if not path.startswith("/zookeeper")}
    sessions = sorted(entries("GET", "session/list").json, key=lambda session: session["Name"])
    return json.loads(json.dumps({"nodes": tree, "entries": entries.get("", recurse=True), "sessions": sessions}))


def write(folder):
    assert not STORED.exists(), f"{STORED} exists already"
    with clients(folder) as (nodes, entries):
        write_nodes(nodes)
        write_entries(entries)
        answers = content(nodes, entries)
    commit = subprocess.check_output(["git", "-C", HERE, "rev-parse", "--short=12", "HEAD"], text=True)
    STORED.mkdir()
    origin = {"commit": commit.strip(), "session": [nodes.session.id, nodes.session.password.hex()]}
    (STORED / "origin.json").write_text(json.dumps(origin, indent=2) + "\n")
    (STORED / "content.json.xz").write_bytes(lzma.compress(json.dumps(answers).encode()))
    anonymous = "--sort=name --owner=0 --group=0 --numeric-owner --sparse".split()
    subprocess.run(["tar", "cJf", STORED / "data.tar.xz", "-C", folder, *anonymous, "data"], check=True)


def compare_and_change(nodes, entries, expected):
    for kind, found in content(nodes, entries).items():
        assert found == expected[kind], f"the {kind} differ:\n{found}\n{expected[kind]}"
    assert nodes("create", "/queue/item", b"", zk.OPEN, zk.SEQUENTIAL) == "/queue/item0000000003"
    assert not entries.put("held", acquire=entries.session())
    for session in expected["sessions"]:
        entries.destroy(session["ID"])
    assert entries.get("ephemeral") is None and "Session" not in entries.get("held")


def check(folder):
    subprocess.run(["tar", "xJf", STORED / "data.tar.xz", "-C", folder, "--no-same-owner"], check=True)
    expected = json.loads(lzma.decompress((STORED / "content.json.xz").read_bytes()))
    id, password = json.loads((STORED / "origin.json").read_text())["session"]
    with clients(folder, zk.Session(id, bytes.fromhex(password))) as (nodes, entries):
        compare_and_change(nodes, entries, expected)


if __name__ == "__main__":
    if not has_own_network():
        runner.skip(SHARED_NETWORK)
    with tempfile.TemporaryDirectory() as scratch:
        (write if sys.argv[1:] == ["--write"] else check)(scratch)
