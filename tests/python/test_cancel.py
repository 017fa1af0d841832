"""However a change is given up, the library hears of that before the program's next call."""
import asyncio
import contextlib
import signal
import time
import unittest
from unittest import mock

import conclave
from conclave import _connection, _worker, txn
from harness.faults import paused
from support import cluster, run_program

CHANGES = {
    "put": lambda client, name: client.put(name, "old"),
    "delete": lambda client, name: client.delete(name),
    "add": lambda client, name: client.add(name + "sum"),
    "transaction": lambda client, name: client.transaction([], [txn.put(name, "old")]),
    "proclaim": lambda client, name: client.proclaim(name, 1, "old"),
    "decide": lambda client, name: client.decide(name, "old"),
}


class Cancelling(unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        self.name = "{%s}" % self._testMethodName

    async def test_a_cancelled_task(self):
        async with conclave.aio.Client(timeout=60) as client:
            await client.get(self.name)
            for count, (what, change) in enumerate(CHANGES.items(), 1):
                with self.subTest(what), paused(cluster):
                    task = asyncio.ensure_future(change(client, self.name))
                    await asyncio.sleep(0)
                    task.cancel()
                    self.assertEqual((await client.counters())["abandoned"], count)
                    self.assertFalse(task.done(), "the task has run again")

    async def test_wait_for(self):
        async with conclave.aio.Client(timeout=60) as client:
            await client.get(self.name)
            with paused(cluster), self.assertRaises(asyncio.TimeoutError):
                await asyncio.wait_for(client.put(self.name, "old"), 0.05)
            self.assertEqual((await client.counters())["abandoned"], 1)

    def delay_worker(self):
        _worker.worker.post(lambda: time.sleep(0.3))

    async def test_a_cancelled_task_ends_only_when_the_library_knows(self):
        async with conclave.aio.Client(timeout=60) as client:
            await client.get(self.name)
            with paused(cluster):
                task = asyncio.ensure_future(client.put(self.name, "old"))
                await asyncio.sleep(0.05)
                self.delay_worker()
                task.cancel()
                await asyncio.wait([task])
                self.assertEqual((await client.counters())["abandoned"], 1)

    def test_an_interrupted_call_ends_only_when_the_library_knows(self):
        def interrupt(*_):
            self.delay_worker()
            raise KeyboardInterrupt

        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, interrupt))
        with conclave.Client(timeout=60) as client:
            client.get(self.name)
            with paused(cluster):
                with contextlib.suppress(KeyboardInterrupt):
                    signal.setitimer(signal.ITIMER_REAL, 0.2)
                    client.put(self.name, "old")
                self.assertEqual(client.counters()["abandoned"], 1)

    def test_keyboard_interrupt(self):
        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, signal.default_int_handler))
        with conclave.Client(timeout=60) as client:
            client.get(self.name)
            with paused(cluster):
                with contextlib.suppress(KeyboardInterrupt):
                    signal.setitimer(signal.ITIMER_REAL, 0.2)
                    client.put(self.name, "old")
                self.assertEqual(client.counters()["abandoned"], 1)

    def test_the_time_limit_of_the_package(self):
        """It ends a call that has had to connect before the library's own timeout does."""
        with conclave.Client(timeout=60) as client:
            client.get(self.name)
            with mock.patch.object(_connection.Link, "connect", mock.AsyncMock(return_value=1)), paused(cluster):
                client._connection.present.timeout = 0
                self.assertRaises(conclave.UnknownOutcome, CHANGES["transaction"], client, self.name)
                self.assertEqual(client.counters()["abandoned"], 1)

    def test_a_timeout_of_gevent(self):
        program = f"""
            from gevent import monkey, Timeout
            monkey.patch_all()
            import conclave, os, signal
            client = conclave.Client(timeout=60)
            client.get("gevent")
            os.kill({cluster.pid}, signal.SIGSTOP)
            try:
                with Timeout(0.2, False):
                    while True:
                        client.put("gevent", "old")
                print(client.counters()["abandoned"])
            finally:
                os.kill({cluster.pid}, signal.SIGCONT)
        """
        self.assertEqual(run_program(program), "1\n")
