"""The sandbox of scripts, and their limits."""
import re
import select
import time

from base import RedisTest
from harness.faults import paused


WRITE = "redis.call('set', 'key', 1) "


def commands_in(info):
    return int(re.search(r"total_commands_processed:(\d+)", info)[1])


class Limits(RedisTest):
    settings = "flush = on\nscript_time = 30ms"

    def test_endless_scripts_are_stopped_and_change_nothing(self):
        for script in (
            "while true do end",
            "while true do pcall(function() while true do end end) end",
            "while true do redis.pcall('incr', 'key') end",
            "coroutine.wrap(function() while true do end end)()",
            "xpcall(error, function() while true do end end)",
            "string.find(string.rep('a', 200), string.rep('a*', 50) .. 'b')",
            "table.insert({}, -2^30, 1)",
            "local t = {} for i = 1, 100 do t = {t, t} end return t",
        ):
            self.assert_error(self.client("EVAL", WRITE + script, 0), "^BUSY .*script_time")
            self.assertEqual(self.client("EVAL", "return redis.call('exists', 'key')", 0), 0)

    def test_a_stopped_script_undoes_its_transaction(self):
        changes = ["SET", "key", 1], ["CLIENT", "SETNAME", "new"]
        replies = self.client.pipeline(["MULTI"], *changes, ["EVAL", "while 1 do end", 0], ["EXEC"])
        self.assertIsNone(self.client("CLIENT", "GETNAME"))
        self.assert_error(replies[-1], "^BUSY")
        self.assertEqual(self.client("EXISTS", "key"), 0)

    def test_a_long_transaction_is_stopped_too(self):
        self.client("RPUSH", "list", *range(20000))
        replies = self.client.pipeline(["MULTI"], ["SET", "key", 1], *[["LREM", "list", 0, "x"]] * 3000, ["EXEC"])
        self.assert_error(replies[-1], "^BUSY")
        self.assertEqual(self.client("EXISTS", "key"), 0)

    def test_a_long_compilation_waits_among_the_slow_scripts(self):
        slow = self.gateway.metric("redis_scripts_slow_total")
        refusal, pong = self.client.pipeline(["SCRIPT", "LOAD", "return " + "a or " * 1000000 + "a"], ["PING"])
        self.assert_error(refusal, "^BUSY")
        self.assertEqual([pong, self.gateway.metric("redis_scripts_slow_total")], ["PONG", slow + 1])

    def test_a_script_is_stopped_within_a_command(self):
        self.client.pipeline(*[("SET", f"{number}{'a' * 60000}", 1) for number in range(100)])
        before = self.gateway.cpu_seconds()
        self.assert_error(self.client("EVAL", "return redis.call('keys', ARGV[1])", 0, f"*{'?' * 127}b*"), "^BUSY")
        for pattern in "*" + "a" * 1000 + "b", "*" + "a" * 1000 + "b*", "*" + "?" * 1000 + "b":
            self.assertEqual(self.client("KEYS", pattern), [])
        self.assertLess(self.gateway.cpu_seconds() - before, 1)
        self.assert_error(self.client("KEYS", f"*{'?' * 129}*"), "128 between two stars")

    def test_a_call_has_the_limit_of_a_request(self):
        client = self.another_gateway("script_time = 5s").connect()
        script = "local t = {} for i = 1, 100 do t[i] = ARGV[1] end return redis.call('rpush', 'key', unpack(t))"
        self.assert_error(client("EVAL", script, 0, "x" * 100000), "request has more than 8 MiB")

    def test_memory(self):
        client = self.another_gateway("script_time = 5s\nscript_memory = 16MiB").connect()
        for script in (
            "local s = 'x' while true do s = s .. s end",
            "while true do pcall(string.rep, ('x'):rep(999), 2^20) end",
        ):
            self.assert_error(client("EVAL", WRITE + script, 0), "^OOM .*script_memory")
            self.assertEqual(client("EVAL", "return redis.call('exists', 'key')", 0), 0)

    def test_an_endless_script_gets_its_time_only_once(self):
        stopped = self.gateway.metric("redis_scripts_stopped_total")
        self.assert_error(self.client("EVAL", "while true do end", 0), "^BUSY")
        self.assertEqual(self.gateway.metric("redis_scripts_stopped_total"), stopped + 1)

    def test_a_slow_script_with_conflicts_lets_other_slow_ones_run(self):
        gateway = self.another_gateway("script_time = 5s")
        unlucky, lucky = gateway.connect(), gateway.connect()
        unlucky.send(["EVAL", "for i = 1, 5e6 do end return redis.call('incr', 'busy')", 0])
        lucky.send(["EVAL", "for i = 1, 5e6 do end return 1", 0])
        while not select.select([lucky.socket], [], [], 0)[0]:
            self.client("INCR", "busy")
        self.assertEqual(lucky.read(), 1)
        self.assertIsInstance(unlucky.read(), int)

    def test_a_slow_script_runs_once(self):
        gateway = self.another_gateway("script_time = 5s")
        self.assertEqual(gateway.connect()("EVAL", "for i = 1, 5e6 do end return redis.call('incr', 'n')", 0), 1)
        self.assertEqual(gateway.metric("redis_scripts_slow_total"), 1)

    # Were they served first, each command would wait for all the scripts.
    def test_others_get_half_of_the_time(self):
        hogs = [self.gateway.connect() for _ in range(10)]
        for hog in hogs:
            hog("PING")
        others = commands_in(self.client("INFO")) + 2  # with that INFO, and the INCR
        with paused(self.gateway):  # so the speed of this process does not matter
            for hog in hogs:
                hog.send(["EVAL", "while true do end", 0])
            self.client.send(["INCR", "n"], ["INFO"])
            began = time.monotonic()
        self.assertEqual(self.client.read(), 1)
        self.assertLess(commands_in(self.client.read()) - others, len(hogs))
        for hog in hogs:
            self.assert_error(hog.read(), "^BUSY")
        self.assertGreater(time.monotonic() - began, (2 * len(hogs) - 1) * 0.025)


class Sandbox(RedisTest):
    settings = "flush = on\nscript_time = 5s"

    def test_nothing_leads_outside(self):
        names = "io os package require module dofile loadfile load loadstring debug getfenv setfenv newproxy print"
        for name in names.split():
            self.assert_error(self.client("EVAL", f"return {name}", 0), f"nonexistent global variable '{name}'")
            self.assert_error(self.client("EVAL", f"return _G.{name}", 0), "nonexistent global variable")
        bytecode = self.client("EVAL", "return string.dump(function() return 1 end)", 0)
        self.assert_error(self.client("EVAL", bytecode, 0), "bytecode")

    def test_a_script_leaves_nothing_for_the_next(self):
        for script in (
            "leak = 1",
            "_G.leak = 1",
            "KEYS = nil",
            "cjson.encode = nil",
            "redis.call = nil",
            "string.rep = nil",
            "rawset(_G, 'leak', 1)",
            "rawset(redis, 'call', 1)",
            "table.insert(math, 1)",
            "setmetatable(_G, {})",
            "getmetatable('').__index = {}",
            "getmetatable(redis).__index.call = nil",
        ):
            self.assert_error(self.client("EVAL", script, 0), "^ERR")
        self.client("EVAL", "KEYS[1] = 'left' ARGV[1] = 'left' redis.setresp(3) redis.call('select', 3)", 0)
        self.assertEqual(
            self.client("EVAL", "return {#KEYS, #ARGV, type(redis.call('get', 'k'))}", 0), [0, 0, "boolean"]
        )
        self.client("SET", "key", 1)
        self.assertEqual(self.native("get", "key"), "1")

    def test_what_would_crash_lua_is_an_error(self):
        for script, error in (
            ("return string.find(string.rep('a', 3e5), string.rep('a?', 3e5))", "too complex"),
            ("return ('a'):rep(3e5):gsub(('a-'):rep(3e5), '')", "too complex"),
            ("return unpack({}, -2^31, 2^31 - 1)", "too many results"),
            ("local function f() return 1 + f() end return f()", "stack overflow"),
            ("local function f() string.gsub('a', 'a', f) end f()", "C stack overflow"),
            ("local function f() coroutine.wrap(f)() end f()", "C stack overflow"),
            ("return " + "(" * 10000, "syntax levels"),
            ("error()", "^ERR"),
            ("error({})", "^ERR"),
            ("error(setmetatable({}, {__index = error}))", "^ERR"),
        ):
            self.assert_error(self.client("EVAL", script, 0), error)
        self.client.send(["EVAL", "local t = {} t[1] = t return t", 0])
        while (line := self.client.file.readline()) == b"*1\r\n":
            pass
        self.assertEqual(line, b"-ERR reached lua stack limit\r\n")

    # With Lua's own hash, this takes 800 million comparisons.
    def test_long_strings_that_differ_in_few_bytes(self):
        def cost(names):
            before = self.gateway.cpu_seconds()
            self.assertEqual(self.client("EVAL", "return #ARGV", 0, *names), len(names))
            return self.gateway.cpu_seconds() - before

        numbers = [f"{number:05}" for number in range(40000)]
        usual = cost([(number * 33)[:162] for number in numbers])
        self.assertLess(cost([number.ljust(162, "x") for number in numbers]), 10 * usual + 0.5)

    def test_long_strings_that_the_collector_is_about_to_free(self):
        script = """local kept, tail = {}, ('x'):rep(40)
            for i = 1, 100000 do
              local name = i % 101 .. tail
              if kept[i % 97] and kept[i % 97] ~= (i - 97) % 101 .. tail then return i end
              kept[i % 97] = name
              local garbage = -i .. tail
            end"""
        self.assertIsNone(self.client("EVAL", script, 0))

    def test_text_cannot_become_a_second_reply(self):
        for script in "return {ok = ARGV[1]}", "return {err = ARGV[1]}", "error(ARGV[1])", "return _G[ARGV[1]]":
            self.assertIn("a  :1", self.client("EVAL", script, 0, "a\r\n:1"))
        self.assertEqual(self.client("PING"), "PONG")


class Advisories(RedisTest):
    """The published faults of Lua 5.1, and of the libraries that Redis adds to it."""

    settings = "flush = on\nscript_time = 5s"

    def run_script(self, script, *args):
        return self.client("EVAL", script, 0, *args)

    def test_cve_2014_5461_many_parameters_before_varargs(self):
        names = ", ".join(f"p{number}" for number in range(190))
        script = f"""local function f({names}, ...) return p189 == nil end
            for _ = 1, 200 do assert(coroutine.wrap(function() return (f()) end)()) end return 1"""
        self.assertEqual(self.run_script(script), 1)

    def test_cve_2025_49844_the_collector_runs_during_the_parser(self):
        for length in range(1, 40):  # each time with another state of the collector
            garbage = self.run_script(f"for i = 1, {length * 300} do local s = i .. '' end return 1")
            functions = "".join(f"f = function() return '{length}-{number}' end " for number in range(200))
            self.assertEqual(garbage, 1)
            self.assert_error(self.run_script(f"local f {functions}\n!"), r"\): user_script:2: unexpected symbol")

    def test_cve_2025_46817_unpack_with_extreme_indexes(self):
        for first, last in ("0", "2^31 - 1"), ("-2^31", "2^31 - 1"), ("-2^31", "0"), ("-2", "2^31 - 2"):
            self.assert_error(self.run_script(f"return unpack({{1}}, {first}, {last})"), "too many results")
        self.assertEqual(self.run_script("return select('#', unpack({}, 2^31 - 1, 2^31 - 1))"), 1)

    def test_cve_2025_46818_metatables_that_all_scripts_share(self):
        for value in "nil", "true", "1", "''", "type", "coroutine.create(function() end)", "cjson.null", "redis", "_G":
            self.assert_error(self.run_script(f"getmetatable({value}).__index = {{}}"), "attempt to index")
            self.assert_error(self.run_script(f"setmetatable({value}, {{}})"), "table expected")
        for name in "getfenv", "setfenv", "newproxy":
            self.assert_error(self.run_script(f"return {name}"), "nonexistent global")

    def test_cve_2025_46819_long_brackets(self):
        level = "=" * 1000000
        self.assertEqual(self.run_script(f"return [{level}[text]{level}]"), "text")
        self.assert_error(self.run_script(f"return [{level}[text]{level[1:]}]"), "unfinished long string")

    def test_bytecode(self):
        for beginning in "", "#!lua\n":
            bytecode = self.run_script("return string.dump(function() return 1 end)")
            self.assert_error(self.run_script(beginning + bytecode), "Error compiling")

    def test_cve_2024_31449_digits_of_tohex(self):
        self.assertEqual(self.run_script("return bit.tohex(65535, -2147483648)"), "0000FFFF")

    def test_cve_2018_11219_and_2020_14147_sizes_of_struct(self):
        for script, error in (
            ("struct.unpack('bc0', '\\255')", "too short"),
            ("struct.unpack('f', 'abcd', -1)", "too short"),
            ("struct.unpack('b', 'abcd', 0)", "offset must be"),
            ("struct.unpack(('b'):rep(9000), ('x'):rep(9000))", "too many results"),
            ("struct.pack('>I2147483648', 10)", "overflow"),
            ("struct.pack('I33', 10)", "larger than limit"),
        ):
            self.assert_error(self.run_script(script), error)

    def test_cve_2018_11218_and_2022_24834_sizes_of_cmsgpack_and_cjson(self):
        self.assertEqual(self.run_script("return #cmsgpack.pack(('x'):rep(7000):byte(1, -1))"), 7000)
        for script, error in (
            ("cmsgpack.unpack(('\\1'):rep(9000))", "too many return values"),
            ("cmsgpack.unpack(('\\145'):rep(100000))", "Too many nested"),
            ("cmsgpack.unpack('\\219\\255\\255\\255\\255')", "Missing bytes"),
            ("cjson.decode(('['):rep(100000))", "too many nested"),
        ):
            self.assert_error(self.run_script(script), error)
        client = self.another_gateway("script_time = 5s\nscript_memory = 16MiB").connect()
        for encode in "cjson.encode", "cmsgpack.pack":
            script = f"local t = ('x'):rep(9999) for _ = 1, 15 do t = {{t, t}} end pcall({encode}, t)"
            self.assert_error(client("EVAL", script, 0), "^OOM")
