"""More acquires than the library has places for."""
import asyncio
import contextlib
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import conclave
from conclave import _claims, _connection, _native, _waiting, _worker
import support  # noqa: F401 (it starts the cluster)

CROWD, TTL = 5000, 600


class MovingQueue(unittest.IsolatedAsyncioTestCase):
    async def listed(self, move):
        queue = list(range(1, 201))

        async def read(position):
            answer = _native.Answer([(b"", claim) for claim in queue[position:][:21]], total=len(queue))
            move(queue)
            return answer

        found = [claim for _, claim in await _claims._read_queue(read, await read(0))]
        self.assertEqual(len(found), len(set(found)))
        stayed = [claim for claim in queue if claim <= 200]
        self.assertEqual([claim for claim in found if claim in stayed], stayed)

    async def test_no_waiter_is_skipped_while_others_get_the_lock(self):
        await self.listed(lambda queue: queue.__delitem__(slice(3)))

    async def test_nor_while_candidates_with_a_priority_go_ahead(self):
        def move(queue):
            if len(queue) < 290:
                queue[:0] = range(len(queue) + 1, len(queue) + 31)

        await self.listed(move)


class BlockedThreads(unittest.TestCase):
    def timeout_of_a_blocked_call(self):
        answer, timeouts = _worker.Pending(), []

        def wait(timeout):
            timeouts.append(timeout)
            _worker.worker.post(lambda: answer.resolve(None))
            wait_really(timeout)

        async def work():
            await answer

        wake, wait_really = _waiting._thread_event()
        with mock.patch.object(_waiting, "_thread_event", lambda: (wake, wait)):
            _waiting.block(work)
        return timeouts[0]

    def test_a_crowd_wakes_no_more_often_than_a_few_and_signals_stay_quick(self):
        end = threading.Event()
        with ThreadPoolExecutor(1001) as pool, contextlib.ExitStack() as stack:
            stack.callback(end.set)
            self.assertEqual(pool.submit(self.timeout_of_a_blocked_call).result(), 1)
            for _ in range(1000):
                pool.submit(end.wait)
            self.assertGreaterEqual(pool.submit(self.timeout_of_a_blocked_call).result(), 5)
            self.assertEqual(self.timeout_of_a_blocked_call(), 1)


class Waiters(unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        self.name = "{%s}" % self._testMethodName
        self.other = self.enterContext(conclave.Client(timeout=60))
        self.client = self.enterContext(contextlib.closing(conclave.aio.Client(timeout=60)))

    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)  # it would record a stack for each task

    def lock(self, last="", **options):
        return self.client.lock(self.name + last, ttl=TTL, **options)

    async def start(self, *coroutines):
        tasks = [asyncio.ensure_future(each) for each in coroutines]
        await asyncio.sleep(0)
        await self.client.counters()  # the worker has started them
        return tasks

    async def fill_all_places(self):
        self.enterContext(mock.patch.object(_connection, "WAITS_MAX", 8))
        for number in range(8):
            self.other.lock(f"{self.name}stuck {number}", ttl=TTL).acquire()
        self.stuck = await self.start(*(self.lock(f"stuck {number}").acquire() for number in range(8)))
        for task in self.stuck:
            self.addCleanup(task.cancel)

    async def test_thousands_wait_for_one_name_in_their_order(self):
        async def use(number):
            async with self.lock(keep=1):  # under one lease, so that none overtakes another on its way
                order.append(number)

        order = []
        async with self.lock(keep=1):
            tasks = await self.start(*map(use, range(CROWD)))
            for wait in None, 0:
                async with self.lock("second", wait=wait):
                    pass
            for wait in 0, 0.05:
                with self.assertRaisesRegex(conclave.Busy, "is not free"):
                    await self.lock(wait=wait).__aenter__()
            for task in tasks[1::2]:
                task.cancel()
            await asyncio.wait(tasks[1::2])
        await asyncio.gather(*tasks[::2])
        self.assertEqual(order, list(range(0, CROWD, 2)))

    async def test_thousands_of_each_kind_are_served(self):
        async def use(hold):
            async with hold:
                pass

        kinds = [
            self.lock("readers", shared=True),
            self.lock("permits", permits=50),
            self.client.elect(self.name, ttl=TTL),
            self.client.lock([self.name + "a", self.name + "b"], ttl=TTL),
            self.client.lease(self.name, ttl=TTL),
        ]
        await asyncio.gather(*(use(kinds[number % 5]) for number in range(CROWD)))

    async def test_thousands_of_names_are_held_and_released_at_once(self):
        holds = [self.lock(str(number)) for number in range(CROWD)]
        await asyncio.gather(*(hold.acquire() for hold in holds))
        await asyncio.gather(*(hold.release() for hold in holds))
        self.assertEqual(self.other.locks(self.name), [])

    def test_threads_wait_too(self):
        def use(_):
            with client.lock(self.name, ttl=TTL) as token:
                return int(token)

        with mock.patch.object(_connection, "WAITS_MAX", 8), conclave.Client(timeout=60) as client:
            with ThreadPoolExecutor(600) as threads, client.lock(self.name, ttl=TTL):
                tokens = threads.map(use, range(600))
            self.assertEqual(len(set(tokens)), 600)

    async def test_names_without_a_place_are_tried_in_rotation(self):
        await self.fill_all_places()
        holds = [self.other.lock(f"{self.name}{number}", ttl=TTL) for number in range(40)]
        for hold in holds:
            hold.acquire()
        waiters = await self.start(*(self.lock(str(number)).acquire() for number in range(39)))
        self.assertIsNone(await self.lock("39").acquire(timeout=0.2))
        await self.lock("free").acquire()
        holds[38].release()
        await waiters.pop()
        self.client.close()
        ends = await asyncio.gather(*waiters, *self.stuck, return_exceptions=True)
        self.assertEqual({error.status for error in ends}, {"closed"})

    async def test_an_upgrade_needs_no_place(self):
        await self.fill_all_places()
        async with self.lock(shared=True) as first:
            async with self.lock(shared=True) as second:
                (upgrade,) = await self.start(self.client.upgrade(first))
                with self.assertRaises(conclave.Conflict):
                    await self.client.upgrade(second)
            self.assertGreater(await upgrade, first)
