"""A lock leaves its lease to the next one, unless the program has seen that lease."""

import asyncio
import itertools
import re
import statistics
import unittest
from unittest import mock

import conclave
from conclave import _native, _waiting
from harness.waiting import TIMEOUT_S, eventually
from support import cluster, run_program

TTL = 6000  # so no renewal is among the commits


def leases(ttl=TTL):
    """The command line shows this process no lease."""
    listed = cluster.conclave("lease", "list", "-w", "json")
    return len(re.findall(rf'"ttl_ms": ?{ttl * 1000}\b', listed))


class Pool(unittest.TestCase):
    def setUp(self):
        self.name = "{%s}" % self._testMethodName
        self.client = self.enterContext(conclave.Client(timeout=TIMEOUT_S))
        self.other = self.enterContext(conclave.Client(timeout=TIMEOUT_S))
        self.other.put(self.name, "")
        eventually(lambda: leases() == 0)

    def lock(self, last="", **options):
        return self.client.lock(self.name + last, ttl=TTL, **options)

    def commits_of(self, work):
        """The median, because the leader now and then commits an entry of its own."""
        revisions = [(work(), self.other.put(self.name, "").revision)[1] for _ in range(12)]
        return statistics.median(later - earlier - 1 for earlier, later in itertools.pairwise(revisions))

    def test_a_lock_is_two_commits(self):
        def use(hold):
            with hold:
                pass

        async def use_async():
            async with tasks.lock(self.name, ttl=TTL):
                pass

        for hold in (
            self.lock(),
            self.lock(shared=True),
            self.lock("p", permits=2),
            self.client.elect(self.name, ttl=TTL),
        ):
            self.assertEqual(self.commits_of(lambda: use(hold)), 2)
        self.addCleanup((tasks := conclave.aio.Client(timeout=TIMEOUT_S)).close)
        self.assertEqual(self.commits_of(lambda: asyncio.run(use_async())), 2)

    def test_a_fenced_write_adds_only_its_own_commit(self):
        def write():
            with self.lock() as token:
                self.client.put(self.name, "", if_token=token)
                self.assertTrue(token.held and token.lease.remaining)

        self.assertEqual(self.commits_of(write), 3)

    def test_blocking_calls_do_not_pass_the_worker(self):
        def work():
            with self.lock() as token:
                self.client.put(self.name, "", if_token=token)
                self.client.get(self.name)

        def take(*arguments):
            taken.append(answer := really_take(*arguments))
            return answer

        work()
        taken, really_take = [], _native.take
        with mock.patch.object(_native, "take", take), mock.patch.object(_waiting, "_IN_LIBRARY_MS", 60_000):
            _waiting.block(self.nothing)
            taken.clear()
            for _ in range(20):
                work()
            self.assertEqual([answer for answer in taken if answer], [])
            _waiting.block(self.nothing)
            self.assertTrue(any(taken))

    def test_the_worker_does_not_overtake_the_end_of_an_async_block(self):
        """It would release the lock without waiting, and so hide a loss."""

        def choose(*arguments):
            _waiting.block(self.nothing)
            held.append(token.held)
            return really_choose(*arguments)

        async def main():
            nonlocal token
            async with self.lock() as token:
                pass

        token, held, really_choose = None, [], conclave.Hold._choose
        with mock.patch.object(conclave.Hold, "_choose", choose):
            asyncio.run(main())
        self.assertEqual((held, token.held), ([True], False))

    async def nothing(self):
        pass

    def test_a_lease_that_the_program_has_seen_ends_with_its_lock(self):
        with self.other.watch(self.name + "watched", space="lock") as events:
            for last, see in (
                ("", lambda token: token.lease.id),
                ("", lambda _: self.client.holders(self.name)[0].lease),
                ("", lambda _: self.other.locks(self.name)[0].lease),
                ("", lambda _: next(each.id for each in self.other.leases() if each.ttl == TTL)),
                ("watched", lambda _: next(events).lease),
            ):
                with self.lock("before"):
                    pass
                with self.lock(last) as token:
                    seen = see(token)
                    self.other.put(self.name + "/key", "", lease=seen)
                self.assertEqual((self.other.get(self.name + "/key"), leases()), (None, 0))

    def test_a_lease_with_keys_ends_with_its_lock(self):
        for options in {}, {"delay": 60}:
            with self.lock(**options) as token:
                self.other.put(self.name + "/key", "", lease=token)
            self.assertEqual((self.other.get(self.name + "/key"), leases()), (None, 0))
        with self.lock(wait=0):  # no delay runs
            number = re.search(r"lease=(\d+)", cluster.conclave("holders", self.name))[1]
            self.client.put(self.name + "/key", "", lease=int(number))
        self.assertEqual((self.other.get(self.name + "/key"), leases()), (None, 0))

    def test_locks_that_are_held_together_share_no_lease(self):
        with self.lock("a") as first, self.assertRaises(conclave.LockLost), self.lock("b") as second:
            self.other.revoke_lease(second.lease.id)
            self.assertIsNotNone(second.wait_lost(TIMEOUT_S))
            self.assertTrue(first.held and self.other.check_token(self.name + "a", first))

    def test_an_old_token_does_not_reach_the_lease_of_the_next_lock(self):
        with self.lock("old") as old:
            pass
        with self.lock("new") as new:
            old.lease.detach()
            self.assertEqual((old.lease.id, old.lease.remaining, self.other.revoke_lease(old)), (0, 0, False))
            self.assertRaises(conclave.LockLost, self.client.put, self.name + "/key", "", lease=old)
            self.assertTrue(self.other.check_token(self.name + "new", new))
        self.assertEqual((self.other.locks(self.name), leases()), ([], 1))

    def test_a_cancelled_adoption_leaves_the_lease(self):
        async def main():
            async with conclave.aio.Client(timeout=TIMEOUT_S) as client:
                await client.get(self.name)
                adopting = asyncio.ensure_future(client.lease(self.name, adopt=lease).acquire())
                await asyncio.sleep(0)
                adopting.cancel()
                await asyncio.wait([adopting])
                await client.put(self.name, "")  # its answer comes after that of the adoption
                async with client.lease(self.name, adopt=lease):
                    with self.assertRaises(conclave.InvalidArgument):
                        await client.lease(self.name, adopt=lease).acquire()

        lease = self.client.grant_lease(self.name, ttl=TTL)
        asyncio.run(main())

    def test_unused_leases_are_few_and_end_with_the_client(self):
        holds = [self.lock(str(number)) for number in range(40)]
        for hold in holds:
            hold.acquire()
        for hold in holds:
            hold.release()
        eventually(lambda: leases() == 16)
        self.client.close()
        run_program(f"import conclave\nwith conclave.lock('at exit', ttl={TTL}): pass")
        eventually(lambda: leases() == 0)

    def test_a_loop_of_kept_locks_lets_other_tasks_run(self):
        async def main():
            async with conclave.aio.Client(timeout=TIMEOUT_S) as client:
                lock, ran = client.lock(self.name, keep=600), []
                for number in range(200):
                    async with lock:
                        if number == 0:
                            asyncio.get_running_loop().call_soon(ran.append, True)
                self.assertTrue(ran)

        asyncio.run(main())
