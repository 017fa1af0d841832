#!/usr/bin/python3
"""Proves docs/reference/wire*.md: a client that follows only these pages works with real nodes.

    tests/manual/test_wire.py CONCLAVE CONCLAVED
"""
import importlib.util
import random
import re
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import wire_client as wire

PAGES = Path(__file__).resolve().parents[2] / "docs/reference"
CONCLAVE, CONCLAVED = (Path(program).resolve() for program in sys.argv[1:3])
SMALL = """
[topology]
idle = sleep
[raft]
log_entries = 1024
log_size = 1MiB
[limits]
sessions = 64
leases = 64
locks = 64
claims = 64
keys = 1024
pieces = 4096
watches = 64
"""
LOCK, KEY = b"{job}/lock", b"{job}/state"
NOT_HOLDER, WOULD_BLOCK, TOO_LARGE, BAD_REQUEST, STALE_SEQUENCE, CONFLICT, OTHER_GROUP = 6, 7, 10, 13, 18, 20, 25
WAS_PUT = 7


def free_nodes(count):
    """Addresses whose port and the next one are free, for two groups."""
    nodes, probes = [], []
    while len(nodes) < count:
        probes += [socket.socket(type=socket.SOCK_DGRAM) for _ in range(2)]
        # Below 32768, or a client could get the port before its node has started.
        host, port = "127.0.0.1", random.randrange(20000, 32000)
        try:
            probes[-2].bind((host, port))
            probes[-1].bind((host, port + 1))
            nodes.append((host, port))
        except OSError:
            pass
    for probe in probes:
        probe.close()
    return nodes


class Cluster(unittest.TestCase):
    @classmethod
    def begin(cls, count):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.folder, cls.nodes = Path(folder.name), free_nodes(count)
        cls.members = ",".join(f"{number}@{host}:{port}" for number, (host, port) in enumerate(cls.nodes, 1))

    @classmethod
    def start_node(cls, number, cluster, more=""):
        config = cls.folder / f"{number}.ini"
        config.write_text(
            f"[cluster]\nid = {cluster}\ngroups = 2\nnodes = {cls.members}\n"
            f"[node]\nid = {number}\ndata_dir = {cls.folder}/{number}\ndurability = memory\n{SMALL}{more}"
        )
        node = subprocess.Popen([CONCLAVED, "--config", config])
        cls.addClassCleanup(node.wait)
        cls.addClassCleanup(node.kill)

    def client(self, like=LOCK, first=0, credentials=None):
        client = wire.Client(self.nodes[first:] + self.nodes[:first], like, credentials)
        self.addCleanup(client.close)
        client.lease = client.change(wire.LEASE_GRANT, amount=600_000).first
        return client

    def lock_write_and_read(self, client, *options):
        grant = client.change(wire.ACQUIRE, name=LOCK, lease=client.lease)
        self.assertEqual(grant.status, wire.OK)
        self.assertTrue(client.fenced_put(LOCK, grant.first, KEY, b"fenced"))
        self.assertEqual(client.get(KEY), (KEY, b"fenced", 1, 0))
        self.assertEqual(client.change(wire.RELEASE, name=LOCK, token=grant.first).status, wire.OK)
        self.assertEqual(client.change(wire.RELEASE, name=LOCK, token=grant.first).status, NOT_HOLDER)
        self.assertFalse(client.fenced_put(LOCK, grant.first, KEY, b"too late"))
        get = [CONCLAVE, "get", KEY, "--timeout", "90s", "-e", "%s:%d" % self.nodes[0], *options]
        self.assertEqual(subprocess.check_output(get), b"fenced\n")


class Open(Cluster):
    @classmethod
    def setUpClass(cls):
        cls.begin(3)
        for number in 1, 2, 3:
            cls.start_node(number, 49)

    def test_a_fenced_write(self):
        self.lock_write_and_read(self.client())

    def test_each_node_leads_to_the_leader_of_each_group(self):
        self.assertEqual({wire.name_hash(name) % 2 for name in (b"a", b"backup")}, {0, 1})
        for first in range(3):
            for own, other in (b"a", b"backup"), (b"backup", b"a"):
                client = self.client(own, first)
                self.assertEqual([client.change(wire.PUT, name=name).status for name in (own, other)], [0, OTHER_GROUP])

    def test_a_repeated_change_runs_once(self):
        client = self.client()
        reply, message = client.change(wire.PUT, name=b"{job}/once"), client.last_change
        self.assertEqual(client.exchange(message), reply)
        self.assertEqual(client.get(b"{job}/once").version, 1)
        client.sequence = reply.sequence + 31
        client.change(wire.PUT, name=b"{job}/later")
        self.assertEqual(client.exchange(message).status, STALE_SEQUENCE)

    def test_a_renewal_and_wrong_fields(self):
        client = self.client()
        renewal = client.change(wire.LEASE_KEEPALIVE, lease=client.lease)
        self.assertEqual((renewal.status, renewal.second), (wire.OK, 600_000))
        for op, lease in (wire.LEASE_KEEPALIVE, client.lease), (wire.LEASE_GRANT, 0):  # an unused field; a TTL of 1 ms
            refusal = client.change(op, lease=lease, amount=1)
            self.assertEqual((refusal.status, refusal.index), (BAD_REQUEST, 0))

    def test_a_waiter_gets_the_lock(self):
        holder, waiter, name = self.client(), self.client(), b"{job}/busy"
        token = holder.change(wire.ACQUIRE, name=name, lease=holder.lease).first
        refusal = waiter.change(wire.ACQUIRE, name=name, lease=waiter.lease)
        self.assertEqual((refusal.status, refusal.first), (WOULD_BLOCK, token))
        queued = waiter.change(wire.ACQUIRE, name=name, lease=waiter.lease, amount=wire.FOREVER)
        self.assertEqual(queued.status, wire.QUEUED)
        released = holder.change(wire.RELEASE, name=name, token=token, lease=holder.lease)
        self.assertEqual(waiter.await_grant(name, waiter.lease, queued.first), released.index)
        for event in waiter.events:  # a change of leader can lose it
            self.assertEqual(event, (waiter.session, queued.first, waiter.lease, released.index, wire.OK))

    def test_a_large_value(self):
        client, name, value = self.client(), b"{job}/large", bytes(range(251)) * 10
        token = client.change(wire.ACQUIRE, name=name, lease=client.lease).first
        self.assertEqual(client.fenced_put_large(name, token, name, value).status, wire.OK)
        self.assertEqual(client.fenced_put_large(name, token + 1, name, value[::-1]).status, CONFLICT)
        self.assertEqual(client.read(wire.GET, name=name, mode=wire.KEY_SPACE).status, TOO_LARGE)
        self.assertEqual(client.get_large(name), value)

    def test_a_watch_goes_on_from_each_answer(self):
        client = self.client()
        events = client.watch(b"{job}/w/", client.read(wire.GET, name=KEY, mode=wire.KEY_SPACE).index + 1)
        written = [(WAS_PUT, b"{job}/w/%d" % number, bytes([number]) * 601) for number in range(3)]
        for _, name, value in written:
            client.change(wire.PUT, name=name, value=value)
        self.assertEqual([next(events) for _ in written], written)

    def test_the_examples_of_the_pages(self):
        example = re.search(r"### An example.*?```text\n(.*?)```", (PAGES / "wire.md").read_text(), re.S)[1]
        shown = bytes.fromhex("".join(line[:29] for line in example.splitlines()))
        self.assertEqual(shown, wire.frame(0, 0, wire.request(wire.STATUS, 0, 1)))
        self.assertIn(hex(wire.crc32c(b"123456789")), (PAGES / "wire.md").read_text())
        self.assertIn(str(wire.name_hash(b"backup")), (PAGES / "semantics.md").read_text())


@unittest.skipUnless(importlib.util.find_spec("OpenSSL"), "python3-openssl is missing: run ./scripts/setup")
class Secure(Cluster):
    def test_a_fenced_write(self):
        self.begin(1)
        new = [CONCLAVE, "cluster", "new", "--id", "49", "--nodes", self.members]
        subprocess.run(new, cwd=self.folder, capture_output=True, check=True)
        (node,), (admin,) = (self.folder.glob(f"cluster/{name}*/*.pem") for name in ("node", "admin"))
        self.start_node(1, 49, f"[security]\ncredentials = {node}\npre_shared = off\nadministrators = admin\n")
        with self.assertRaisesRegex(ConnectionRefusedError, str(wire.UNAUTHENTICATED)):
            self.client()
        self.lock_write_and_read(self.client(credentials=admin), "--credentials", admin)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
