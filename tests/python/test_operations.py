"""Fenced writes, transactions, lists, leases and recipes."""
import asyncio
import datetime
import importlib.metadata
import os
import pickle
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import conclave
from conclave import _grants, _native, _reading, txn
from harness.faults import paused
from harness.waiting import eventually
from support import cluster


class WithClient(unittest.TestCase):
    def setUp(self):
        self.client = conclave.Client()
        self.addCleanup(self.client.close)


class Fencing(WithClient):
    def test_a_paused_leader_cannot_overwrite_its_successor(self):
        c = self.client
        old = c.elect("{paused}", ttl=600)
        token = old.acquire()
        self.assertEqual(c.put("{paused}/state", "old", if_token=token).version, 1)
        self.assertEqual(c.force_release("{paused}", election=True), 1)
        with c.elect("{paused}") as successor:
            c.put("{paused}/state", "new", if_token=successor)
            for fence in (token, txn.leads("{paused}", int(token)), txn.holds("{paused}", int(successor))):
                self.assertRaises(conclave.LockLost, c.put, "{paused}/state", "late", if_token=fence)
                self.assertRaises(conclave.LockLost, c.put, "{paused}/state", "late", if_token=fence, if_version=1)
                self.assertRaises(conclave.LockLost, c.delete, "{paused}/state", if_token=fence)
                self.assertRaises(conclave.LockLost, c.add, "{paused}/n", if_token=fence)
        self.assertEqual([key.value for key in c.keys("{paused}/")], [b"new"])
        self.assertRaises(conclave.LockLost, old.release)

    def test_conditions_mean_the_same_with_a_token(self):
        c = self.client
        with c.lock("{same}") as token:
            for fence in ({}, {"if_token": token}):
                self.assertRaises(conclave.Conflict, c.put, "{same}/k", "", if_version=1, **fence)
                self.assertRaises(conclave.NotFound, c.put, "{same}/k", "", if_exists=True, **fence)
                self.assertEqual(c.put("{same}/k", "a", if_version=0, **fence), (1, c.get("{same}/k").revision))
                self.assertRaises(conclave.Conflict, c.put, "{same}/k", "", if_version=0, **fence)
                with self.assertRaises(conclave.Conflict) as raised:
                    c.put("{same}/k", "", if_version=7, **fence)
                self.assertEqual(pickle.loads(pickle.dumps(raised.exception)).version, 1)
                self.assertEqual(c.put("{same}/k", "4", if_version=1, **fence).version, 2)
                self.assertEqual(c.add("{same}/k", -5, **fence), -1)
                self.assertRaises(conclave.Conflict, c.delete, "{same}/k", if_version=1, **fence)
                self.assertEqual([c.delete("{same}/k", if_version=3, **fence) for _ in range(2)], [True, False])
            self.assertRaisesRegex(TypeError, "txn.holds", c.put, "{same}/k", "", if_token=int(token))
            with self.assertRaisesRegex(conclave.InvalidArgument, "braces"):
                for i in range(40):  # some are in the other group
                    c.put(f"elsewhere/{i}", "", if_token=token)

    def test_a_refused_write_ends_the_token(self):
        with self.assertRaises(conclave.LockLost), self.client.lock("{told}", ttl=600) as token:
            self.client.force_release("{told}", token)
            self.assertRaises(conclave.LockLost, self.client.put, "{told}/k", "", if_token=token)
            self.assertFalse(token.held)

    def test_keys_end_in_the_same_step_as_their_lock(self):
        c = self.client
        with c.watch("{own}", space="lock") as grants, c.watch("{own}/k") as changes:
            with c.lock("{own}") as token:
                c.put("{own}/k", "", lease=token)
                self.assertEqual(c.get("{own}/k").lease, token.lease.id)
            self.assertIsNone(c.get("{own}/k"))
            self.assertEqual([next(grants), next(grants)][1].revision, [next(changes), next(changes)][1].revision)
            self.assertRaises(conclave.LockLost, c.put, "{own}/k", "", lease=token)

    def test_a_token_fences_all_its_names(self):
        c = self.client
        for taken, kept in ("{two}/a", "{two}/b"), ("{two}/b", "{two}/a"):
            with self.assertRaisesRegex(conclave.LockLost, taken), c.lock(["{two}/a", "{two}/b"], ttl=600) as old:
                c.force_release(taken)
                self.assertFalse(c.transaction([old]))
                self.assertRaisesRegex(conclave.LockLost, taken, c.put, "{two}/k", "", if_token=old)
                self.assertTrue(c.check_token(kept, old))
            eventually(lambda: not c.holders(kept))
        with self.assertRaisesRegex(conclave.LockLost, "/b"), c.lock(["{two}/a", "{two}/b"], ttl=600):
            c.force_release("{two}/b")

    def test_the_lost_name_is_told_if_its_notice_comes_during_the_release(self):
        lock = self.client.lock(["{late}/a", "{late}/b"], ttl=600)
        request = _grants.Lease._request

        def lose_and_release(grant, operation):
            self.client.force_release("{late}/b")
            eventually(lambda: grant._ask(_native.check))
            return request(grant, operation)

        lock.acquire()
        with mock.patch.object(_grants.Lease, "_request", lose_and_release):
            self.assertRaisesRegex(conclave.LockLost, "/b' was lost. It was released by force", lock.release)
        eventually(lambda: not self.client.holders("{late}/a"))

    def test_a_lost_grant_ends_its_lease(self):
        c = self.client
        token = c.elect("{gone}", ttl=600, delay=1).acquire()
        c.put("{gone}/k", "", lease=token)
        c.resign("{gone}", int(token))
        self.assertRegex(str(token.wait_lost(10)), "another client")
        eventually(lambda: not c.get("{gone}/k"))
        self.assertRaisesRegex(conclave.LockLost, "nothing was changed", c.proclaim, "{gone}", token, "")
        token = c.lock(["{gone}/a", "{gone}/b"], ttl=3).acquire()
        c.put("{gone}/k", "", lease=token)
        c.force_release("{gone}/b")
        eventually(lambda: not c.get("{gone}/k") and not c.holders("{gone}/a"))

    def test_a_token_as_lease_is_a_fence(self):
        c = self.client
        for write in (
            lambda token: c.put("{deaf}/k", "", lease=token),
            lambda token: c.put("{deaf}/k", "", lease=token.lease),
            lambda token: c.put_sequential("{deaf}/", "", lease=token),
            lambda token: c.transaction(success=[txn.put("{deaf}/k", "", lease=token)]),
            lambda token: c.join_group("{deaf}", "k", lease=token),
        ):
            with mock.patch.object(_grants.Lease, "_on_notice"), conclave.Client() as deaf:
                token = deaf.lock("{deaf}", ttl=600).acquire()
                c.force_release("{deaf}")
                self.assertRaises(conclave.LockLost, write, token)
                self.assertEqual(c.keys("{deaf}/"), [])
        with c.lock("{deaf}") as token:
            self.assertRaises(conclave.InvalidArgument, c.transaction, failure=[txn.put("{deaf}/k", "", lease=token)])
            self.assertRaisesRegex(conclave.LockLost, "token.lease.id", c.put, "{deaf}/k", "", lease=int(token))

    def test_a_failed_acquire_is_no_token(self):
        c = self.client
        for call in (
            lambda: c.put("none", "", if_token=None),
            lambda: c.put("none", "", lease=None),
            lambda: c.delete("none", if_token=None),
            lambda: c.add("none", if_token=None),
            lambda: c.force_release("none", None),
            lambda: c.put_sequential("none", "", lease=None),
            lambda: c.set_barrier("none", lease=None),
            lambda: c.enter_barrier("{none}", "a", 1, lease=None),
            lambda: txn.put("none", "", lease=None),
        ):
            self.assertRaisesRegex(TypeError, "acquire", call)
        self.assertRaisesRegex(TypeError, "pass 0", c.put, "none", "", if_revision=None)
        self.assertRaises(conclave.InvalidArgument, c.put, "none", "", if_revision=0, if_exists=True)
        self.assertIsNone(c.get("none"))

    def test_values_that_do_not_fit_into_one_answer(self):
        c, values = self.client, [b"x" * 700, b"y" * 700]
        for name, value in zip("ab", values):
            c.put("{big}/" + name, value)
        gets = [txn.get("{big}/a"), txn.get("{big}/b")]
        self.assertEqual([result.value for result in c.transaction([], gets).results], values)
        outcome = c.transaction([], [*gets, txn.put("{big}/b", "new")])
        self.assertEqual([result.value for result in outcome.results], [*values, None])

    def test_transactions(self):
        c = self.client
        written = c.put("{t}/a", "1")
        true = [txn.version("{t}/a") == 1, txn.revision("{t}/a") < written.revision + 1, txn.value("{t}/a") != "2"]
        actions = [txn.put("{t}/b", "x"), txn.add("{t}/a", -3), txn.get("{t}/b"), txn.delete("{t}/none")]
        outcome = c.transaction(true, actions)
        self.assertTrue(outcome)
        self.assertEqual(
            [(result.found, result.value, result.sum) for result in outcome.results],
            [(True, None, 0), (True, None, -2), (True, b"x", 0), (False, None, 0)],
        )
        self.assertEqual(outcome.revision, c.get("{t}/b").revision)
        outcome = c.transaction([txn.version("{t}/a") > 2], actions, [txn.get("{t}/a"), txn.get("{t}/none")])
        self.assertEqual((bool(outcome), [result.value for result in outcome.results]), (False, [b"-2", None]))
        with self.assertRaisesRegex(conclave.Mismatch, "position 1"):
            c.transaction(success=[txn.delete("{t}/a"), txn.add("{t}/b")])
        self.assertEqual(c.count("{t}/a"), -2)
        self.assertRaises(conclave.InvalidArgument, c.transaction)
        self.assertRaisesRegex(conclave.InvalidArgument, "once", c.transaction, [], [txn.delete("{t}/a")] * 2)
        self.assertRaises(TypeError, lambda: 1 < txn.version("{t}/a") < 3)
        for compare, success in ([True], []), ([txn.version("a") == "1"], []), ([], ["put"]):
            self.assertRaises(TypeError, c.transaction, compare, success)


class Locks(WithClient):
    def test_acquire_and_release(self):
        lock, other = self.client.lock("manual"), self.client.lock("manual", wait=0)
        token = lock.acquire()
        self.assertTrue(lock.held and token.held)
        self.assertEqual([other.acquire(blocking=False), other.acquire(timeout=0.05)], [None, None])
        self.assertRaisesRegex(conclave.Busy, "'manual'.*`wait`", other.acquire)
        self.assertIsNone(token.wait_lost(0.01))
        lock.release()
        self.assertEqual([lock.held, token.held, token.wait_lost()], [False, False, None])
        self.assertRaisesRegex(conclave.Error, "Nothing is held", lock.release)
        with other as later:
            self.assertGreater(later, token)

    def test_a_silent_cluster_is_unavailable_to_those_who_wait(self):
        with conclave.Client(timeout=2) as c:
            eventually(lambda: c.put("silence", ""))
            calls = [
                lambda: c.lock("silence").acquire(timeout=0.1),
                lambda: c.lock("silence").acquire(blocking=False),
                lambda: c.elect("silence", wait=0.1).acquire(),
                lambda: c.take_rate("silence", 1, 1, wait=0.1),
            ]
            with paused(cluster), ThreadPoolExecutor(len(calls)) as pool:
                errors = [each.exception() for each in list(map(pool.submit, calls))]
        for error in errors:
            self.assertIsInstance(error, conclave.Unavailable)
            self.assertIsInstance(error, conclave.UnknownOutcome)

    def test_errors_name_the_argument(self):
        c = self.client
        self.assertRaisesRegex(TypeError, "ttl", c.lock("named", ttl=datetime.timedelta(1)).acquire)
        self.assertRaisesRegex(TypeError, "timeout", conclave.Client, timeout=None)
        self.assertRaisesRegex(TypeError, "permits", c.lock("named", permits="2").acquire)
        self.assertRaisesRegex(conclave.InvalidArgument, "timeout", c.lock("named").acquire, timeout=-1)

    def test_a_denied_watch_says_why(self):
        denied = next(status for status in range(256) if _native.status_name(status) == b"denied")
        with self.client.watch("denied") as watch:
            conclave._worker.worker.post(lambda: watch._events._receive(_native.Answer([], status=denied)))
            self.assertRaisesRegex(conclave.Denied, "revoked", watch.next, 10)

    def test_a_command_that_gives_up_its_grant_runs_on(self):
        for words, method in (["elect", "{cmd}/b", "v"], "resign"), (["lock", "{cmd}/a", "{cmd}/b"], "release"):
            program = f"import conclave, os; conclave.Client().{method}('{{cmd}}/b', int(os.environ['CONCLAVE_TOKEN']))"
            done = cluster.run(
                *words, "--", "sh", "-c", '"$0" -c "$1" && sleep 0.5 && echo on', sys.executable, program
            )
            self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "on\n", ""))

    def test_giving_up_one_name_does_not_excuse_the_loss_of_another(self):
        program = """if True:
            import conclave, os, time
            conclave.Client().release("{half}/a", int(os.environ["CONCLAVE_TOKEN"]))
            time.sleep(30)"""
        with ThreadPoolExecutor() as pool, self.client.watch("{half}/a", space="lock") as events:
            running = pool.submit(cluster.run, "lock", "{half}/a", "{half}/b", "--", sys.executable, "-c", program)
            token = events.next(10).token
            self.assertEqual(events.next(10).what, "released")
            self.client.release("{half}/b", token)
            self.assertEqual(running.result().returncode, 5)

    def test_a_block_releases_the_lock_that_it_has_acquired_again(self):
        lock = self.client.lock("again", shared=True)
        with lock as outer:
            with lock:
                lock.release()
                again = lock.acquire()
            self.assertEqual([outer.held, again.held], [True, False])
            with lock:
                lock.release()
            self.assertTrue(outer.held)
        self.assertEqual(self.client.holders("again"), [])

    def test_a_lock_outlives_its_object(self):
        for name, take in ("kept/1", "acquire"), ("kept/2", "__enter__"):
            getattr(conclave.lock(name, ttl=60), take)()
            self.assertIsNone(conclave.lock(name).acquire(timeout=0.1))
            self.assertTrue(self.client.revoke_lease(self.client.holders(name)[0].lease))

    def test_several_names(self):
        c = self.client
        with c.lock(["{all}/a", "{all}/b"]) as token:
            self.assertEqual(
                [(claim.name, claim.token) for claim in c.locks("{all}/")], [("{all}/a", token), ("{all}/b", token)]
            )
            self.assertRaisesRegex(conclave.Busy, "'{all}/b'", c.lock(["{all}/c", "{all}/b"], wait=0).acquire)
        self.assertEqual(c.locks("{all}/"), [])

    def test_holders_and_waiters(self):
        c = self.client
        with ThreadPoolExecutor() as pool, c.lock("who", note="first") as token:
            second = c.lock("who", note="second")
            waiter = pool.submit(lambda: (second.acquire(), second.release()))
            eventually(lambda: c.waiters("who"))
            claims = c.holders("who") + c.waiters("who")
            for found in (claims, c.locks("who")):
                self.assertEqual(
                    [(each.name, each.token, each.mode, each.holder.note, each.holder.process) for each in found],
                    [("who", token, "exclusive", "first", os.getpid()), ("who", 0, "exclusive", "second", os.getpid())],
                )
            self.assertEqual([c.check_token("who", token), c.check_token("who", token, election=True)], [True, False])
        self.assertEqual(c.holders("who"), [])
        shared = c.lock("crowd", shared=True)
        tokens = [shared.acquire() for _ in range(60)]  # more than one answer holds
        self.assertEqual([claim.token for claim in c.holders("crowd")], tokens)
        for _ in tokens:
            shared.release()
        waiter.result()

    def test_observe(self):
        c = self.client
        with c.observe("seen") as leaders:
            self.assertIsNone(next(leaders))
            with c.elect("seen", "a") as token:
                c.proclaim("seen", token, "b")
                self.assertEqual(next(c.observe("seen")), (b"b", token))
                self.assertEqual(c.leader("seen").lease, token.lease.id)
                self.assertEqual(
                    [claim.mode for claim in c.elections("seen") + c.holders("seen", election=True)], ["fifo"] * 2
                )
            self.assertEqual([next(leaders) for _ in range(3)], [(b"a", token), (b"b", token), None])
            self.assertRaises(conclave.Busy, leaders.next, 0.01)
        self.assertRaisesRegex(conclave.Error, "closed", leaders.next)


class Keys(WithClient):
    def test_numbers_names_and_decisions(self):
        c = self.client
        self.assertEqual([c.raise_to("epoch", least) for least in (-5, 7, 3)] + [c.count("epoch")], [-5, 7, 7, 7])
        names = [c.put_sequential("{jobs}/", "x") for _ in range(3)]
        self.assertRaises(conclave.Mismatch, c.count, names[0])
        some = c.keys("{jobs}/", after=names[0], limit=1, names_only=True)
        self.assertEqual(([key[:2] for key in some], some.total), ([(names[1], b"")], 3))
        self.assertIsNone(c.decided("once"))
        self.assertEqual([c.decide("once", value).ours for value in "ab"], [True, False])
        self.assertEqual([c.decided("once"), c.decisions("once")[0].value], [b"a", b"a"])
        self.assertEqual(next(c.watch("once", space="decision", present=True))[:3], ("decided", "once", b"a"))
        self.assertTrue(c.forget("once", if_revision=c.decided("once").revision))
        self.assertGreater(c.counters()["requests_sent"], 10)

    def change_after_the_first_page(self, *words):
        key = _reading._key
        changes = [words]

        def change_once(item, group):
            if changes:
                cluster.conclave(*changes.pop())
            return key(item, group)

        return mock.patch.object(_reading, "_key", change_once)

    def test_a_list_has_the_revision_of_its_oldest_page(self):
        c = self.client
        for name in "abc":
            c.put("{pages}/" + name, "x" * 1000)
        with self.change_after_the_first_page("put", "{pages}/a", "new"):
            keys = c.keys("{pages}/")
        self.assertEqual([key.version for key in keys], [1, 1, 1])
        self.assertEqual(c.watch("{pages}/", prefix=True, start=keys.revision + 1).next(10).value, b"new")
        self.assertIsNone(c.keys("").revision)

    def test_a_watch_begins_with_the_present_keys(self):
        c = self.client
        for name in ("a", "ab", "b", "c"):
            c.put("{now}/" + name, "x" * 1000)
        with self.change_after_the_first_page("put", "{now}/b", "new"):
            events = c.watch("{now}/", prefix=True, present=True)
        one, none = c.watch("{now}/a", present=True), c.watch("{now}/", present=True)
        c.delete("{now}/a")
        seen = [(event.what, event.name[6:], event.version) for _, event in zip(range(6), events)]
        present = [("put", name, 1) for name in ("a", "ab", "b", "c")]
        self.assertEqual(seen, [*present, ("put", "b", 2), ("deleted", "a", 1)])
        self.assertEqual([next(one).what, next(one).what, none.next(0.05)], ["put", "deleted", None])
        self.assertRaises(conclave.InvalidArgument, c.watch, "a", present=True, space="lock")

    def test_leases_by_number(self):
        c = self.client
        pool = self.enterContext(ThreadPoolExecutor(16))
        leases = list(pool.map(lambda i: c.grant_lease(f"lent/{i}", ttl=60), range(300)))
        self.addCleanup(lambda: list(pool.map(c.revoke_lease, leases)))
        first = pickle.loads(pickle.dumps(leases[0]))
        c.put("lent/0", "", lease=first)
        self.assertEqual([c.renew_lease(first, note="mine"), c.lease_holder(first).note], [60, "mine"])
        self.assertIsNone(c.lease_identity(first))  # the cluster is open
        self.assertEqual([info.keys for info in c.leases() if (info.id, info.id.group) == (first, first.group)], [1])
        self.assertEqual([c.revoke_lease(leases[250]) for _ in range(2)], [True, False])
        self.assertEqual(c.renew_leases(leases), [leases[250]])
        self.assertRaisesRegex(conclave.InvalidArgument, "LeaseId", c.renew_lease, int(first))
        with c.lease("lent/0", adopt=first) as lease:
            self.assertGreater(lease.remaining, 30)
            lease.detach()
        self.assertGreater(c.lease_remaining(c.get("lent/0").lease), 30)
        with c.lease("lent/0", adopt=first):
            pass
        self.assertEqual([c.get("lent/0"), c.lease_remaining(first)], [None, None])

    def test_version(self):
        self.assertIn(conclave.__version__, cluster.conclave("--version"))
        self.assertEqual(importlib.metadata.version("conclave-client"), conclave.__version__)


class Recipes(WithClient):
    def test_latch_barrier_and_group(self):
        c = self.client
        self.assertRaises(conclave.NotFound, c.count_down, "latch")
        c.set_latch("latch", 2)
        c.set_barrier("gate")
        waits = [(c.wait_latch, "latch"), (c.wait_barrier, "gate"), (c.wait_group, "{team}", 2)]
        with ThreadPoolExecutor() as pool, c.lease("{team}") as lease, c.lease("{team}") as other:
            waiting = [pool.submit(*call, wait=30) for call in waits]
            self.assertEqual(c.count_down("latch"), 1)
            for value in "xy":
                c.join_group("{team}", "ann", value, lease=lease)
            self.assertRaises(conclave.Conflict, c.join_group, "{team}", "ann", lease=other)
            for call in waits:
                self.assertRaises(conclave.Busy, *call, wait=0.02)
            c.count_down("latch")
            c.lift_barrier("gate")
            c.join_group("{team}", "bob", lease=other)
            self.assertEqual([each.result() for each in waiting], [None, None, 2])
            self.assertTrue(c.leave_group("{team}", "bob"))
            self.assertEqual([key.value for key in c.keys("{team}/")], [b"y"])

    def test_double_barrier(self):
        c, log = self.client, []

        def member(name):
            with c.lease("{round}") as lease:
                for step in range(4):
                    number = c.enter_barrier("{round}", name, 3, lease=lease, wait=30)
                    log.append((step, number))
                    c.leave_barrier("{round}", name, number, wait=30)

        self.assertRaises(conclave.Busy, c.enter_barrier, "{round}", "alone", 3, lease=0, wait=0.02)
        with ThreadPoolExecutor() as pool:
            list(pool.map(member, "abc"))
        self.assertEqual((log, len(set(log))), (sorted(log), 4))
        self.assertEqual(c.keys("{round}"), [])

    def test_rate_and_guard(self):
        c = self.client
        for _ in range(2):
            c.take_rate("slow", 2, 60, wait=0)
        self.assertRaises(conclave.Busy, c.take_rate, "slow", 2, 60, wait=0)
        for claim in c.holders("slow"):
            c.revoke_lease(claim.lease)
        began = time.monotonic()
        for _ in range(2):
            c.take_rate("quick", 1, 0.3, wait=30)
        self.assertGreater(time.monotonic() - began, 0.3)
        eventually(lambda: not c.holders("quick"))
        guard = conclave.Guard(5)
        self.assertEqual(
            [guard.admit(token) for token in (4, 5, 7, 6)] + [guard.highest], [False, True, True, False, 7]
        )


class Asyncio(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.client = conclave.aio.Client()
        self.addCleanup(self.client.close)

    async def test_a_loss_can_be_awaited(self):
        told = asyncio.Queue()

        async def on_lost(error):
            await told.put((error.status, asyncio.get_running_loop()))

        lock = self.client.lock("awaited", ttl=3, on_lost=on_lost)
        token = await lock.acquire()
        self.assertIsNone(await lock.acquire(blocking=False))
        await self.client.force_release("awaited")
        self.assertEqual((await asyncio.wait_for(token.lost(), 30)).status, "forced")
        self.assertEqual(await asyncio.wait_for(told.get(), 10), ("forced", asyncio.get_running_loop()))
        with self.assertRaises(conclave.LockLost):
            await lock.release()

    async def test_lost_also_ends_with_the_block_and_with_the_client(self):
        async with self.client.lock("ends", ttl=60) as token:
            lost = asyncio.create_task(token.lost())
        self.assertIsNone(await asyncio.wait_for(lost, 10))
        token = await self.client.lock("ends", ttl=60).acquire()
        self.client.close()
        self.assertRegex(str(await asyncio.wait_for(token.lost(), 10)), "closed")

    async def test_a_cancelled_member_can_enter_again_at_once(self):
        entering = asyncio.create_task(self.client.enter_barrier("{again}", "ann", 2, lease=0))
        await self.client.wait_group("{again}", 1, wait=10)
        with self.assertRaisesRegex(conclave.Conflict, "'ann'.*'{again}'"):
            await self.client.enter_barrier("{again}", "ann", 2, lease=0)
        for _ in range(20):
            entering.cancel()
            await asyncio.wait([entering])
            with self.assertRaises(conclave.Busy):
                await self.client.enter_barrier("{again}", "ann", 2, lease=0, wait=0)
            entering = asyncio.create_task(self.client.enter_barrier("{again}", "ann", 2, lease=0))
            await asyncio.sleep(0)
        entering.cancel()

    async def test_a_cancelled_member_leaves_the_barrier(self):
        entering = asyncio.create_task(self.client.enter_barrier("{left}", "ann", 2, lease=0))
        await self.client.wait_group("{left}", 1, wait=10)
        entering.cancel()
        await self.client.wait_barrier("{left}/ann", wait=10)
        self.assertEqual(await self.client.keys("{left}"), [])
