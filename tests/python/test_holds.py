"""A kept lock promises all that an ordinary one does, although its blocks share a token and a lease."""
import asyncio
import contextlib
import math
import os
import sys
import threading
import unittest
from unittest import mock

import conclave
from conclave import _connection, _grants, _native, txn
from conclave._worker import worker
from harness.faults import paused
from harness.waiting import eventually
from support import cluster


class Holds(unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        self.name = "{%s}" % self._testMethodName
        self.a, self.b = self.enterContext(conclave.Client()), self.enterContext(conclave.Client())
        self.tasks = self.enterContext(contextlib.closing(conclave.aio.Client()))

    def kept(self, client, **options):
        return client.lock(self.name, **{"keep": math.inf, "ttl": 600, "wait": 30, **options})

    def use(self, client, **options):
        with self.kept(client, **options) as token:
            return token

    def test_a_stale_token_fences_nothing(self):
        stale = self.use(self.a)
        with self.kept(self.a) as token:
            self.assertEqual(token, stale)
            for client in (self.a, self.b):
                for fence in (stale, txn.holds(self.name, stale)):
                    for value in ("small", bytes(2000)):
                        with self.assertRaisesRegex(conclave.LockLost, f"token {stale} "):
                            client.put(self.name, value, if_token=fence)
                    self.assertFalse(client.transaction([fence]))
            self.assertEqual(self.a.put(self.name, "", if_token=token).version, 1)
        self.assertEqual(self.use(self.a), token)

    def assert_refused_in_child(self, token, fence, *endings):
        if (child := os.fork()) == 0:
            try:
                for each in token, fence(self.name, token):
                    self.assertRaises(conclave.LockLost, self.a.put, self.name, "inherited", if_token=each)
                    self.assertFalse(self.a.transaction([each]))
                for ending in endings:
                    self.assertRaisesRegex(conclave.LockLost, "parent process", ending, self.name, token)
                self.a.put(self.name, "by number", if_token=fence(self.name, int(token)))
            finally:
                os._exit(sys.exc_info()[0] is not None)
        self.assertEqual(os.waitpid(child, 0)[1], 0)

    def test_an_inherited_token_changes_nothing(self):
        for keep in 0, math.inf:
            with self.kept(self.a, keep=keep) as token:
                self.assert_refused_in_child(token, txn.holds, self.a.release, self.a.force_release)
        self.assertEqual(self.use(self.a), token)  # the fork has not made it go back
        with self.a.elect(self.name, ttl=600) as token:
            self.assert_refused_in_child(token, txn.leads, self.a.resign, lambda *both: self.a.proclaim(*both, ""))

    def test_a_stale_token_ends_nothing(self):
        stale = self.use(self.a)
        with self.kept(self.a) as token:
            for client in (self.a, self.b):
                self.assertRaises(conclave.LockLost, client.release, self.name, stale)
                with contextlib.suppress(conclave.LockLost):
                    client.force_release(self.name, stale)
            self.assertTrue(token.held and self.b.check_token(self.name, token))
        self.assertEqual(self.b.force_release(self.name, token), 1)  # the lock is only kept

    def test_a_token_releases_its_own_hold_and_a_number_all_holds(self):
        with self.assertRaises(conclave.LockLost), self.kept(self.a, shared=True) as other:
            with self.assertRaises(conclave.LockLost), self.kept(self.a, shared=True) as own:
                self.a.release(self.name, own)
            held = other.held, self.b.check_token(self.name, other)
            self.a.release(self.name, int(other))
            self.assertEqual(other.wait_lost(30).status, "forced")
        self.assertEqual(held, (True, True))

    def test_an_exception_gives_the_lock_back(self):
        lock = self.kept(self.a)
        with self.assertRaises(TimeoutError), lock as first:
            raise TimeoutError
        with self.assertRaises(TimeoutError):
            second = lock.acquire()
            try:
                raise TimeoutError
            finally:
                lock.release()
        with lock as third:
            third.give_back()
        try:
            raise TimeoutError
        except TimeoutError:  # it has nothing to do with these blocks
            fourth, fifth = self.use(self.a), self.use(self.a)
        self.assertTrue(first < second < third < fourth == fifth)

    async def test_a_cancellation_gives_the_lock_back(self):
        with self.assertRaises(asyncio.CancelledError):
            async with self.kept(self.tasks) as token:
                asyncio.current_task().cancel()
                await asyncio.sleep(30)
        self.assertGreater(self.use(self.tasks), token)

    async def test_a_write_that_outlasts_its_block_gives_the_lock_back(self):
        await self.tasks.get(self.name)
        for holder in (self.tasks, self.a):
            for cancels in (False, True):
                self.use(holder)
                with paused(cluster), self.kept(holder) as token:
                    value = bytes(10 if cancels else 100000)  # a cancelled upload is never committed
                    write = asyncio.create_task(self.tasks.put(self.name, value, if_token=token))
                    await asyncio.sleep(0)
                    if cancels:
                        write.cancel()
                        await asyncio.wait([write])
                self.assertGreater(self.use(holder), token)
                await asyncio.gather(write, return_exceptions=True)

    async def downgrade_overtakes_write(self, holder, writer, keep):
        async with self.kept(holder, keep=keep) as token:
            token.give_back()
            with paused(cluster):
                write = asyncio.create_task(writer.put(self.name, bytes(1536 * 1024), if_token=token))
                downgrade = asyncio.create_task(holder.downgrade(token))
                await asyncio.sleep(0)
                await holder.counters()  # the worker has started both
            await downgrade
            seen = await holder.keys(self.name, names_only=True)
            (outcome,) = await asyncio.gather(write, return_exceptions=True)
            self.assertEqual((await holder.keys(self.name, names_only=True), token.held), (seen, True))
            await writer.put(self.name, "the shared token still fences", if_token=token)
            for number in token, int(token):
                self.assertFalse(await writer.transaction([txn.holds(self.name, number, exclusive=True)]))
        return isinstance(outcome, conclave.LockLost)

    async def test_a_late_write_does_not_follow_a_downgrade(self):
        async with conclave.aio.Client(timeout=60) as holder, conclave.aio.Client(timeout=60) as other:
            for writer, keep in (holder, 0), (holder, math.inf), (other, 0), (other, math.inf):
                for _ in range(20):  # the write wins only if the request to downgrade is lost
                    if await self.downgrade_overtakes_write(holder, writer, keep):
                        break
                else:
                    self.fail("no write was refused")

    def test_a_detached_lock_still_fences(self):
        with self.kept(self.a, keep=0) as token:
            token.lease.detach()
        for client in self.a, self.b:
            client.put(self.name, "", if_token=token)
        self.b.force_release(self.name)
        self.assertRaises(conclave.LockLost, self.a.put, self.name, "", if_token=token)

    def test_an_ended_hold_fences_nothing_beside_other_readers(self):
        with self.kept(self.a, shared=True) as other:
            with self.assertRaises(conclave.LockLost), self.kept(self.a, shared=True) as own:
                self.a.release(self.name, own)
                passed = [bool(client.transaction([own])) for client in (self.a, self.b)]
            self.assertEqual((passed, bool(self.b.transaction([other]))), ([False, False], True))

    async def test_waiting_readers_get_in_together(self):
        async def read():
            async with self.kept(self.tasks, shared=True) as token:
                return token

        self.use(self.tasks)
        with self.kept(self.a, keep=0):
            readers = asyncio.gather(*(read() for _ in range(40)))
            await asyncio.sleep(0)
            eventually(lambda: self.b.waiters(self.name))
            writer = asyncio.get_running_loop().run_in_executor(None, self.use, self.b)
            eventually(lambda: len(self.b.waiters(self.name)) == 2)
        self.assertLess(max(await readers), await writer)

    def test_the_end_of_a_block_asks_the_library(self):
        with mock.patch.object(_grants.Lease, "_on_notice"), conclave.Client() as deaf:
            with self.assertRaises(conclave.LockLost), self.kept(deaf):
                self.b.force_release(self.name)
                eventually(lambda: deaf.counters()["taken"])

    def test_a_wait_for_a_loss_asks_the_clock(self):
        with self.assertRaises(conclave.LockLost), self.kept(self.a, keep=0) as token:
            with mock.patch.object(_native, "remaining_ms", return_value=0):
                loss = token.wait_lost(0)
            self.b.force_release(self.name)
        self.assertEqual(loss.status, "lease_expired")

    async def test_a_token_stands_for_the_upgrade_that_nobody_has_awaited(self):
        gate = threading.Lock()
        reader = self.kept(self.b, keep=0, shared=True).acquire()
        async with self.kept(self.tasks, shared=True) as token:
            upgrade = asyncio.create_task(self.tasks.upgrade(token))
            await asyncio.sleep(0)
            eventually(lambda: self.a.waiters(self.name))
            with gate:  # the task is cancelled when the upgrade has succeeded, and before it hears of that
                worker.post(gate.acquire)
                cluster.conclave("force-release", self.name, "--token", str(reader), "--yes")
                eventually(lambda: token.lease._ask(_native.token) > token)
                upgrade.cancel()
                await asyncio.wait([upgrade])
            await self.tasks.put(self.name, "", if_token=token)

    def test_a_changing_note_leaves_no_leases_behind(self):
        for job in range(40):
            self.use(self.a, note=f"job {job}", ttl=601)
        self.assertLess(len([lease for lease in self.a.leases() if lease.ttl == 601]), 10)
        eventually(lambda: len([lease for lease in self.a.leases() if lease.ttl == 601]) == 1)

    def test_leases_of_unused_locks_make_room(self):
        with mock.patch.object(_connection, "LEASES_MAX", 8), conclave.Client() as client:
            with self.kept(client) as busy:
                for job in range(20):
                    with client.lock(f"{self.name}/{job}", keep=600, note=f"job {job}") as last:
                        pass
                with client.lock(f"{self.name}/ordinary"), client.lock(
                    f"{self.name}/19", keep=600, note="job 19"
                ) as again:
                    self.assertEqual((busy.held, again), (True, last))
