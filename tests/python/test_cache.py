"""The cache: what a hit costs, where it is safe, and keys that are blocked."""
import asyncio
import contextlib
import functools
import os
import signal
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import conclave
from harness.faults import paused
from harness.waiting import eventually
from support import cluster, run_program


class Cache(unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        asyncio.get_event_loop().set_debug(False)
        self.name = self.id()
        self.client = self.enterContext(conclave.Client())
        self.tasks = self.enterContext(contextlib.closing(conclave.aio.Client()))
        self.client.put_cached(self.name, "old")

    def test_every_change_reaches_the_caches_before_it_is_acknowledged(self):
        with conclave.Client() as writer:
            lease = int(cluster.conclave("lease", "grant", "1m"))
            for change, value in (
                (lambda: cluster.conclave("put", self.name, "1"), b"1"),
                (lambda: writer.add(self.name, 1), b"2"),
                (lambda: self.client.put(self.name, "own"), b"own"),
                (lambda: writer.put(self.name, b"x" * 5000), b"x" * 5000),
                (lambda: cluster.conclave("del", "--prefix", self.name), None),
                (lambda: writer.put(self.name, "bound", lease=lease), b"bound"),
                (lambda: cluster.conclave("lease", "revoke", str(lease)), None),
            ):
                self.client.get_cached(self.name)
                change()
                key = self.client.get_cached(self.name)
                self.assertEqual(key and key.value, value)

    def test_a_lock_with_the_name_of_a_cached_key_blocks_no_write(self):
        for keep in (0, 60):
            self.client.get_cached(self.name)
            with self.client.lock(self.name, shared=True, keep=keep):
                self.client.get_cached(self.name)
                self.client.put(self.name, str(keep))
                self.assertEqual(self.client.get_cached(self.name).value, str(keep).encode())

    def test_a_key_expires_in_the_caches_too(self):
        self.client.put(self.name, "short", ttl=0.3)
        self.client.get_cached(self.name)
        eventually(lambda: self.client.get(self.name) is None)
        self.assertIsNone(self.client.get_cached(self.name))

    def test_busy_readers_starve_no_writer(self):
        def read():
            with conclave.Client() as reader:
                while (least := written) is not None:
                    self.assertGreaterEqual(int(reader.get_cached(self.name).value), least)
                    time.sleep(0)

        self.client.put(self.name, str(written := 0))
        with ThreadPoolExecutor(3) as pool:
            readers = [pool.submit(read) for _ in range(3)]
            try:
                for number in range(1, 20):
                    self.client.put(self.name, str(number))
                    written = number
            finally:
                written = None
        self.assertEqual([reader.result() for reader in readers], [None] * 3)

    async def test_many_writes_of_a_client_do_not_hold_up_the_release_of_its_cache(self):
        await self.tasks.get_cached(self.name, ttl=600)
        await asyncio.gather(*(self.tasks.put(self.name, "new") for _ in range(200)))
        self.assertEqual((await self.tasks.get_cached(self.name, ttl=600)).value, b"new")

    def test_a_crashed_cache_delays_writes_for_its_ttl_and_no_reads(self):
        if (child := os.fork()) == 0:
            try:
                self.client.get_cached(self.name, ttl=5)
            finally:
                os.kill(os.getpid(), signal.SIGKILL)
        os.waitpid(child, 0)
        with conclave.Client(timeout=1) as hasty:
            self.assertRaisesRegex(conclave.UnknownOutcome, "caches the key", hasty.put, self.name, "new")
        waiting = self.enterContext(conclave.Client(timeout=30))
        writer = threading.Thread(target=waiting.put, args=(self.name, "new"))
        writer.start()
        self.assertEqual(self.client.get_cached(self.name).value, b"old")
        writer.join()
        self.assertEqual(self.client.get_cached(self.name).value, b"new")

    def test_a_silent_cluster_is_reported_with_the_time_that_was_passed(self):
        with paused(cluster):
            for call in (self.client.get_cached, functools.partial(self.client.put_cached, value="new")):
                with self.assertRaisesRegex(conclave.Unavailable, r"within wait=0\.1\. "):
                    call(self.name + "/missed", wait=0.1)

    async def test_a_hit_takes_a_tenth_of_a_get(self):
        async def cost(read, count):
            cpu, began = time.process_time(), time.monotonic()
            for _ in range(count):
                if asyncio.iscoroutine(key := read(self.name)):
                    await key
            return (time.process_time() - cpu) / count, (time.monotonic() - began) / count

        for client in (self.client, self.tasks):
            hits, gets = zip(*[(await cost(client.get_cached, 256), await cost(client.get, 32)) for _ in range(6)])
            for hit, get in zip(zip(*hits), zip(*gets)):
                self.assertLess(min(hit), min(get) / 10)

    def test_a_hit_refuses_wrong_arguments_too(self):
        self.client.get_cached(self.name)
        self.assertRaises(conclave.InvalidArgument, self.client.get_cached, self.name, wait=-1)
        self.assertRaisesRegex(TypeError, "ttl", self.client.get_cached, self.name, ttl=[])
        self.assertRaisesRegex(TypeError, "str", self.client.get_cached, [self.name])

    def test_hits_beside_close(self):
        def read(client):
            with self.assertRaises(conclave.Error):
                while client.get_cached(self.name).value == b"old":
                    pass

        for _ in range(5):
            with ThreadPoolExecutor(2) as pool, conclave.Client() as client:
                client.get_cached(self.name)
                readers = [pool.submit(read, client) for _ in range(2)]
            self.assertEqual([reader.result() for reader in readers], [None, None])

    def test_a_child_has_no_hits_of_its_parent(self):
        self.client.get_cached(self.name)
        written, tell = os.pipe()
        if (child := os.fork()) == 0:
            value = None
            try:
                os.read(written, 1)
                value = self.client.get_cached(self.name).value
            finally:
                os._exit(value != b"new")
        self.client.put_cached(self.name, "new")
        os.write(tell, b"!")
        self.assertEqual(os.waitpid(child, 0)[1], 0)

    def test_a_loop_of_hits_lets_others_run(self):
        run_program(
            """
            import asyncio, conclave
            async def main(client):
                await client.put_cached("polled", "old")
                await client.get_cached("polled")
                writer = asyncio.create_task(client.put_cached("polled", "new"))
                while (await client.get_cached("polled")).value == b"old":
                    pass
                await writer
            asyncio.run(main(conclave.aio.Client()))

            import gevent.monkey
            gevent.monkey.patch_all(ssl=False)
            client = conclave.Client()
            client.get_cached("polled")
            writer = gevent.spawn(client.put_cached, "polled", None)
            while client.get_cached("polled"):
                pass
            writer.get()
            """
        )

    async def test_a_blocked_key_does_not_stop_the_others(self):
        await self.tasks.get_cached("calm")
        with self.client.lock(self.name):
            readers = asyncio.gather(*(self.tasks.get_cached(self.name) for _ in range(600)))
            writers = asyncio.gather(*(self.tasks.put_cached(self.name, "old") for _ in range(600)))
            await asyncio.sleep(0)
            for other in ("calm", "not read yet"):
                self.assertIsNone(await asyncio.wait_for(self.tasks.get_cached(other), 10))
            await asyncio.wait_for(self.tasks.put_cached("calm", "written"), 10)
            writers.cancel()
            await asyncio.gather(writers, return_exceptions=True)
        self.assertEqual({key.value for key in await readers}, {b"old"})

    async def test_all_waiting_readers_get_in_before_the_next_writer(self):
        writer = self.client.lock(self.name)
        with writer:
            readers = asyncio.gather(*(self.tasks.get_cached(self.name) for _ in range(600)))
            await asyncio.sleep(0)
            eventually(lambda: self.client.waiters(self.name))
            following = asyncio.get_running_loop().run_in_executor(None, writer.acquire)
            eventually(lambda: len(self.client.waiters(self.name)) == 2)
        await asyncio.wait_for(asyncio.gather(readers, following), 20)
        writer.release()

    async def test_each_reader_has_its_own_time_to_wait(self):
        with self.client.lock(self.name):
            first, second = (asyncio.create_task(self.tasks.get_cached(self.name)) for _ in range(2))
            for wait in (0, 0.05):
                with self.assertRaises(conclave.Busy):
                    await self.tasks.get_cached(self.name, wait=wait)
                with self.assertRaises(conclave.Busy):
                    await self.tasks.put_cached(self.name, "new", wait=wait)
            first.cancel()
            await asyncio.wait([first])
        self.assertEqual((await second).value, b"old")
        with self.client.lock(self.name):
            with self.assertRaises(asyncio.TimeoutError):
                await asyncio.wait_for(self.tasks.get_cached(self.name), 0.05)
            eventually(lambda: not self.client.waiters(self.name))
