"""What was granted can be renewed and released, also with thousands of keys."""
from base import RedisTest

RENEW = "local n = 0 for _, key in ipairs(KEYS) do n = n + redis.call('pexpire', key, 900000) end return n"
# A reader leaves a read lock, which then lasts as long as the longest of the others.
RELEASE = """redis.call('hdel', 'lock', ARGV[1]) redis.call('del', 'lock:' .. ARGV[1])
local longest = 0
for _, reader in ipairs(redis.call('hkeys', 'lock')) do
  longest = math.max(longest, redis.call('pttl', 'lock:' .. reader))
end
redis.call('pexpire', 'lock', longest)
return redis.call('hlen', 'lock')"""
CREATE = "for _, key in ipairs(KEYS) do redis.call('set', key, 1, 'px', 600000) end"


class Limits(RedisTest):
    settings = "flush = on\nscript_time = 5s"

    def create(self, keys):
        for at in range(0, len(keys), 2000):
            self.assertIsNone(self.client("EVAL", CREATE, len(keys[at : at + 2000]), *keys[at : at + 2000]))
        return keys

    def test_any_4096_keys_can_be_renewed_and_deleted(self):
        keys = self.create([f"{number}".ljust(230, "x") for number in range(4096)])  # too long to be joined
        self.assertEqual(self.client("EVAL", RENEW, len(keys), *keys), 4096)
        self.assert_error(self.client("DEL", *keys, "one more".ljust(230)), "8192")
        self.assertEqual(self.client("DEL", *keys), 4096)

    def test_a_read_lock_with_more_readers_than_steps(self):
        readers = [f"{number:036}" for number in range(9000)]
        keys = self.create([f"lock:{reader}" for reader in readers])
        self.client("HSET", "lock", *[word for reader in readers for word in (reader, 1)])
        self.assertEqual(self.client("EVAL", RELEASE, 0, readers[77]), 8999)
        self.assertEqual(self.client("EVAL", RENEW, 8000, *keys[:8000]), 7999)
        self.assertGreater(self.client("PTTL", keys[7999]), 600000)
        self.assert_error(self.client("EVAL", RENEW, 9000, *keys), "8192")
        self.assertLessEqual(self.client("PTTL", keys[8999]), 600000)

    def test_joined_deletions_spare_the_keys_in_between(self):
        keys = self.create([f"key{number:05}" for number in range(10000)])
        spared = keys[5::100]
        deleted = sorted(set(keys) - set(spared))
        replies = self.client.pipeline(
            ["MULTI"], ["DEL", *deleted, "key00007-missing"], ["SET", "key00008-new", 1], ["SET", keys[9], 2], ["EXEC"]
        )
        self.assertEqual(replies[-1], [len(deleted), "OK", "OK"])
        self.assertEqual(self.client("KEYS", "*"), sorted([*spared, "key00008-new", keys[9]]))

    def test_keys_between_joined_guards_are_not_deleted(self):
        keys = self.create([f"key{number:05}" for number in range(10000)])
        self.assertEqual(self.client("DEL", *keys[::2]), 5000)
        self.assertEqual(self.client("KEYS", "*"), keys[1::2])

    def test_joined_guards_notice_a_change_during_the_script(self):
        script = """local sum = 0
            for i = 0, 8999 do sum = sum + (redis.call('get', ('key%05d'):format(i)) or 0) end
            redis.call('set', 'sum', sum)"""
        other, joined = self.other.connect(), self.gateway.metric("redis_joined_total")
        for key in "key00000", "key04500", "key08999":
            other("DEL", "sum")
            self.client.send(["EVAL", script, 0])
            before = 0  # the changes that have come before the script's commit
            while before < 1000 and other.pipeline(["MULTI"], ["GET", "sum"], ["INCR", key], ["EXEC"])[-1][0] is None:
                before += 1
            self.assertIsNone(self.client.read())
            self.assertEqual(self.client("GET", "sum"), str(before))
            other("DEL", key)
        self.assertGreaterEqual(self.gateway.metric("redis_joined_total"), joined + 3)

    def test_commands_are_not_refused_for_their_sum(self):
        sizes = 200, 4000, 10
        groups = [[f"{group}:{number}".ljust(230, "x") for number in range(size)] for group, size in enumerate(sizes)]
        self.create(sum(groups, []))
        replies = self.client.pipeline(["INCR", "n"], *[("DEL", *keys) for keys in groups], ["INCR", "n"])
        self.assertEqual(replies, [1, *sizes, 2])

    def test_what_a_library_may_hide_is_counted_and_logged_once(self):
        gateway = self.another_gateway(self.settings)
        client, script = gateway.connect(), "redis.pcall(ARGV[1]) redis.pcall('other')"
        with gateway.counting("redis_oversized", "redis_scripts_lacking") as counts:
            for _ in range(3):
                self.assert_error(client("SET", "k" * 70000, 1), "64 KiB")
                self.assertIsNone(client("EVAL", script, 0, "XADD\nERROR: forged"))
            client.pipeline(*[("EVAL", script, 0, number) for number in range(100)])
        log = gateway.stop()
        self.assertEqual(counts, [3, 103])
        self.assertEqual(log.count("refused SET of the Redis user default: ERR a key can have"), 1)
        self.assertEqual(log.count('has called "XADD\\nERROR: forged"'), 1)
        self.assertLess(log.count("has called"), 50)
