"""Locks, keys and watches against a real cluster."""
import asyncio
import ctypes
import inspect
import multiprocessing
import os
import pickle
import signal
import subprocess
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import conclave
from conclave import _events
from harness.cluster import Cluster
from harness.faults import paused
from harness.programs import CONCLAVE, program
from harness.waiting import eventually
from support import cluster


def in_child(token):
    try:
        with conclave.lock("forked", wait=0):
            return "held twice"
    except conclave.Busy:
        with conclave.lock("of the child") as own:
            return type(token), own.held


class Locks(unittest.TestCase):
    def test_the_functions_of_the_package_are_like_the_methods(self):
        for function in (conclave.lock, conclave.elect, conclave.watch):
            method = getattr(conclave.Client(), function.__name__)
            self.assertEqual(inspect.signature(function), inspect.signature(method))
            self.assertIs(pickle.loads(pickle.dumps(function)), function)

    def test_a_lock_stays_held_while_python_holds_the_gil(self):
        with conclave.watch("noise") as events, conclave.lock("busy", ttl=3.1, note="at work") as token:
            writer = subprocess.Popen(
                ["sh", "-c", f"sleep 0.3; {program(CONCLAVE)} put noise 1"], stdout=subprocess.DEVNULL
            )
            ctypes.PyDLL(None).sleep(4)
            self.assertTrue(token.held)
            self.assertRegex(cluster.conclave("holders", "busy"), f"token={token} .* pid={os.getpid()} .* note=at work")
            self.assertEqual(next(events).value, b"1")
            self.assertEqual(writer.wait(), 0)
            self.assertIn(" ttl=3.1s ", cluster.conclave("lease", "list"))
            self.assertTrue(token.lease.id)  # otherwise the next lock would get the lease
        self.assertFalse(token.held)
        self.assertNotIn(" ttl=3.1s ", cluster.conclave("lease", "list"))

    def test_threads_exclude_each_other_even_with_one_object(self):
        lock, inside, tokens = conclave.lock("threads"), [], []

        def work(_):
            with lock as token:
                inside.append(token)
                time.sleep(0.001)
                self.assertEqual(inside, [token])
                tokens.append(inside.pop())

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(work, range(200)))
        self.assertEqual(tokens, sorted(set(tokens)))

    def test_waiting_ends(self):
        with conclave.lock("two", permits=2), conclave.lock("two", permits=2):
            for wait in (0, 0.1):
                with self.assertRaises(conclave.Busy), conclave.lock("two", permits=2, wait=wait):
                    pass
        with conclave.lock("read", shared=True), conclave.lock("read", shared=True, wait=0):
            pass

    def test_ctrl_c_gives_up_the_place_in_the_queue(self):
        def interrupt():
            try:
                queued.append(eventually(lambda: cluster.conclave("queue", "queue")))
            finally:
                os.kill(os.getpid(), signal.SIGINT)

        queued = []
        with conclave.lock("queue"):
            threading.Thread(target=interrupt).start()
            with self.assertRaises(KeyboardInterrupt), conclave.lock("queue"):
                pass
            self.assertTrue(queued)
            eventually(lambda: cluster.conclave("queue", "queue") == "")

    def test_a_loss_is_reported(self):
        told = []
        with self.assertRaises(conclave.LockLost) as raised:
            with conclave.lock("taken", ttl=3, on_lost=told.append) as token:
                cluster.conclave("force-release", "taken", "--yes")
                eventually(lambda: told)
                self.assertFalse(token.held)
                self.assertRaises(conclave.LockLost, token.check)
        self.assertEqual([error.status for error in told + [raised.exception]], ["forced", "forced"])

    def test_a_loss_just_before_the_end_is_reported(self):
        with self.assertRaises(conclave.LockLost), conclave.lock("late", ttl=600):
            cluster.conclave("force-release", "late", "--yes")

    def test_a_silent_cluster(self):
        with conclave.Client(timeout=2) as client:
            with self.assertRaises(conclave.LockLost), client.lock("silent", ttl=3) as token:
                with paused(cluster):
                    self.assertRaises(conclave.UnknownOutcome, client.put, "silent", "x")
                    self.assertRaises(conclave.Unavailable, client.get, "silent")
                    eventually(lambda: not token.held)
            with client.lock("silent"):
                pass

    def test_the_parent_keeps_its_lock_after_fork(self):
        with conclave.lock("forked", ttl=3) as token:
            with multiprocessing.get_context("fork").Pool(2) as pool:
                self.assertEqual(pool.map(in_child, [token] * 2), [(int, True)] * 2)
            hold = conclave.lock("left by the child")
            with hold as inner:
                if (child := os.fork()) == 0:
                    hold.__exit__(None)
                    os._exit(inner.held)
                self.assertEqual(os.waitpid(child, 0)[1], 0)
                self.assertEqual(cluster.run("check-token", "left by the child", str(inner)).returncode, 0)

    def test_a_server_forks_without_the_hooks_of_python(self):
        program = """if True:
            import conclave, ctypes, os, signal
            from concurrent.futures import ThreadPoolExecutor
            def serve(number):
                with conclave.lock("served", wait=30) as token:
                    return int(token)
            if ctypes.PyDLL(None).fork() == 0:
                signal.alarm(60)
                print(len(set(ThreadPoolExecutor(8).map(serve, range(16)))))
            else:
                os.wait()
        """
        done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
        self.assertEqual(done.stdout, "16\n", done.stderr)

    def test_elections(self):
        with conclave.Client() as client:
            self.assertIsNone(client.leader("vote"))
            with self.assertRaises(conclave.LockLost) as raised, client.elect("vote", "a", policy="preempt") as low:
                client.proclaim("vote", low, "b")
                self.assertEqual(client.leader("vote"), (b"b", low))
                with client.elect("vote", "c", policy="preempt", priority=1):
                    eventually(lambda: not low.held)
            self.assertEqual(raised.exception.status, "preempted")


class Keys(unittest.TestCase):
    def setUp(self):
        self.client = conclave.Client()
        self.addCleanup(self.client.close)

    def test_keys(self):
        c = self.client
        self.assertEqual(c.put("k", b"\0\xff", if_version=0).version, 1)
        self.assertRaises(conclave.Conflict, c.put, "k", "", if_version=0)
        self.assertRaises(conclave.Conflict, c.delete, "k", if_version=2)
        self.assertEqual(c.get("k")[:3], ("k", b"\0\xff", 1))
        self.assertEqual([c.delete("k"), c.delete("k"), c.get("k")], [True, False, None])
        self.assertEqual([c.add("n", -2), c.decide("d", "é"), c.decide("d", "x")], [-2, "é".encode(), "é".encode()])
        names = sorted(f"list/{i}" for i in range(200))
        for name in names:
            c.put(name, "x" * 300)
        self.assertEqual([key.name for key in c.keys("list/")], names)
        with c.lease("worker") as lease:
            c.put("worker", "", lease=lease)
            self.assertIsNotNone(c.get("worker"))
        self.assertIsNone(c.get("worker"))

    def test_bad_arguments(self):
        c = self.client
        for call in (
            lambda: c.put("a\0b", ""),
            lambda: c.put("", ""),
            lambda: c.put("a", "x" * (1536 * 1024 + 1)),
            lambda: c.add("a", 2**63),
            lambda: c.lock("a", ttl=-1).__enter__(),
            lambda: c.lock("a", wait=float("nan")).__enter__(),
            lambda: c.elect("a", policy="best").__enter__(),
            lambda: c.watch("a", prefix=True),
            lambda: conclave.Client("nowhere").get("a"),
        ):
            self.assertRaises(conclave.InvalidArgument, call)
        self.assertRaises(conclave.Unavailable, conclave.Client("127.0.0.1:1", timeout=0.1).get, "a")
        c.close()
        self.assertRaisesRegex(conclave.Error, "closed", c.get, "a")

    def test_a_slow_reader_misses_no_event(self):
        self.addCleanup(setattr, _events, "UNREAD_MAX", _events.UNREAD_MAX)
        _events.UNREAD_MAX = 7
        with self.client.watch("{slow}/", prefix=True) as events:
            for _ in range(100):
                self.client.add("{slow}/n")
            self.assertLessEqual(len(events._events._unread), 7)
            self.assertEqual([next(events).version for _ in range(100)], list(range(1, 101)))
            self.assertIsNone(events.next(0.05))
            threading.Timer(0.05, self.client.close).start()
            self.assertEqual(list(events), [])

    def test_a_watch_from_the_future(self):
        self.assertRaises(conclave.Compacted, next, self.client.watch("k", start=2**60))


class Asyncio(unittest.IsolatedAsyncioTestCase):
    async def test_more_requests_than_a_handle_takes(self):
        async with conclave.aio.Client() as client:
            sums = await asyncio.gather(*(client.add("many") for _ in range(4000)))
        self.assertEqual(sorted(sums), list(range(1, 4001)))

    async def test_cancelling_gives_up_the_lock_and_the_wait(self):
        async def hold():
            async with client.lock("tasks", ttl=60):
                await asyncio.sleep(60)

        async with conclave.aio.Client() as client:
            for pause in (0, 0.001, 0.2):
                tasks = [asyncio.create_task(hold()) for _ in range(20)]
                await asyncio.sleep(pause)
                for task in tasks:
                    task.cancel()
                await asyncio.gather(*tasks, return_exceptions=True)
                async with client.lock("tasks", wait=30):
                    pass
            eventually(lambda: cluster.conclave("locks", "tasks") == "")


class Secure(unittest.TestCase):
    def test_credentials(self):
        with Cluster(secure=True) as secure:
            secure.conclave("credentials", "new", "app", "--out", "app.pem", cwd=secure.folder)
            with conclave.Client(secure.endpoints, timeout=30, credentials=str(secure.credentials)) as client:
                client.put("a", "1")
            with self.assertRaisesRegex(conclave.Denied, "identity"):
                with conclave.Client(secure.endpoints, credentials=f"{secure.folder}/app.pem") as client:
                    client.get("a")
            with self.assertRaisesRegex(conclave.Denied, "CONCLAVE_CREDENTIALS"):
                with conclave.Client(secure.endpoints) as client:
                    client.get("a")
