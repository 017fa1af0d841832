"""Large collections: their work is counted, and their contents are compared with Python's."""
import random

from base import RedisTest


# A contender for a fair lock removes the dead waiters one by one, and moves the deadlines of the others.
TAKE = """while redis.call('zscore', 'deadlines', redis.call('lindex', 'queue', 0)) + 0 < ARGV[1] + 0 do
  redis.call('zrem', 'deadlines', redis.call('lpop', 'queue'))
end
for _, name in ipairs(redis.call('zrange', 'deadlines', 0, -1)) do redis.call('zincrby', 'deadlines', -5, name) end
return redis.call('llen', 'queue')"""


class Collections(RedisTest):
    settings = "flush = on\nscript_time = 5s"

    def test_a_script_decodes_and_encodes_each_collection_once(self):
        waiters = [f"{number:040}" for number in range(10000)]
        self.client("RPUSH", "queue", *waiters)
        self.client("ZADD", "deadlines", *[word for pair in enumerate(waiters) for word in pair])
        with self.gateway.counting("redis_decodings", "redis_encodings") as work:
            self.assertEqual(self.client("EVAL", TAKE, 0, 6000), 4000)
        self.assertLessEqual(work[0], 2 * 3)  # a trial, and a conflict if the mirror was behind
        self.assertLessEqual(work[1], 2 * 2)
        self.assertEqual(self.other.connect()("ZRANGE", "deadlines", 0, 0, "WITHSCORES"), [waiters[6000], "5995"])

    def test_a_pipeline_shares_the_work_for_a_large_collection(self):
        self.client("RPUSH", "list", *["x" * 1000] * 1200)
        with self.gateway.counting("redis_decodings", "redis_encodings") as work:
            self.assertEqual(self.client.pipeline(*[("RPUSH", "list", 1)] * 500), list(range(1201, 1701)))
        # Each batch takes at least two commands, however often the gateway is interrupted.
        self.assertLess(max(work), 300)

    def test_a_script_that_overwrites_a_field_frees_the_old_values(self):
        script = "for i = 1, 300 do redis.call('hset', 'hash', 'big', ARGV[1], 'n', i) end"
        with self.gateway.counting("redis_encodings") as work:
            self.client("EVAL", script, 0, "x" * 20000)
        self.assertGreater(work[0], 50)
        self.assertEqual(self.client("HGETALL", "hash"), ["big", "x" * 20000, "n", "300"])

    def test_a_refused_command_leaves_what_the_earlier_ones_have_changed(self):
        changes = "redis.call('hdel', 'hash', 3) redis.call('hset', 'hash', 5, 'new', 'more', 1) "
        endings = "", "redis.call('del', 'hash') ", "redis.call('rename', 'hash', 'other') "
        for ending in endings * 3:
            self.client("DEL", "hash")
            fields = [str(number) for number in range(40)]
            refused = "EVAL", changes + ending + "redis.call('get', ('k'):rep(70000))", 0
            commands = [*[("HSET", "hash", field, field) for field in fields], refused, ("HGETALL", "hash")]
            *_, refusal, content = self.client.pipeline(*commands)
            self.assert_error(refusal, "64 KiB")
            self.assertEqual(content, [word for field in fields for word in (field, field)])

    def test_random_changes_at_all_positions(self):
        choice, queue, scores, commands, expected = random.Random(1), [], {}, [], []

        def add(reply, *command):
            commands.append(command)
            expected.append(reply)

        for step in range(6000):
            name, grows = str(choice.randrange(3000)), choice.random() < (0.9 if step < 3000 else 0.1)
            if grows or not queue:
                at, score = choice.randrange(len(queue) + 1), choice.randrange(500)
                words = ("LINSERT", "list", "BEFORE", queue[at]) if at < len(queue) else ("RPUSH", "list")
                queue.insert(at, str(step))
                add(len(queue), *words, step)
                add(int(name not in scores), "ZADD", "zset", score, name)
                scores[name] = score
            else:
                add(1, "LREM", "list", choice.choice([-1, 1]), queue.pop(choice.randrange(len(queue))))
                add(int(scores.pop(name, None) is not None), "ZREM", "zset", name)
        add(queue, "LRANGE", "list", 0, -1)
        add(sorted(scores, key=lambda name: (scores[name], name)), "ZRANGE", "zset", 0, -1)
        self.assertEqual(self.client.pipeline(["MULTI"], *commands, ["EXEC"])[-1], expected)
        self.assertEqual(self.other.connect().pipeline(*commands[-2:]), expected[-2:])

    def test_a_whole_part_in_the_middle_can_go(self):
        self.client("ZADD", "zset", *[word for number in range(2000) for word in (number, number)])
        replies = self.client.pipeline(
            ["MULTI"], ["ZREMRANGEBYRANK", "zset", 1, 1998], ["ZRANGE", "zset", 0, -1], ["EXEC"]
        )
        self.assertEqual(replies[-1], [1998, ["0", "1999"]])

    def test_samples_reach_all_members(self):
        self.client("SADD", "set", *"abcde")
        for count in 1, 2, -2:
            samples = self.client.pipeline(*[("SRANDMEMBER", "set", count)] * 300)
            self.assertEqual({member for sample in samples for member in sample}, set("abcde"))
            self.assertEqual(any(len(set(sample)) < len(sample) for sample in samples), count < 0)
        self.client("HSET", "hash", "field", "x" * 2**20)
        self.assert_error(self.client("HRANDFIELD", "hash", -(2**40), "WITHVALUES"), "64 MiB")

    def test_the_stored_form(self):
        self.client.pipeline(
            ["ZADD", "zset", 2.5, "b", -3, "c", 2.5, "a", 1e17, "d"],
            ["HSET", "hash", "b", 1, "a", "", "b", "ten bytes!"],
            ["RPUSH", "list", "a", "a"],
            ["SADD", "set", "b", "a"],
        )
        self.assertEqual(self.native("get", "zset"), "zset 1:c 2:-3 1:a 3:2.5 1:b 3:2.5 1:d 5:1e+17")
        self.assertEqual(self.native("get", "hash"), "hash 1:b 10:ten bytes! 1:a 0:")
        self.assertEqual([self.native("get", "list"), self.native("get", "set")], ["list 1:a 1:a", "set 1:b 1:a"])
