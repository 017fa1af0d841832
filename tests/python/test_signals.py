"""Signal handlers that run, or raise an exception, at any line of the package."""
import asyncio
import contextlib
import os
import sys
import unittest
from unittest import mock

import conclave
from conclave import _connection
import support  # noqa: F401  (it starts the cluster)
from harness.waiting import eventually

PACKAGE = os.path.dirname(conclave.__file__)


class Interrupt(Exception):
    pass


def at_each_step(work, handler):
    """Repeats the work. Each time, the handler runs one line later in the package, as a signal handler could.

    Yields after each time, while the exception and its traceback are still alive.
    """
    for step in range(10000):
        left = [step]

        def trace(frame, event, result):
            del result  # a real handler cannot keep a function's result alive through its traceback
            # asyncio swallows an exception in a callback of its loop, and forgets the callback.
            if not frame.f_code.co_filename.startswith(PACKAGE) or frame.f_code.co_name == "set_woken":
                return None
            left[0] -= 1
            if left[0] == -1:
                handler()
            return trace

        kept = None
        try:
            sys.settrace(trace)
            work()
        except Interrupt as error:
            kept = error
        finally:
            sys.settrace(None)
        if left[0] >= 0:
            return
        yield kept


def interrupt():
    raise Interrupt


class Signals(unittest.TestCase):
    def setUp(self):
        self.client = conclave.Client()
        self.addCleanup(self.client.close)
        self.client.get("connect")
        self.lock = self.client.lock("job", ttl=600)  # it stays alive, so its destructor cannot help

    def work(self):
        with self.lock:
            self.client.put("job", "")

    def assert_nothing_stays(self, steps):
        count = 0
        for count, _ in enumerate(steps):
            with self.client.lock("job", wait=10):
                pass
        self.assertGreater(count, 100)
        eventually(lambda: not [lease for lease in self.client.leases() if lease.ttl == 600])

    def test_an_exception_at_any_step_leaves_no_lock_behind(self):
        self.assert_nothing_stays(at_each_step(self.work, interrupt))

    def test_the_same_with_asyncio(self):
        async def work():
            async with self.lock:
                pass

        with contextlib.closing(asyncio.new_event_loop()) as loop:
            self.assert_nothing_stays(at_each_step(lambda: loop.run_until_complete(work()), interrupt))

    def test_a_handler_can_use_the_client_at_any_step(self):
        def handler():
            with self.client.lock("of the handler"), self.client.watch("job"):
                self.client.add("handled")

        self.assert_nothing_stays(at_each_step(self.work, handler))

    @mock.patch.multiple(_connection, LEASES_MAX=8, WAITS_MAX=8, IN_FLIGHT_MAX=8)  # small handles open faster
    def test_a_handler_can_close_the_client_at_any_step(self):
        def work():
            self.client = conclave.Client()
            with contextlib.suppress(conclave.Error), self.client:
                self.client.get("a")

        count = 0
        for count, _ in enumerate(at_each_step(work, lambda: self.client.close())):
            self.assertRaisesRegex(conclave.Error, "closed", self.client.get, "a")
        self.assertGreater(count, 10)
