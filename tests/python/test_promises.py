"""The promises of docs/reference/promises.md that need a fault to show, in each kind of cluster."""
import asyncio
import contextlib
import itertools
import shutil
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import conclave
from conclave import txn
from harness.cluster import Cluster
from harness.faults import THIS_PROCESS, cut_off, held_back
from harness.programs import old_build
from harness.waiting import TIMEOUT_S, eventually

PIECES = "[limits]\npieces = 8192\n"


class WithCluster(unittest.IsolatedAsyncioTestCase):
    how = {}

    def setUp(self):
        self.cluster = self.enterContext(Cluster(settings=PIECES, **self.how))

    def connect(self, kind=conclave.Client, timeout=TIMEOUT_S, credentials=None):
        return kind(self.cluster.endpoints, timeout=timeout, credentials=credentials or self.cluster.credentials)


class Cancelling:
    """The library keeps these promises with nodes of earlier releases, too."""

    async def assert_later_write_stays(self, client, datagrams):
        await client.put("state", "new")
        datagrams.deliver()
        await client.put("{state}/marker", "")  # it arrives after them
        self.assertEqual((await client.get("state")).value, b"new")

    async def test_a_delayed_datagram_takes_effect_while_its_call_is_open(self):
        async with self.connect(conclave.aio.Client) as client:
            await client.put("state", "first")
            with held_back(THIS_PROCESS) as datagrams:
                put = asyncio.ensure_future(client.put("state", "old"))
                await asyncio.sleep(0.2)
                datagrams.deliver()
                eventually(lambda: self.cluster.conclave("get", "state") == "old", "the delayed write")
            await put

    async def test_a_cancelled_write_undoes_no_later_one(self):
        async with self.connect(conclave.aio.Client) as client:
            await client.put("state", "first")
            with held_back(THIS_PROCESS) as datagrams, self.assertRaises(asyncio.TimeoutError):
                await asyncio.wait_for(client.put("state", "old"), 0.2)
            await self.assert_later_write_stays(client, datagrams)

    async def test_a_write_that_has_timed_out_undoes_no_later_one(self):
        self.cluster.conclave("put", "state", "none")
        async with self.connect(conclave.aio.Client, timeout=3) as client:
            await client.put("state", "first")
            with held_back(THIS_PROCESS) as datagrams, self.assertRaises(conclave.UnknownOutcome):
                await client.put("state", "old")
            await self.assert_later_write_stays(client, datagrams)


class Promises(Cancelling):
    def assert_watch_has_write_after(self, fault):
        with self.connect() as client:
            client.put("watched", "before")
            with cut_off(THIS_PROCESS):
                watch = client.watch("watched")
                fault()
                self.cluster.conclave("put", "watched", "after")
            with watch:
                event = watch.next(TIMEOUT_S)
                if event.value == b"before":  # a watch may start early
                    event = watch.next(TIMEOUT_S)
                self.assertEqual(event.value, b"after")

    def test_a_plain_write_recalls_the_cache(self):
        with self.connect() as reader:
            for value in ("1", "2", "3"):
                self.assertIs(reader.get_cached("limit", ttl=600), reader.get_cached("limit", ttl=600))
                self.cluster.conclave("put", "limit", value)
                self.assertEqual(reader.get_cached("limit", ttl=600).value, value.encode())

    def restart(self, *numbers):
        self.cluster.kill(*numbers)
        self.cluster.start(*numbers)

    def test_a_watch_has_the_writes_that_overtake_its_first_request(self):
        self.assert_watch_has_write_after(lambda: None)

    def test_a_watch_has_them_after_a_restart_of_all_nodes(self):
        self.assert_watch_has_write_after(self.restart)

    def test_a_transaction_returns_what_it_deletes_from_a_full_table(self):
        job, numbers, done = bytes(100_000), itertools.count(), threading.Event()

        def produce():
            while not done.is_set():
                with contextlib.suppress(conclave.Full):
                    producer.put(f"{{jobs}}/{next(numbers):08}", job)

        def take():
            for key in worker.keys("{jobs}/", limit=1, names_only=True):
                with contextlib.suppress(conclave.Full):  # open uploads can leave no room for its answer
                    return worker.transaction([], [txn.get(key.name), txn.delete(key.name)]).results[0].value

        with self.connect() as producer, self.connect() as worker, ThreadPoolExecutor() as threads:
            with self.assertRaises(conclave.Full):
                for number in numbers:
                    producer.put(f"{{jobs}}/{number:08}", job)
            producers = [threads.submit(produce) for _ in range(4)]
            try:
                for _ in range(20):  # more than fit, so the room must come back
                    self.assertEqual(eventually(take, "a job"), job)
            finally:
                done.set()
            for thread in producers:
                thread.result()

    def assert_idle_holder_is_told(self, client):
        with self.assertRaises(conclave.LockLost), client.lock("{idle}", ttl=30 * TIMEOUT_S, wait=0) as token:
            self.restart(self.cluster.leader())
            self.cluster.conclave("lease", "revoke", token.lease.id)
            self.assertIsNotNone(token.wait_lost(TIMEOUT_S))

    def test_an_idle_holder_hears_of_a_revocation_after_a_restart_of_the_leader(self):
        with self.connect() as client:
            self.assert_idle_holder_is_told(client)


class Quotas:
    async def test_writes_above_the_quota_cost_no_lock(self):
        folder = self.cluster.folder
        self.cluster.conclave("role", "set", "team", "read,write,lock:")
        self.cluster.conclave("identity", "set", "greedy", "team", "--quota", "requests=10")
        self.cluster.conclave("credentials", "new", "greedy", cwd=folder)
        async with self.connect(conclave.aio.Client, credentials=folder / "greedy.pem") as client:
            async with client.lock("{busy}", ttl=3) as token:
                puts = asyncio.gather(*(client.put(f"{{busy}}/{number}", "") for number in range(300)))
                await asyncio.sleep(6)
                self.assertTrue(token.held)
                self.assertFalse(puts.done(), "the quota has delayed nothing")
                puts.cancel()
                with contextlib.suppress(asyncio.CancelledError):
                    await puts


class Open(Promises, WithCluster):
    how = dict(size=3)

    def test_a_delete_with_more_events_than_the_history_ends_no_watch(self):
        self.cluster = self.enterContext(Cluster(1, settings="[limits]\nhistory = 64KiB\n"))
        names = [f"many/{number:033}" for number in range(3000)]  # 80 bytes for each event
        with self.connect() as client:
            client.transaction([], [txn.put(name, "") for name in names])
            with client.watch("quiet") as idle, client.watch(names[0]) as concerned:
                client.transaction([], [txn.delete_prefix("many/")])
                client.put("quiet", "now")
                self.assertEqual(idle.next(TIMEOUT_S).value, b"now")
                self.assertEqual(concerned.next(TIMEOUT_S).name, names[0])

    def test_the_time_to_connect_costs_a_transaction_no_value(self):
        job = bytes(100_000)
        with self.connect() as producer:
            producer.put("job", job)
        with mock.patch("conclave._connection.Link.deadline", return_value=0):  # that time is over
            with self.connect() as worker:
                self.assertEqual(worker.transaction([], [txn.get("job"), txn.delete("job")]).results[0].value, job)
            with self.connect() as other:
                self.assertRaises(conclave.UnknownOutcome, other.put, "job", job)

    def test_an_idle_holder_that_has_connected_before_the_first_election(self):
        self.cluster.kill()
        for number in self.cluster.ports:
            shutil.rmtree(self.cluster.data(number), ignore_errors=True)
        self.cluster.start(1)
        with self.connect() as client, ThreadPoolExecutor() as threads:
            eventually(self.cluster.status, "the first node")
            read = threads.submit(client.get, "any")
            time.sleep(0.2)
            self.cluster.start(2, 3)
            read.result()
            self.assert_idle_holder_is_told(client)


class SecureWithGroups(Promises, Quotas, WithCluster):
    how = dict(size=3, secure=True, groups=2)


class Byzantine(Promises, Quotas, WithCluster):
    how = dict(size=4, secure=True, options=["--protocol", "bft"])


class OldNodes(Cancelling, WithCluster):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3, build=old_build()))

    def test_the_cache_asks_the_cluster_while_it_cannot_be_recalled(self):
        with self.connect() as client:
            for value in (b"1", b"2"):
                client.put("limit", value)
                self.assertEqual(client.get_cached("limit").value, value)

    def test_the_members_of_a_removed_role_lose_it(self):
        self.cluster.conclave("role", "set", "gone", "read:")
        self.cluster.conclave("identity", "set", "app", "gone", "stays", "--quota", "keys=77")
        self.cluster.conclave("role", "remove", "gone")
        listed = self.cluster.conclave("identity", "list")
        self.assertNotIn("gone", listed)
        self.assertRegex(listed, r"stays.*77")
