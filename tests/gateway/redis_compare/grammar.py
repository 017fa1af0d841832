"""Random commands, made from templates.

In a template, a word in lower case is a method of Words, and any other word stands for itself.
(a|b) is one of the alternatives, [a|b] is one or none, and {a|b} is one to three.

The replies must not depend on timing. So a TTL has either passed or lasts for hours, and a blocking command either
waits for a few milliseconds or until it is served.
"""
import re
import time

STRINGS = """
GET string; MGET {string}; STRLEN string; GETRANGE string index index; APPEND string value
SET string value; SET string value [NX|XX] [GET] [expiry|KEEPTTL]; SET string value {NX|XX|GET|KEEPTTL|expiry}
SETNX string value; SETEX string seconds value; PSETEX string ms value; MSET {string value}; MSETNX {string value}
GETSET string value; GETDEL string; GETEX string [expiry|PERSIST]; GETEX string {expiry|PERSIST|NX|KEEPTTL}
SET string (integer|float); INCR string; DECR string; INCRBY string integer; DECRBY string integer
INCRBYFLOAT string float
"""
KEYS = """
EXISTS {key}; TOUCH {key}; TYPE key; DEL {key}; UNLINK {key}; RENAME key key; RENAMENX key key; KEYS pattern; DBSIZE
SCAN cursor [MATCH pattern] [TYPE type] COUNT 1000; SCAN cursor {MATCH pattern|COUNT integer|TYPE type}
"""
TTLS = """
EXPIRE key seconds [NX|XX|GT|LT]; PEXPIRE key ms [NX|XX|GT|LT]; EXPIRE key seconds {NX|XX|GT|LT}
EXPIREAT key at_seconds [NX|XX|GT|LT]; PEXPIREAT key at_ms [NX|XX|GT|LT]; PERSIST key
TTL key; PTTL key; EXPIRETIME key; PEXPIRETIME key
"""
HASHES = """
HSET hash {member value}; HSET hash member (integer|float); HMSET hash {member value}; HSETNX hash member value
HGET hash member; HMGET hash {member}; HGETALL hash; HDEL hash {member}; HEXISTS hash member; HLEN hash
HSTRLEN hash member; HKEYS hash; HVALS hash; HINCRBY hash member integer; HINCRBYFLOAT hash member float
HSCAN hash cursor [scan_options]; HRANDFIELD hash [sample [WITHVALUES]]
"""
LISTS = """
LPUSH list {member}; RPUSH list {member}; RPUSH list {value}; LPUSHX list {member}; RPUSHX list {member}
LPOP list [count]; RPOP list [count]; LMOVE list list side side; RPOPLPUSH list list; LLEN list; LINDEX list index
LRANGE list index index; LRANGE list 0 -1; LSET list index value; LINSERT list (BEFORE|AFTER) member member
LREM list index member; LTRIM list index index; LPOS list member [{RANK index|COUNT count|MAXLEN count}]
"""
BLOCKING = """
BLPOP {list} timeout; BRPOP {list} timeout; BLMOVE list list side side timeout; BRPOPLPUSH list list timeout
"""
SETS = """
SADD set {member}; SADD set {integer}; SREM set {member}; SPOP set [count]; SCARD set; SMEMBERS set
SISMEMBER set member; SMISMEMBER set {member}; SSCAN set cursor [scan_options]
SMOVE set set member; (SUNION|SINTER|SDIFF) {set}; (SUNIONSTORE|SINTERSTORE|SDIFFSTORE) set {set}
SINTERCARD (1 set|2 set set|integer {set}) [LIMIT count]; SRANDMEMBER set [sample]
"""
SORTED_SETS = """
ZADD zset {float member}; ZADD zset [NX|XX] [GT|LT] [CH] {float member}; ZADD zset {NX|XX|GT|LT|CH|INCR} float member
ZADD zset {small member}; ZINCRBY zset float member; ZREM zset {member}; ZCARD zset; ZCOUNT zset bound bound
ZSCORE zset member; ZMSCORE zset {member}; ZRANK zset member; ZREVRANK zset member
ZRANGE zset index index [REV] [WITHSCORES]; ZRANGE zset bound bound BYSCORE [REV] [LIMIT index index] [WITHSCORES]
ZRANGE zset index index {BYSCORE|BYLEX|REV|WITHSCORES|LIMIT index index}; ZRANGE zset 0 -1 WITHSCORES
ZREVRANGE zset index index [WITHSCORES|WITHSCORES|REV|BYSCORE|LIMIT index index]
ZRANGEBYSCORE zset bound bound [WITHSCORES] [LIMIT index index]; ZRANGEBYSCORE zset bound bound {REV|BYSCORE|WITHSCORES}
ZREVRANGEBYSCORE zset bound bound [LIMIT index index] [WITHSCORES]; ZREMRANGEBYRANK zset index index
ZREMRANGEBYSCORE zset bound bound; ZPOPMIN zset [count]; ZPOPMAX zset [count]; ZSCAN zset cursor [scan_options]
(ZUNION|ZINTER|ZDIFF) sources [WITHSCORES]; (ZUNIONSTORE|ZINTERSTORE|ZDIFFSTORE) zset sources
ZINTERCARD sources [LIMIT count]; ZRANDMEMBER zset [sample [WITHSCORES]]
(ZUNIONSTORE zset|ZINTERSTORE zset|ZUNION|ZINTER) 2 zset (zset|set) [WEIGHTS float float] [AGGREGATE (SUM|MIN|MAX)]
"""
FLUSHES = "FLUSHDB [SYNC|ASYNC]; FLUSHALL [SYNC|ASYNC]"
TRANSACTIONS = "MULTI; EXEC; DISCARD; WATCH {key}; WATCH {key}; UNWATCH"
MESSAGES = """
PUBLISH channel message; PUBLISH channel message; PUBLISH channel message; PUBLISH channel message
PUBSUB CHANNELS [pattern]; PUBSUB NUMSUB [{channel}]; PUBSUB NUMPAT
"""
SUBSCRIPTIONS = "SUBSCRIBE {channel}; PSUBSCRIBE {pattern}; UNSUBSCRIBE [{channel}]; PUNSUBSCRIBE [{pattern}]"
CONNECTIONS = """
PING [value]; ECHO value; SELECT database; SELECT database; HELLO [2|3|2|3|integer]; RESET; QUIT
HELLO (2|3) {SETNAME name|AUTH user name}; AUTH [user] name; CLIENT ID; CLIENT GETNAME
CLIENT SETNAME name; CLIENT INFO; CLIENT SETINFO (LIB-NAME|LIB-VER) name; CLIENT TRACKING OFF
CLIENT LIST [TYPE (NORMAL|PUBSUB|MASTER|junk)|ID {0|-1|junk}]
CLIENT KILL (junk|ID (0|999999999|junk) [SKIPME (NO|junk)]|(ADDR|LADDR) junk [TYPE (REPLICA|junk)])
"""
TRACKING = """
CLIENT TRACKING (ON|ON|OFF) [{OPTIN|OPTOUT|NOLOOP}]; CLIENT TRACKING ON (OPTIN|OPTOUT); CLIENT CACHING (YES|NO)
CLIENT GETREDIR; (GET|TYPE|PTTL|HLEN|PERSIST) TRACKED
"""
SERVER = """
INFO [SERVER|CLIENTS|NOTHING]; ROLE; TIME; WAIT (0|0|-1|junk) (0|1|-1|junk); CONFIG GET (DATABASES|MAXMEMORY|NOTHING)
COMMAND COUNT; COMMAND INFO {GET|SET|BLPOP|NOTHING}; (CLIENT|CONFIG|COMMAND|PUBSUB|SCRIPT) (HELP|junk)
junk [{value}]
"""
SCRIPT_CACHE = "SCRIPT FLUSH [SYNC|ASYNC]; SCRIPT KILL; SCRIPT EXISTS {junk}; (EVALSHA|EVALSHA_RO) junk integer"

KEY_NAMES = {
    "string": [b"a", b"ab", b""],
    "hash": [b"h", b"\x00\xff\r\n"],
    "list": [b"l", b"l:2", b"l" * 300],
    "set": [b"s", b"~redis/0/1/a"],
    "zset": [b"z", b"z {*} ["],
}
ALL_KEYS = [key for keys in KEY_NAMES.values() for key in keys]
DATABASES = [0, 1, 15]
MEMBERS = [b"a", b"b", b"c", b"A", b"ab", b"1", b"2", b"10", b"-1", b"", b"\x00", b"\xff\r\n", b"3:a b", b"m" * 100]
PATTERNS = rb"* * a* ? ?? l* *b [a-h]* [^a]* [h-a] a\b \* *:? z*\[ [ [] [a a[b- [\]a] ** *?* \ a ab A* ~*".split()
NOT_NUMBERS = [b"", b" ", b"x", b"1x", b"-", b"--1", b"1\x00", b"1,5", b"1 "]
ODD_INTEGERS = b"""2147483647 2147483648 -2147483649 4294967296 9007199254740993 9223372036854775806 9223372036854775807
    9223372036854775808 -9223372036854775807 -9223372036854775808 -9223372036854775809 18446744073709551616
    +1 01 -0 1.0 1e2 0x10""".split() + [
    b" 1"
]
ODD_FLOATS = b"""inf -inf +inf Infinity nan -nan 1e308 -1e308 1.7976931348623157e308 1e309 1e-320 5e-324 1e-400 1e4932
    1e5000 1e-99999 1e17 1e21 123456789012345678 0.1 0.30000000000000004 .5 5. -0.0 1E3 0x1p4 1e . 3.0e3""".split()
WRONG_TTLS = b"0 -1 -100 -9223372036854775808 9223372036854775807 9223372036854775808 1.5 +5 05".split()
JUNK = [b"junk", b"NX", b"WITHSCORES", b"COUNT", b"", b"two words", b"a\r\nb", b"nul\x00l", b"\xfe", b"j" * 200]


def parse(template):
    """Returns a sequence. Its parts are words, or pairs of an opening bracket and a list of sequences."""
    open_groups = [("(", [[]])]
    for token in re.findall(r"[][(){}|]|[^][(){}|\s]+", template):
        if token in "([{":
            open_groups.append((token, [[]]))
        elif token == "|":
            open_groups[-1][1].append([])
        else:
            part = open_groups.pop() if token in ")]}" else token
            open_groups[-1][1][-1].append(part)
    return open_groups[0][1][0]


def templates(*topics):
    return [parse(line) for topic in topics for line in re.split("[;\n]", topic) if line.strip()]


class Words:
    """The methods return a word, or a list of words."""

    def __init__(self, random):
        self.random, self.pick = random, random.choice
        self.now_s = int(time.time())
        self.unused_ttls = random.sample(range(1, 30_000), 10_000)

    def chance(self, probability):
        return self.random.random() < probability

    def command(self, choices):
        """A command from one of these templates. One in twelve is damaged."""
        words = self.expand(self.pick(choices))
        if self.chance(1 / 12):
            self.damage(words)
        return tuple(words)

    def expand(self, sequence):
        words = []
        for part in sequence:
            if isinstance(part, tuple):
                least, most = {"(": (1, 1), "[": (0, 1), "{": (1, 3)}[part[0]]
                for _ in range(self.random.randint(least, most)):
                    words += self.expand(self.pick(part[1]))
            elif part.islower():
                made = getattr(self, part)()
                words += made if isinstance(made, list) else [made]
            else:
                words.append((part.lower() if self.chance(0.1) else part).encode())
        return words

    def damage(self, words):
        """Adds no numbers, because they could become a short TTL."""
        how, place = self.random.randrange(4), self.random.randint(1, len(words))
        if how == 0:
            del words[place:]
        elif how == 1:
            words.append(self.junk())
        else:
            words[place : place + 1] = [self.junk()] * (how - 2)

    # Keys and values

    def key(self, kind=None):
        return self.pick(KEY_NAMES[kind] if kind and self.chance(0.88) else ALL_KEYS)

    def string(self):
        return self.key("string")

    def hash(self):
        return self.key("hash")

    def list(self):
        return self.key("list")

    def set(self):
        return self.key("set")

    def zset(self):
        return self.key("zset")

    def member(self):
        return self.pick(MEMBERS[:4] if self.chance(0.5) else MEMBERS)

    def value(self):
        if self.chance(0.02):
            return self.random.randbytes(self.pick([255, 256, 1000, 1024, 1025, 5000, 70_000]))
        return self.message()

    def message(self):
        if self.chance(0.1):
            return self.pick([b"hash 1:a 1:b", b"list 1:a", self.random.randbytes(self.random.randrange(1500))])
        return self.pick([self.member, self.small, self.integer, self.float])()

    def junk(self):
        return self.pick(JUNK)

    def pattern(self):
        return self.pick(PATTERNS + [b"", b"\x00*"])

    def channel(self):
        return self.pick([b"a", b"a", b"ab", b"l:2", b"", b"\x00\xff\r\n", b"l" * 300])

    def name(self):
        return self.pick([b"me", b"you", b"", b"two words", b"\n", b"\xff"])

    def user(self):
        return self.pick([b"default", b"default", b"nobody"])

    def type(self):
        return self.pick([b"string", b"hash", b"list", b"set", b"zset", b"ZSET", b"stream", b"junk"])

    def side(self):
        return self.pick([b"LEFT", b"RIGHT", b"left", b"Right"])

    def scan_options(self):
        return self.expand(parse("{MATCH pattern|MATCH pattern|COUNT 1000|COUNT integer|TYPE type}"))

    def sources(self):
        return self.expand(parse("(1 zset|2 zset zset|3 zset set zset|integer {zset}) [WEIGHTS {small}|AGGREGATE MAX]"))

    # Numbers

    def small(self):
        return b"%d" % self.random.randint(-4, 6)

    def integer(self):
        return self.pick(ODD_INTEGERS + NOT_NUMBERS) if self.chance(0.25) else self.small()

    def index(self):
        return self.integer() if self.chance(0.4) else self.small()

    def count(self):
        return self.integer() if self.chance(0.4) else self.pick([b"0", b"1", b"2", b"1000"])

    def sample(self):
        """Redis would send a large negative number of members for ever."""
        return self.pick([self.small(), self.small(), b"1000", b"x", b"-9223372036854775808", b"9223372036854775807"])

    def float(self):
        if self.chance(0.2):
            return self.pick(ODD_FLOATS)
        return self.integer() if self.chance(0.5) else b"%.*f" % (self.pick([1, 2, 17]), self.random.uniform(-4, 6))

    def bound(self):
        return self.pick([b"", b"", b"("]) + self.pick([b"-inf", b"+inf", self.small(), self.float()])

    def cursor(self):
        return b"0" if self.chance(0.9) else self.pick([b"x", b" 0", b"0x", b"00", b"", b"18446744073709551616"])

    def database(self):
        return (
            b"%d" % self.pick(DATABASES + [0, 0])
            if self.chance(0.8)
            else self.pick([b"16", b"-1", b"4294967296", b"x"])
        )

    # Times

    def timeout(self):
        if self.chance(0.15):
            return self.pick(NOT_NUMBERS + [b"-1", b"-0.5", b"nan", b"inf", b"1e30"])
        return self.pick([b"0", b"0", b"0.0", b"36000", b"1e5", b"0.002"])

    def ttl(self, per_second, start_s=0):
        """Any two TTLs of a round differ by a day, so GT and LT do not depend on when they arrive."""
        if self.chance(0.12):
            return self.pick(WRONG_TTLS + NOT_NUMBERS)
        if self.chance(0.05):
            return b"%d" % ((start_s - 1000) * per_second)
        if self.chance(0.03):
            return b"%d" % (self.pick([10**10, 10**15]) * per_second)
        return b"%d" % ((start_s + self.unused_ttls.pop() * 86_400) * per_second)

    def seconds(self):
        return self.ttl(1)

    def ms(self):
        return self.ttl(1000)

    def at_seconds(self):
        return self.ttl(1, self.now_s)

    def at_ms(self):
        return self.ttl(1000, self.now_s)

    def expiry(self):
        return self.expand(parse("(EX seconds|PX ms|EXAT at_seconds|PXAT at_ms)"))
