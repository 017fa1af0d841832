"""What programmers write out of habit. It either works, or Python warns."""
import asyncio
import contextlib
import gc
import inspect
import textwrap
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


class Subinterpreters(unittest.TestCase):
    PROGRAM = """
        import os, time, conclave
        from concurrent import interpreters
        def run_closed(source):
            before = [len(os.listdir(f"/proc/self/{kind}")) for kind in ("task", "fd")]
            one = interpreters.create()
            one.exec(source)
            one.close()
            deadline = time.monotonic() + 20  # the kernel lists a thread for a moment after its end
            while before != [len(os.listdir(f"/proc/self/{kind}")) for kind in ("task", "fd")]:
                assert time.monotonic() < deadline, "threads or descriptors are left"
                time.sleep(0.01)
        """

    def run_closed(self, source, afterwards=""):
        return run_program(self.PROGRAM, f"run_closed({textwrap.dedent(source)!r})", afterwards)

    def test_a_closed_one_keeps_no_lock_and_no_thread(self):
        source = """
            import atexit, os
            atexit.register(lambda: client.put("{sub}/last", "word"))
            import conclave
            held = conclave.lock("{sub}", ttl=1)
            held.acquire()
            client = conclave.Client()
            events = client.watch("{sub}/")
            class Late:
                def __del__(self, client=client, error=conclave.Error, write=os.write):
                    try:
                        client.get("a")
                    except error as raised:
                        write(1, raised.status.encode())
            late = Late()
            """
        afterwards = """
            with conclave.lock("{sub}", wait=20):
                print("", conclave.Client().get("{sub}/last").value.decode())
            """
        self.assertEqual(self.run_closed(source, afterwards), "closed word\n")

    def test_one_that_is_closed_while_it_connects_keeps_no_thread(self):
        source = """
            import contextlib, socket, conclave
            with socket.socket(type=socket.SOCK_DGRAM) as silent, contextlib.suppress(conclave.Error):
                silent.bind(("127.0.0.1", 0))
                conclave.Client([silent.getsockname()], timeout=3).lock("a", wait=0.01).acquire()
            """
        self.run_closed(source)
