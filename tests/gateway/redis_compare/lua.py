"""Random scripts: they call commands, return values of all kinds, and fail in many ways."""
import hashlib

import tolerated

# These run the command in ARGV, and return its reply.
FORWARDING = [
    b"%sreturn redis.%s(unpack(ARGV))" % (beginning, call)
    for beginning in (b"", b"redis.setresp(3) ", b"#!lua\n", b"#!lua flags=no-writes\n")
    for call in (b"call", b"call", b"pcall")
]

# These show the reply as Lua sees it.
DESCRIBE = (
    b"""local function show(x)
  if type(x) ~= 'table' then return type(x) .. ' ' .. tostring(x) end
  local parts = {}
  for key, value in pairs(x) do
    if key ~= '%s' then parts[#parts + 1] = show(key) .. ' = ' .. show(value) end
  end
  table.sort(parts)
  return '{' .. table.concat(parts, ', ') .. '}'
end
"""
    % tolerated.FIELD_THAT_ERRORS_LACK
)
DESCRIBING = [
    DESCRIBE + b"redis.setresp(%d) return show(%s)" % (protocol, call)
    for protocol in (2, 3)
    for call in (b"redis.pcall(unpack(ARGV))", b"{pcall(redis.call, unpack(ARGV))}")
]

VALUES = r"""
nil; true; false; 0; -1; 3.99; -3.99; 2^53; 2^63; -2^63; 1e300; 1/0; 0/0; ''; 'text'; 'a\r\nb'; 'a\0b'; '12'
KEYS; ARGV; KEYS[1]; ARGV[1]; #KEYS; #ARGV; tonumber(ARGV[1]); {}; {1, nil, 2}; {a = 1}; function() end; redis.call
{ok = 'fine'}; {ok = 'a\r\nb'}; {ok = ''}; {ok = 1}; {err = 'bad'}; {err = 'MY own error'}
{err = '-MY error'}; {err = ''}; {err = 'a\r\nb'}; {err = 1}; {ok = 'a', err = 'b'}; {1, ok = 'a'}; {double = 1.5}
{double = 1/0}; {double = 1e100}; {double = 0.1}; {double = '1'}
{map = {}}; {map = {a = 1}}; {map = {[1] = {2}}}; {map = 1}; {set = {}}; {set = {a = true}}
{big_number = '123456789012345678901234567890'}; {big_number = 'a\r\nb'}; {big_number = 1}
{verbatim_string = {format = 'txt', string = 'text'}}; {verbatim_string = {format = 'markdown', string = ''}}
{verbatim_string = {string = 'text'}}; setmetatable({}, {__index = function() return nil end})
redis.status_reply('fine'); redis.error_reply('bad'); redis.error_reply('MY own error'); redis.error_reply('-MY error')
redis.error_reply(''); redis.error_reply(1); redis.error_reply(); redis.status_reply(); redis.status_reply({})
redis.sha1hex('text'); redis.sha1hex(''); redis.sha1hex(12); redis.replicate_commands()
redis.LOG_WARNING; redis.REPL_ALL
string.format('%5.2f %s %d %q', 1.5, 'a', 3, 'b\n'); string.rep('ab', 3); string.find('lock:1', ':(%d)')
string.gsub('a b', '%s', '_'); ('x'):upper(); string.byte('a'); table.concat({1, 2}, ','); math.floor(-1.5); math.huge
math.max(1, 2); tostring(1e15); tostring(0.1); tonumber('0x10'); tonumber('z', 36); select('#', 1, 2); type(redis)
coroutine.wrap(function() coroutine.yield(1) end)(); rawequal(KEYS, KEYS); next({}); unpack({1, 2}); _VERSION
redis.call('get', 'a'); redis.pcall('incr', 'h'); redis.call('ping'); redis.call('lrange', 'l', 0, -1)
redis.call('zscore', 'z', 'a'); redis.call('hmget', 'h', 'a', 'nothing'); redis.call('type', 'a')
_G.KEYS; _G.ARGV[1]; type(gcinfo()); redis.acl_check_cmd('set', 'a', 1); redis.acl_check_cmd('nothing')
redis.acl_check_cmd(); redis.acl_check_cmd('zunion', 1, 'z')
"""
STATEMENTS = r"""
redis.setresp(3); redis.setresp(3); redis.setresp(2); redis.setresp(4); redis.setresp(); redis.setresp('3')
redis.call('set', 'a', VALUE); redis.pcall('rpush', 'l', VALUE); redis.call('echo', VALUE); redis.call('incr', 'ab')
redis.call('incrby', 'ab', 2.0); redis.call('zadd', 'z', 0.1, 1e15); redis.call('select', 1); redis.call('del', 'a')
redis.call(); redis.pcall(); redis.call('nothing'); redis.call('get'); redis.call({}); redis.call('multi')
redis.call('eval', 'return 1', 0); redis.call('subscribe', 'a'); redis.call('script', 'flush'); redis.call('wait', 0, 0)
redis.log(redis.LOG_DEBUG, 'text'); redis.log(); redis.log('a', 'b'); redis.log(9, 'b'); redis.sha1hex()
redis.set_repl(redis.REPL_ALL); redis.set_repl(); redis.set_repl(9)
error('bad'); error('bad', 0); error({err = 'MY own error'}); error(redis.error_reply('bad')); error(12); assert(false)
assert(nil, 'bad'); pcall(error, 'bad'); local x = nil + 1; local x = {} .. 'a'; local x = ('a').b.c; string.rep()
global = 1; local x = missing; redis.call = nil; string.rep = nil; KEYS[1] = 'b'
setmetatable(_G, {}); rawset(_G, 'a', 1); KEYS = {}; ARGV = nil; _G.KEYS = 1; error({err = 1}); error({err = 1.5})
if; return return; local x = 'open; for i = 1, 100 do redis.call('exists', 'a') end
"""
FIRST_LINES = [
    b"#!lua\n",
    b"#!lua flags=no-writes\n",
    b"#!lua flags=\n",
    b"#!lua flags=junk\n",
    b"#!lua a=b\n",
    b"#!js\n",
]


def split(text):
    return [part.strip().encode() for part in text.replace("\n", ";").split(";") if part.strip()]


VALUES, STATEMENTS = split(VALUES), split(STATEMENTS)


def digest(script):
    return hashlib.sha1(script).hexdigest().encode()


FORWARDING_NAMES = {*FORWARDING, *map(digest, FORWARDING)}


def forwarded(command):
    """The command whose reply this one returns."""
    if command[0].upper().startswith(b"EVAL") and len(command) > 3 and command[1] in FORWARDING_NAMES:
        return command[3:]
    return command


def value(words, depth=0):
    if depth < 3 and words.chance(0.25):
        return b"{%s}" % b", ".join(value(words, depth + 1) for _ in range(words.random.randrange(4)))
    return words.pick(VALUES)


def script(words):
    lines = [words.pick(STATEMENTS).replace(b"VALUE", words.pick(VALUES)) for _ in range(words.pick([0, 0, 1, 1, 2]))]
    first_line = words.pick(FIRST_LINES) if words.chance(0.1) else b""
    return first_line + b"\n".join([*lines, b"return " + value(words)])
