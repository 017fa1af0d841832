"""The notice of a loss, and programs that are frozen. The conformance test has what all languages share."""
import asyncio
import itertools
import os
import queue
import subprocess
import sys
import textwrap
import threading
import time
import traceback
import unittest
from unittest import mock

import conclave
from conclave import _waiting
from harness.waiting import TIMEOUT_S
import support  # noqa: F401  (it starts the cluster)

PACKAGE = os.path.dirname(conclave.__file__)


def on_worker(function):
    async def work():
        function()

    _waiting.block(work)


class WithClient(unittest.TestCase):
    def setUp(self):
        self.client = self.enterContext(conclave.Client(timeout=TIMEOUT_S))


class Closing(unittest.TestCase):
    def losses(self, **options):
        """Returns the statuses of the waits for a loss, and a queue with those of the callbacks."""
        told = queue.Queue()
        with conclave.Client(timeout=TIMEOUT_S, **options) as client:
            terms = dict(ttl=600, on_lost=lambda error: told.put(error.status))
            holds = [client.lock("closed", shared=True, keep=keep, **terms) for keep in (0, 1)]
            holds.append(client.lease("closed", **terms))
            taken = [hold.acquire() for hold in holds]
        statuses = [each.wait_lost().status for each in taken]
        for hold in holds:
            self.assertRaises(conclave.LockLost, hold.release)
        return statuses, told

    def test_a_close_calls_on_lost_whatever_the_option_says(self):
        for options in {}, dict(report_all_losses=False), dict(report_all_losses=True):
            statuses, told = self.losses(**options)
            self.assertEqual(statuses + [told.get(timeout=TIMEOUT_S) for _ in statuses], ["closed"] * 6)
            self.assertEqual(told.qsize(), 0)


class Shortages(WithClient):
    def test_memory_runs_out_at_each_call_of_the_worker(self):
        """The loss comes from the library, through the worker's queue."""
        failing = threading.Event()

        def trace(frame, event, _):
            # The worker does not repeat a coroutine: its caller gets the MemoryError.
            names = {each.f_code.co_name for each, _ in traceback.walk_stack(frame)}
            if frame.f_code.co_filename.startswith(PACKAGE) and "_step" not in names and next(calls) == step:
                failing.set()
                raise MemoryError

        for step in itertools.count():
            told, calls = queue.Queue(), itertools.count()
            lock = self.client.lock("short", ttl=600, on_lost=told.put)
            token = lock.acquire()
            failing.clear()
            on_worker(lambda: sys.settrace(trace))
            self.client.force_release("short")
            self.assertEqual(told.get(timeout=TIMEOUT_S).status, "forced", step)
            on_worker(lambda: sys.settrace(None))
            self.assertEqual(token.wait_lost(TIMEOUT_S).status, "forced")
            self.assertRaises(conclave.LockLost, lock.release)
            self.assertTrue(told.empty())
            if not failing.is_set():
                break
        self.assertGreater(step, 20)

    def test_a_wait_for_a_loss_outlasts_a_lack_of_memory(self):
        async def until(*arguments):
            failing.stop()
            failed.set()
            raise MemoryError

        def take_away():
            failed.wait(TIMEOUT_S)
            self.client.force_release("awaited")

        for wait in conclave.Token.wait_lost, lambda token: asyncio.run(token.lost()):
            failing, failed = mock.patch("conclave._grants.until", until), threading.Event()
            with self.assertRaises(conclave.LockLost), self.client.lock("awaited", ttl=600) as token:
                failing.start()
                threading.Thread(target=take_away).start()
                self.assertEqual(wait(token).status, "forced")

    def test_the_system_refuses_a_thread_and_the_next_one_dies(self):
        told, start = queue.Queue(), _waiting.start_thread
        outcomes = [RuntimeError("can't start new thread"), None, *[mock.DEFAULT] * 1000]
        with self.assertRaises(conclave.LockLost), self.client.lock("no thread", on_lost=told.put):
            with mock.patch.object(_waiting, "start_thread", wraps=start, side_effect=outcomes):
                self.client.force_release("no thread")
                self.assertEqual(told.get(timeout=TIMEOUT_S).status, "forced")

    def test_a_kept_lock_is_lost_before_its_acquire_returns(self):
        told, reuse = queue.Queue(), conclave._kept.KeptGrant._reuse

        def reuse_and_lose(grant, call):
            token = reuse(grant, call)
            self.client.force_release("queued")
            told.put(told.get(timeout=TIMEOUT_S))
            return token

        with self.client.lock("queued", keep=600):
            pass
        with mock.patch.object(conclave._kept.KeptGrant, "_reuse", reuse_and_lose):
            with self.assertRaises(conclave.LockLost), self.client.lock("queued", keep=600, on_lost=told.put) as token:
                self.assertFalse(token.held)
        self.assertEqual(told.get(timeout=TIMEOUT_S).status, "forced")


# Each program takes a lock, prints a line, and then waits in its own way until its input ends.
WAITS = {
    "gil": """
        with hold() as token:
            say(token)
            ctypes.PyDLL(None).getchar()
    """,
    "loop": """
        async def main():
            async with hold() as token:
                say(token)
                WAIT
        asyncio.run(main())
    """,
    "hub": """
        from gevent import get_hub, monkey
        monkey.patch_all(ssl=False)
        with hold() as token:
            say(token)
            WAIT
    """,
    "stopped loop": """
        loop, lock = asyncio.new_event_loop(), hold()
        say(loop.run_until_complete(lock.__aenter__()))
        sys.stdin.read()
        lock.release()
    """,
}
FROZEN = [WAITS["gil"], *(WAITS[kind].replace("WAIT", "sys.stdin.read()") for kind in ("loop", "hub"))]
RUNNING = [
    WAITS["loop"].replace("WAIT", "await asyncio.to_thread(sys.stdin.read)"),
    WAITS["hub"].replace("WAIT", "get_hub().threadpool.apply(sys.stdin.read)"),
    WAITS["stopped loop"],
]


class Watchdog(WithClient):
    LIMIT_S, TTL_S = 1, 3

    def start(self, name, program, watchdog):
        start = f"""
            import asyncio, ctypes, sys, conclave
            hold = lambda: conclave.Client(timeout=60, watchdog={watchdog}).lock("{name}", ttl={self.TTL_S})
            say = lambda token: print(token, flush=True)
        """
        command = [sys.executable, "-c", textwrap.dedent(start) + textwrap.dedent(program)]
        pipes = dict(stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        process = self.enterContext(subprocess.Popen(command, text=True, **pipes))
        self.assertTrue(process.stdout.readline(), program)
        return process

    def test_only_a_frozen_program_with_a_watchdog_loses_its_lock(self):
        keeping = [self.start(f"runs/{i}", program, self.LIMIT_S) for i, program in enumerate(RUNNING)]
        keeping.append(self.start("no watchdog", WAITS["gil"], None))
        losing = [self.start(f"frozen/{i}", program, self.LIMIT_S) for i, program in enumerate(FROZEN)]
        for i, process in enumerate(losing):
            with self.client.lock(f"frozen/{i}", wait=TIMEOUT_S):
                self.assertIn("LockLost", process.communicate()[1])
        time.sleep(self.LIMIT_S)
        self.assertEqual([process.communicate()[1] for process in keeping], [""] * len(keeping))

    def test_its_limit(self):
        for wrong in 0, 86401:
            self.assertRaisesRegex(conclave.InvalidArgument, "watchdog", conclave.Client, watchdog=wrong)
