"""Large values, commits, ranges, TTLs, and names with any bytes. The cluster has two groups."""
import asyncio
import gc
import random
import unittest

import conclave
from conclave import _native, txn
from conclave._transactions import result_of
import support  # noqa: F401  (it starts the cluster)
from harness.waiting import eventually

LONGEST = random.Random(1).randbytes(1536 * 1024)
LARGE = LONGEST[:70000]


class Commits(unittest.TestCase):
    def setUp(self):
        self.client = conclave.Client()
        self.addCleanup(self.client.close)

    def test_large_values_are_read_listed_and_watched(self):
        c = self.client
        with c.watch("{big}/", prefix=True) as events:
            self.assertEqual(c.put("{big}/a", LONGEST).version, 1)
            self.assertEqual(c.get("{big}/a").value, LONGEST)
            self.assertEqual(c.put("{big}/a", LARGE, if_version=1).version, 2)
            self.assertEqual([next(events).value for _ in range(2)], [LONGEST, LARGE])
        c.put("{big}/b", "small")
        c.put("{big}/c", LARGE[:2000])
        values = [LARGE, b"small", LARGE[:2000]]
        self.assertEqual([key.value for key in c.keys("{big}/")], values)
        self.assertEqual([key.value for key in c.scan("{big}/", "{big}0")], values)
        with c.watch("{big}/", prefix=True, present=True) as events:
            self.assertEqual([next(events).value for _ in values], values)
        self.assertEqual(c.transaction([], [txn.get("{big}/a")]).results[0].value, LARGE)
        self.assertEqual(c.delete_prefix("{big}/"), 3)

    def test_a_refusal_names_only_its_cause(self):
        with self.assertRaisesRegex(conclave.InvalidArgument, r"refused\. Nothing was changed\. A list .* only once"):
            self.client.commit([], [txn.delete("{twice}")] * 2)
        with self.assertRaisesRegex(conclave.InvalidArgument, "235 bytes"):
            self.client.put_sequential("{p}".ljust(236), "")
        self.assertEqual(len(self.client.put_sequential("{p}".ljust(235), "")), 255)

    def test_conditions_mean_the_same_for_large_values(self):
        c = self.client
        self.assertRaises(conclave.NotFound, c.put, "{if}/k", LARGE, if_exists=True)
        hold = c.lock("{if}")
        token = hold.acquire()
        self.assertEqual(c.put("{if}/k", "x" * 1024, if_token=token).version, 1)
        self.assertEqual(c.put("{if}/k", LARGE, lease=token, if_exists=True).version, 2)
        with self.assertRaises(conclave.Conflict) as caught:
            c.put("{if}/k", LARGE, if_version=0)
        self.assertEqual(caught.exception.version, 2)
        c.put(b"{if}/\0", "", if_token=token)
        self.assertEqual([c.delete(b"{if}/\0", if_token=token) for _ in range(2)], [True, False])
        hold.release()
        self.assertRaises(conclave.LockLost, c.put, "{if}/k", LARGE, if_token=txn.holds("{if}", int(token)))

    def test_a_commit_is_long_and_atomic(self):
        c = self.client
        names = [f"{{long}}/{i:04}" for i in range(1023)]
        done = c.commit([txn.version(names[0]) == 0], [txn.put(name, name, tag=5) for name in names])
        self.assertEqual(done.changed, 1023)
        keys = c.scan("{long}/", "{long}0")
        self.assertEqual({(key.revision, key.tag, key.ttl) for key in keys}, {(done.revision, 5, None)})
        same = txn.unchanged("{long}/", "{long}0", count=keys.total, revision=keys.revision)
        self.assertEqual(c.commit([same], [txn.delete_range(names[1], names[23])]).changed, 22)
        self.assertRaisesRegex(conclave.Conflict, "long", c.commit, [same], [txn.delete_prefix("{long}/")])
        self.assertRaisesRegex(conclave.InvalidArgument, "once", c.commit, [], [txn.delete(names[0])] * 2)
        self.assertRaisesRegex(conclave.InvalidArgument, "several groups", c.delete_prefix, "long/")
        self.assertEqual(c.delete_range("{long}/", "{long}0"), 1001)

    def test_a_commit_that_changes_nothing_has_the_last_change(self):
        c = self.client
        last = c.put("{unchanged}/a", "1").revision
        self.assertEqual(c.commit([], [txn.delete("{unchanged}/missing")]), (last, 0))
        with c.lock("{unchanged}/lock") as token:
            self.assertEqual(c.commit([token]), (last, 0))

    def test_a_transaction_has_all_parts(self):
        c, name = self.client, b"{all}/\0"
        first = c.commit([], [txn.put(f"{{all}}/{i}", LARGE[:2000]) for i in range(3)])
        compare = [txn.value("{all}/0") == LARGE[:2000], txn.unchanged("{all}/", "{all}0", count=3, revision=2**63)]
        success = [txn.delete_prefix("{all}/"), txn.put(name, LARGE, ttl=3600, tag=3), txn.get(name)]
        failure = [txn.touch(name), txn.add("{all}/n", -2)]
        outcome = c.transaction(compare, success, failure)
        self.assertEqual((outcome.changed, outcome.failed, outcome.revision > first.revision), (4, None, True))
        self.assertEqual(
            [(r.sum, r.version, r.value) for r in outcome.results], [(3, 0, None), (0, 1, None), (0, 1, LARGE)]
        )
        self.assertEqual([(key.tag, key.ttl > 3000) for key in c.scan("{all}/", "{all}0")], [(3, True)])
        outcome = c.transaction([txn.version(name) == 1, *compare], success, failure)
        self.assertEqual((outcome.failed, outcome.results[1].sum, c.key_remaining(name)), (1, -2, None))
        self.assertRaisesRegex(conclave.InvalidArgument, "8192", c.transaction, [], [txn.get(name)] * 8193)
        self.assertEqual(len(c.transaction([], [txn.get("{all}/none")] * 8192).results), 8192)
        with self.assertRaisesRegex(conclave.InvalidArgument, "3 MiB"):
            c.transaction([], [txn.put(f"{{all}}/{n}", "x" * 900) for n in range(4000)])
        with self.assertRaisesRegex(conclave.NotFound, "none' at position 1 of `failure`"):
            c.transaction(compare, success, [txn.get(name), txn.touch("{all}/none")])

    def test_a_commit_raises_what_a_transaction_reports(self):
        c = self.client
        c.put("{raises}/a", "1")
        self.assertRaisesRegex(conclave.Conflict, "/a", c.commit, [txn.value("{raises}/a") > "1"])
        self.assertRaises(conclave.Conflict, c.commit, [], [txn.put("{raises}/a", "", if_exists=False)])
        self.assertRaises(conclave.NotFound, c.commit, [], [txn.put("{raises}/b", "", if_exists=True)])
        with c.lock("{raises}") as token:
            self.assertEqual(c.commit([token], [txn.delete("{raises}/a"), txn.delete("{raises}/b")]).changed, 1)
        self.assertRaises(conclave.LockLost, c.commit, [txn.version("{raises}/a") == 0, token])

    def test_a_lost_result_is_not_taken_for_an_empty_one(self):
        statuses = {_native.status_name(status): status for status in range(256)}
        for status in statuses[b"too_large"], statuses[b"unknown"]:
            item = b"", status, 0, 0, 0
            self.assertRaisesRegex(conclave.Error, "executed", lambda: result_of(txn.get("a"), item).value)
            self.assertRaisesRegex(conclave.UnknownOutcome, "executed", result_of, txn.add("a"), item)

    def test_keys_expire_and_leases_last(self):
        c = self.client
        c.put("expires", "kept", ttl=3600)
        self.assertAlmostEqual(c.key_remaining("expires"), 3600, delta=60)
        c.commit([], [txn.put("expires", "new", keep_lease=True)])
        self.assertAlmostEqual(c.scan("expires", limit=1)[0].ttl, 3600, delta=60)
        c.commit([], [txn.touch("expires")])
        self.assertEqual((c.key_remaining("expires"), c.get("expires").value), (None, b"new"))
        c.commit([], [txn.touch("expires", ttl=0.001)])
        eventually(lambda: c.get("expires") is None)
        self.assertGreater(c.lease_remaining(c.grant_lease("expires", ttl=400 * 86400)), 399 * 86400)

    def test_names_can_have_any_bytes(self):
        c = self.client
        names = [b"odd\0" + bytes([byte]) for byte in (0, 1, 2, 3, 255)]
        for name in names:
            c.put(name, "x" * 1000)
        self.assertEqual([key.raw_name for key in c.keys(b"odd\0")], names)
        with c.watch(names[0]) as events:
            self.assertTrue(c.delete(names[0]))
            self.assertEqual(next(events).raw_name, names[0])
        self.assertEqual((c.add(names[0], 2), c.raise_to(names[0], 5), c.count(names[0])), (2, 5, 5))
        self.assertEqual(c.get(c.put_sequential(b"{odd}\0", "x").encode()).value, b"x")

    def test_a_cancelled_task_does_not_change_its_value(self):
        async def write():
            async with conclave.aio.Client() as c:
                await c.put("cancelled", "")
                task = asyncio.create_task(c.put("cancelled", bytearray(LARGE * 4)))
                await asyncio.sleep(0.001)
                task.cancel()
                await asyncio.gather(task, return_exceptions=True)
                gc.collect()
                await c.put("behind", LARGE * 4)
                return (await c.get("cancelled")).value

        self.assertIn(asyncio.run(write()), (b"", LARGE * 4))
        self.client.delete("behind")
        self.client.delete("cancelled")
