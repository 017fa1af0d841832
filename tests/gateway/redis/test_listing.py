"""Commands that look at many keys work in slices."""
from base import RedisTest
from harness.waiting import eventually


class Listing(RedisTest):
    settings = "flush = on\n[mirror]\nhistory = 1MiB"

    def fill(self, count, form="key{:06}"):
        keys = [form.format(number) for number in range(count)]
        parts = [keys[at : at + 1000] for at in range(0, count, 1000)]
        self.client.pipeline(*[["MSET", *[word for key in part for word in (key, 1)]] for part in parts])
        return keys

    def test_slices_give_each_key_once(self):
        keys = self.fill(20000)
        self.assertEqual(self.client("DBSIZE"), 20000)
        with self.gateway.counting("redis_slices") as slices:
            replies = self.client.pipeline(["SET", "a", 1], ["KEYS", "*"], ["DEL", "a"], ["KEYS", "*"])
        self.assertEqual(replies, ["OK", ["a", *keys], 1, keys])
        self.assertGreaterEqual(slices[0], 4)

        found, cursor = [], None
        while cursor != "0":
            cursor, page = self.client("SCAN", cursor or 0, "COUNT", 10**9)
            self.assertLessEqual(len(page), 8192)
            found += page
        self.assertEqual(found, keys)

        for _ in range(10):
            leaving = self.gateway.connect()
            leaving.send(["KEYS", "*"])
            leaving.close()
        eventually(lambda: self.gateway.metric("response_bytes") == 0)
        with self.gateway.counting("commits") as commits:
            self.assertEqual(self.client.pipeline(["FLUSHDB"], ["DBSIZE"]), ["OK", 0])
        self.assertEqual(commits, [1])

    def test_slices_show_the_keys_of_one_moment(self):
        writer, first, last = self.gateway.connect(), "a" + "b" * 200, "z" + "b" * 200
        self.fill(100, "m{:06}" + "a" * 3000)
        writer("SET", last, 1)
        before = self.gateway.metric("redis_slices_total")
        self.client.send(["KEYS", f"*{'?' * 127}b*"])  # so costly that each key takes a slice
        eventually(lambda: self.gateway.metric("redis_slices_total") > before)
        writer("RENAME", last, first)
        writer.pipeline(*[("SET", "large", "x" * 600000)] * 3)  # more than the history
        self.assertEqual(self.client.read(), [last])
        self.assertGreaterEqual(self.gateway.metric("redis_slices_total") - before, 100)

    def test_a_flush_of_more_keys_than_a_commit_can_delete(self):
        self.fill(66000)
        self.client.pipeline(["SELECT", 1], ["SET", "key", 1], ["SELECT", 0], ["SET", "~tail", 1])
        self.assertEqual(self.client.pipeline(["FLUSHDB"], ["DBSIZE"], ["SELECT", 1], ["DBSIZE"]), ["OK", 0, "OK", 1])

    def test_a_client_that_does_not_read_keeps_no_history(self):
        gateway = self.another_gateway("[mirror]\nhistory = 1MiB\n[limits]\nbuffers = 64MiB")
        stuck, writer = gateway.connect(), gateway.connect()
        self.addCleanup(stuck.close)
        self.fill(120, "{:06}" + "k" * 60000)
        writer("SET", "large", "x" * 1400000)
        stuck.send(*[("GET", "large")] * 5, ["KEYS", "*"])  # together more than it may leave unread
        eventually(lambda: gateway.metric("redis_slices_total") > 0)
        for _ in range(8):
            writer("SET", "large", "z" * 600000)
        eventually(lambda: gateway.metric("history_bytes") < 3 * 2**20)
