"""Proves docs/internals/wire*.md: a client that follows only these pages works with real nodes."""
import importlib.util
import itertools
import re
import unittest
from pathlib import Path

import wire_client as wire
from harness.cluster import Cluster
from harness.waiting import eventually

PAGES = Path(__file__).resolve().parents[2] / "docs/internals"
SMALL = """[node]
durability = memory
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


class WithNodes(unittest.TestCase):
    def client(self, like=LOCK, first=0, credentials=None):
        nodes = [("127.0.0.1", port) for port in self.cluster.ports.values()]
        client = wire.Client(nodes[first:] + nodes[:first], like, credentials)
        self.addCleanup(client.close)
        client.lease = client.change(wire.LEASE_GRANT, amount=600_000).first
        return client

    def lock_write_and_read(self, client):
        grant = client.change(wire.ACQUIRE, name=LOCK, lease=client.lease)
        self.assertEqual(grant.status, wire.OK)
        self.assertTrue(client.fenced_put(LOCK, grant.first, KEY, b"fenced"))
        self.assertEqual(client.get(KEY), (KEY, b"fenced", 1, 0))
        self.assertEqual(client.change(wire.RELEASE, name=LOCK, token=grant.first).status, wire.OK)
        self.assertEqual(client.change(wire.RELEASE, name=LOCK, token=grant.first).status, NOT_HOLDER)
        self.assertFalse(client.fenced_put(LOCK, grant.first, KEY, b"too late"))
        self.assertEqual(self.cluster.run("get", KEY.decode()).stdout, "fenced\n")


class Open(WithNodes):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3, SMALL, groups=2))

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
        names = (b"{job}/busy%d" % number for number in itertools.count())
        eventually(lambda: self.hand_over(next(names)), "the event of a grant")  # a change of leader can lose it

    def hand_over(self, name):
        holder, waiter = self.client(), self.client()
        token = holder.change(wire.ACQUIRE, name=name, lease=holder.lease).first
        refusal = waiter.change(wire.ACQUIRE, name=name, lease=waiter.lease)
        self.assertEqual((refusal.status, refusal.first), (WOULD_BLOCK, token))
        queued = waiter.change(wire.ACQUIRE, name=name, lease=waiter.lease, amount=wire.FOREVER)
        self.assertEqual(queued.status, wire.QUEUED)
        released = holder.change(wire.RELEASE, name=name, token=token, lease=holder.lease)
        self.assertEqual(waiter.await_grant(name, waiter.lease, queued.first), released.index)
        for event in waiter.events:
            self.assertEqual(event, (waiter.session, queued.first, waiter.lease, released.index, wire.OK))
        return waiter.events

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
        self.assertIn(str(wire.name_hash(b"backup")), (PAGES / "../reference/semantics.md").read_text())


@unittest.skipUnless(importlib.util.find_spec("OpenSSL"), "pyOpenSSL is missing: run ./scripts/setup")
class Secure(WithNodes):
    def test_a_fenced_write(self):
        self.cluster = self.enterContext(Cluster(1, SMALL, groups=2, secure=True))
        with self.assertRaisesRegex(ConnectionRefusedError, str(wire.UNAUTHENTICATED)):
            self.client()
        self.lock_write_and_read(self.client(credentials=self.cluster.credentials))
