"""Kept locks, on_wanted, conversions and the cache."""
import asyncio
import math
import queue
import unittest
from concurrent.futures import ThreadPoolExecutor

import conclave
from harness.waiting import eventually
from support import run_program


class Kept(unittest.TestCase):
    def setUp(self):
        self.name = self.id()
        self.pool = self.enterContext(ThreadPoolExecutor(6))
        self.a, self.b = self.enterContext(conclave.Client()), self.enterContext(conclave.Client())

    def kept(self, client, **options):
        return client.lock(self.name, **{"keep": math.inf, "ttl": 600, "wait": 30, **options})

    def use(self, client, **options):
        with self.kept(client, **options) as token:
            return token

    def test_the_token_stays_until_another_client_wants_it(self):
        first = self.use(self.a)
        self.assertFalse(first.held)
        self.assertEqual(self.use(self.a), first)
        self.assertLess(first, other := self.use(self.b, keep=0))
        self.assertLess(other, self.use(self.a))

    def test_lock_and_lease_end_after_the_time(self):
        with self.kept(self.a, keep=0.01) as token:
            lease = token.lease.id
        eventually(lambda: self.b.lease_remaining(lease) is None)
        self.assertGreater(self.use(self.a), token)

    def test_close_and_exit_give_back(self):
        self.use(self.a)
        self.a.close()
        run_program(f"import conclave\nwith conclave.lock({self.name!r}, keep=600, ttl=600, wait=30): pass")
        self.use(self.b)

    def test_threads_exclude_each_other(self):
        def add(client):
            with self.kept(client) as token:
                client.put(self.name, str(int(client.get(self.name).value) + 1), if_token=token)

        self.a.put(self.name, "0")
        list(self.pool.map(add, [self.a, self.a, self.b] * 30))
        self.assertEqual(self.a.count(self.name), 90)

    def test_losses(self):
        for lose in (lambda t: self.b.force_release(self.name), lambda t: self.b.revoke_lease(t.lease.id)):
            with self.assertRaises(conclave.LockLost), self.kept(self.a) as token:
                lose(token)
                self.assertIsNotNone(token.wait_lost(30))
            self.assertGreater(self.use(self.a), token)

    def test_a_cancelled_task_leaves_the_queue(self):
        async def main():
            async with conclave.aio.Client() as client:
                with self.kept(self.b):
                    for _ in range(3):
                        with self.assertRaises(asyncio.TimeoutError):
                            await asyncio.wait_for(self.kept(client).acquire(), 0.05)
                    eventually(lambda: not self.b.waiters(self.name))
                async with self.kept(client) as token:
                    self.assertTrue(token.held)

        asyncio.run(main())

    def test_on_wanted_and_downgrade(self):
        for keep in (0, math.inf):
            told = queue.Queue()
            with self.kept(self.a, keep=keep, on_wanted=told.put) as token:
                self.assertFalse(token.wanted)
                reader = self.pool.submit(self.use, self.b, shared=True)
                self.assertEqual(told.get(timeout=30), token)
                self.assertTrue(token.wanted)
                self.a.downgrade(token)
                self.assertGreater(reader.result(), token)

    def test_upgrades(self):
        for keep in (0, math.inf):
            with self.kept(self.a, keep=keep, shared=True) as own:
                with self.kept(self.b, keep=keep, shared=True) as other:
                    self.assertRaises(conclave.Busy, self.a.upgrade, own, wait=0)
                    upgrade = self.pool.submit(self.a.upgrade, own)
                    eventually(lambda: self.b.waiters(self.name))
                    self.assertRaises(conclave.Conflict, self.b.upgrade, other)
                self.assertGreater(upgrade.result(), other)
                self.a.put(self.name, "new", if_token=upgrade.result())
            self.use(self.b)

    def test_a_block_ends_during_its_upgrade(self):
        for keep in (0, math.inf):
            with self.kept(self.b, shared=True):
                with self.kept(self.a, keep=keep, shared=True) as own:
                    upgrade = self.pool.submit(self.a.upgrade, own)
                    eventually(lambda: self.b.waiters(self.name))
                self.assertRaises(conclave.Error, upgrade.result)
            self.use(self.b)

    def test_the_cache(self):
        self.assertIsNone(self.a.get_cached(self.name))
        for number, writer in enumerate([self.a, self.b] * 3):
            writer.put_cached(self.name, str(number))
            for reader in (self.a, self.b):
                self.assertEqual(int(reader.get_cached(self.name).value), number)
                self.assertIs(reader.get_cached(self.name), reader.get_cached(self.name))
        self.b.put_cached(self.name, None)
        self.assertIsNone(self.a.get_cached(self.name))

    def test_the_cache_sees_writes_under_a_kept_lock(self):
        for value in (b"1", b"2"):
            with self.a.lock(self.name, keep=30) as token:
                self.a.put(self.name, value, if_token=token)
            self.assertEqual(self.a.get_cached(self.name).value, value)

    def test_close_just_after_a_cached_read_gives_back(self):
        for _ in range(15):
            with conclave.Client() as client:
                client.get_cached(self.name, ttl=600)
        self.use(self.b)

    def test_the_cache_survives_pauses_of_its_process(self):
        run_program(
            """
            import conclave, os, subprocess
            client = conclave.Client()
            pause = f"sleep 0.1; kill -STOP {os.getpid()}; sleep 0.35; kill -CONT {os.getpid()};"
            with subprocess.Popen(4 * pause, shell=True) as pauses:
                while pauses.poll() is None:
                    client.get_cached("paused", ttl=0.3)
            """
        )

    def test_another_thread_wants_it(self):
        with self.kept(self.a) as token:
            sibling = self.pool.submit(self.use, self.a)
            eventually(lambda: token.wanted)
        self.assertEqual(sibling.result(), token)

    def test_an_upgrade_that_is_left_does_not_take_another_readers_share(self):
        with self.kept(self.a, shared=True) as reader:
            with self.kept(self.a, shared=True) as own:
                upgrade = self.pool.submit(self.a.upgrade, own)
                eventually(lambda: reader.wanted)
            self.assertRaises(conclave.Error, upgrade.result)
            self.assertTrue(self.b.check_token(self.name, reader))
        self.use(self.b)

    def test_thousands_of_tasks_read_the_cache(self):
        async def main():
            async with conclave.aio.Client() as client:
                return await asyncio.gather(*(client.get_cached(self.name, ttl=600) for _ in range(1500)))

        self.assertEqual(set(asyncio.run(main())), {None})

    def test_cancelled_upgrades_leave_nothing_held(self):
        async def main():
            async with conclave.aio.Client() as client:
                for step in range(200):
                    async with self.kept(client, shared=True) as token:
                        upgrade = asyncio.ensure_future(client.upgrade(token))
                        for _ in range(step):
                            await asyncio.sleep(0)
                        upgrade.cancel()
                self.use(self.b)

        asyncio.run(main())

    def test_mistakes(self):
        for options in ({"keep": -1}, {"keep": math.nan}, {"permits": 2}):
            self.assertRaises(conclave.InvalidArgument, self.use, self.a, **options)
        self.assertRaises(TypeError, self.use, self.a, on_wanted=3)
        self.assertRaises(conclave.InvalidArgument, self.a.upgrade, 17)
        with self.kept(self.a) as token:
            self.assertRaises(conclave.InvalidArgument, self.a.put, self.name, "", lease=token)
            self.assertRaises(conclave.InvalidArgument, token.lease.detach)
        self.assertRaises(conclave.LockLost, self.a.downgrade, token)
