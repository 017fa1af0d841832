"""The program around the package: destructors, exit, green threads, and a cluster that is silent."""
import asyncio
import os
import pathlib
import queue
import time
import unittest
from unittest import mock

import conclave
from conclave import _native
from harness.faults import paused
from harness.waiting import eventually
from support import cluster, finished, run_program


class Destructors(unittest.TestCase):
    def test_exit_with_a_busy_watch_and_a_lock(self):
        async def write():
            async with conclave.aio.Client() as client:
                return await asyncio.gather(*(client.put("{busy}/n", "") for _ in range(2000)))

        first = min(written.revision for written in asyncio.run(write()))
        for _ in range(8):
            output = run_program(
                f"""
                import conclave
                def hold():
                    with conclave.lock("at exit", shared=True, ttl=60):
                        yield
                holding = hold()
                next(holding)
                changes = conclave.watch("{{busy}}/", prefix=True, start={first})
                print([next(changes) for _ in range(100)][-1].version)
                """
            )
            self.assertEqual(output, "100\n")

    def test_a_call_after_the_end_of_the_interpreter_raises(self):
        output = run_program(
            """
            import conclave
            class Late:
                def __del__(self, error=conclave.Error):
                    try:
                        self.client.get("a")
                    except error as raised:
                        print(raised.status)
                    self.client.close()
            late = Late()
            late.client = conclave.Client()
            late.client.get("a")
            """
        )
        self.assertEqual(output, "closed\n")

    def test_the_collector_ends_a_block_on_the_worker(self):
        output = run_program(
            """
            import gc, conclave
            from conclave._worker import worker
            def hold():
                with conclave.lock("collected", ttl=600):
                    yield
            gc.disable()
            cycle = [hold()]
            cycle.append(cycle)
            next(cycle[0])
            del cycle
            worker.post(gc.collect)
            with conclave.lock("collected", wait=10):
                print("free")
            """
        )
        self.assertEqual(output, "free\n")

    def test_a_client_that_is_dropped_is_closed(self):
        output = run_program(
            """
            import gc, os, time, conclave
            gc.disable()
            descriptors = len(os.listdir("/proc/self/fd"))
            with conclave.Client().lock("dropped"):
                conclave.Client().watch("dropped")
            while len(os.listdir("/proc/self/fd")) > descriptors:
                time.sleep(0.01)
            print("closed")
            """
        )
        self.assertEqual(output, "closed\n")


class Limits(unittest.TestCase):
    def test_endpoints(self):
        endpoints = os.environ["CONCLAVE_ENDPOINTS"]
        pairs = [(host, int(port)) for host, port in (each.split(":") for each in endpoints.split(","))]
        for given in (endpoints.split(","), endpoints.encode(), pairs, iter(pairs)):
            with conclave.Client(given) as client:
                self.assertIsNone(client.get("absent"))
        for wrong in (7100, [7100], [("a", 1, 2)]):
            self.assertRaises(TypeError, conclave.Client, wrong)
        self.assertRaisesRegex(
            conclave.Error, "absent.pem", conclave.Client(credentials=pathlib.Path("absent.pem")).get, "a"
        )

    def test_every_exception_reaches_the_caller(self):
        with conclave.Client() as c:
            for call in (
                lambda: c.put(1, ""),
                lambda: c.put("a", 1),
                lambda: c.put("a", "", lease="mine"),
                lambda: c.put("a", "", unknown=1),
                lambda: c.add("a", 1.5),
                lambda: c.lock("a", permits=1.5).acquire(),
                lambda: c.lock("a", wait="1").acquire(),
                lambda: c.lock("a", on_lost="stop").acquire(),
                lambda: c.watch("a", start=1.5),
            ):
                self.assertRaises(TypeError, call)
        with mock.patch("conclave._connection.start_thread", side_effect=RuntimeError("can't start new thread")):
            self.assertRaises(RuntimeError, conclave.Client().get, "a")

    def assert_unavailable_within(self, seconds, call):
        began = time.monotonic()
        self.assertRaises(conclave.Unavailable, call)
        self.assertLess(time.monotonic() - began, seconds)

    def test_wait_counts_while_the_cluster_is_silent(self):
        with conclave.Client(timeout=60) as connected, conclave.Client(timeout=60) as new:
            connected.get("a")
            with paused(cluster):
                self.assert_unavailable_within(20, connected.lock("silent/1", wait=0.2, ttl=77).acquire)
                self.assert_unavailable_within(20, new.elect("silent/2", wait=0.2).acquire)
                self.assert_unavailable_within(20, lambda: connected.wait_barrier("silent/3", wait=0.2))
            with connected.lock("silent/1", wait=30):  # the lease that arrives late is closed
                eventually(lambda: not [lease for lease in connected.leases() if lease.ttl == 77])

    def test_the_timeout_counts_while_a_name_server_is_silent(self):
        answers = queue.Queue()
        with mock.patch.object(_native, "agent_open", lambda *_: answers.get()):
            self.assert_unavailable_within(20, lambda: conclave.Client(timeout=0.05).get("a"))
        answers.put(13)

    def test_the_timeout_counts_in_the_queue(self):
        async def main():
            async with conclave.aio.Client(timeout=0.5) as client:
                while isinstance((await asyncio.gather(client.get("a"), return_exceptions=True))[0], Exception):
                    pass
                with paused(cluster), mock.patch("conclave._connection.IN_FLIGHT_MAX", 1):
                    requests = asyncio.gather(*(client.get("a") for _ in range(200)), return_exceptions=True)
                    return await asyncio.wait_for(requests, 20)  # one after the other, they would take 100 s

        self.assertEqual({type(error) for error in asyncio.run(main())}, {conclave.Unavailable})

    def test_a_coroutine_as_on_lost_without_a_loop(self):
        told = queue.Queue()

        async def on_lost(error):
            await asyncio.sleep(0)
            told.put(error.status)

        with self.assertRaises(conclave.LockLost), conclave.lock("no loop", ttl=3, on_lost=on_lost):
            cluster.conclave("force-release", "no loop", "--yes")
            self.assertEqual(told.get(timeout=30), "forced")


GREEN_PROGRAM = """
    import os, time
    client, inside, told = conclave.Client(), [], []

    def work():
        with client.lock("green"):
            inside.append(1)
            green.sleep(0.001)
            assert inside.pop() and not inside
            return client.add("green")

    before = client.add("green")
    began = time.monotonic()
    sums = [finish(each) for each in [green.spawn(work) for _ in range(100)]]
    assert sorted(sums) == list(range(before + 1, before + 101))
    assert time.monotonic() - began < 40  # a waiter that nobody wakes looks up only once a second

    with client.lock("green"):
        with green.Timeout(0.05, False), client.lock("green"):
            raise SystemExit("held twice")
        if (child := os.fork()) == 0:
            renew_hub()
            os._exit(client.add("green") != before + 101)
        assert os.waitpid(child, 0)[1] == 0
    with client.watch("green") as changes:
        reader = green.spawn(next, changes)
        green.sleep(0)
        client.add("green")
        assert finish(reader).what == "put"

    client.lock("green", ttl=3, wait=10, on_lost=lambda error: told.append(client.add("green"))).acquire()
    client.force_release("green")
    while not told:
        green.sleep(0.01)
    print("done")
"""
GEVENT = "import gevent as green; finish = lambda each: each.get(); renew_hub = green.reinit"
EVENTLET = """
    import warnings; warnings.simplefilter("ignore")
    import eventlet as green; finish = lambda each: each.wait(); renew_hub = green.hubs.use_hub
"""


class GreenThreads(unittest.TestCase):
    def run_in_each_order(self, library, patch):
        use = "import conclave; conclave.Client().get('a')"
        own = finished(library, patch).stderr  # even alone, eventlet warns about a lock that it cannot replace
        for start in ([patch, "import conclave"], ["import conclave", patch], [use, patch]):
            with self.subTest(start):
                self.assertEqual(run_program(library, *start, GREEN_PROGRAM, warnings=own), "done\n")

    def test_gevent(self):
        self.run_in_each_order(GEVENT, "from gevent import monkey; monkey.patch_all(ssl=False)")

    def test_eventlet(self):
        self.run_in_each_order(EVENTLET, "green.monkey_patch()")
