"""What programmers write out of habit. It either works, or Python warns."""
import asyncio
import contextlib
import gc
import inspect
import unittest
import warnings

import conclave
from harness.waiting import TIMEOUT_S
from support import run_program


class Idioms(unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        self.client = self.enterContext(conclave.Client(timeout=TIMEOUT_S))
        self.aio = conclave.aio.Client(timeout=TIMEOUT_S)
        self.addCleanup(self.aio.close)

    @contextlib.contextmanager
    def warns(self, *kinds):
        """Exactly these warnings must come, and they must point at this file."""
        with warnings.catch_warnings(record=True) as found:
            warnings.simplefilter("always")
            yield
        self.assertEqual([(each.category, each.filename) for each in found], [(kind, __file__) for kind in kinds])

    def test_a_temporary_that_is_never_entered(self):
        for create in conclave.lock, self.client.lock, self.client.elect, self.client.lease, self.aio.lock:
            with self.warns(RuntimeWarning):
                create("temporary")

    def test_a_variable_that_is_never_entered(self):
        with self.warns(ResourceWarning):
            guard = self.client.lock("variable")
            del guard

    def test_a_lock_as_a_condition(self):
        first, second = self.client.lock("first"), self.client.lock("second")
        self.assertRaisesRegex(TypeError, "acquire", bool, first)
        with self.assertRaisesRegex(TypeError, "with first, second"), first and second:
            self.fail("it holds only the second")
        with self.warns(), first, second:
            self.assertRaises(TypeError, bool, first)  # another thread may be the one that holds it

    def test_correct_programs_get_no_warning(self):
        with self.warns():
            with self.client.lock("correct"), contextlib.ExitStack() as stack:
                stack.enter_context(self.client.lease("correct"))
                self.assertIsNone(self.client.lock("correct").acquire(blocking=False))
            lock = self.client.lock("correct")
            lock.acquire()
            lock.release()
            del lock
            gc.collect()
        run_program("import conclave; unused = conclave.lock('a'); conclave.lock('until the end').acquire()")

    def test_a_lock_keeps_its_lease_and_its_client_alive(self):
        with self.warns(ResourceWarning):
            token = conclave.Client().lock("collected", ttl=600).acquire()
        gc.collect()
        self.assertTrue(self.client.check_token("collected", token) and token.held)

    def test_a_generator_holds_its_lock_until_it_is_dropped(self):
        def rows():
            with self.client.lock("rows", ttl=600) as token:
                yield token

        for token in rows():
            self.assertTrue(token.held)
            break
        self.assertRaises(conclave.LockLost, self.client.put, "rows", "", if_token=token)
        with self.client.lock("rows", wait=TIMEOUT_S):
            pass

    async def test_a_forgotten_await(self):
        lock = self.aio.lock("forgotten")
        self.assertTrue(inspect.iscoroutinefunction(lock.acquire))
        with self.warns(RuntimeWarning):
            lock.acquire()
        with self.warns(RuntimeWarning):
            self.assertRaisesRegex(TypeError, "await", bool, lock.acquire(blocking=False))
        await lock.acquire()
        with self.warns(RuntimeWarning):
            lock.release()
        await lock.release()

    async def test_a_forgotten_async(self):
        with self.warns(DeprecationWarning), self.aio.lock("blocking") as token:
            self.assertTrue(token.held)

    async def test_a_wait_for_that_times_out_leaves_no_lock(self):
        lock = self.aio.lock("timed", ttl=600)
        async with self.aio.lock("timed", ttl=600):
            with self.assertRaises(asyncio.TimeoutError):
                await asyncio.wait_for(lock.acquire(), 0.1)
        async with self.aio.lock("timed", wait=TIMEOUT_S):
            self.assertFalse(lock.held)

    async def test_a_task_that_has_lost_a_lock_does_not_release_that_of_the_next(self):
        for lock, acquire in [
            (self.aio.lock("next", ttl=600), lambda lock: asyncio.wait_for(lock.acquire(), TIMEOUT_S)),
            (self.aio.lock("next", ttl=600), lambda lock: asyncio.create_task(lock.acquire())),
            (self.client.lock("next", ttl=600), lambda lock: asyncio.to_thread(lock.acquire)),
        ]:

            async def other_task():
                return await acquire(lock)

            await acquire(lock)
            await self.aio.force_release("next")
            theirs = await asyncio.create_task(other_task())
            with self.assertRaises(conclave.LockLost):
                await conclave.aio.AsyncHold.release(lock)
            self.assertTrue(theirs.held)
            await conclave.aio.AsyncHold.release(lock)
