"""Random calls of cjson, cmsgpack, struct and bit, with good and with damaged input."""
import json

from lua import DESCRIBE, split

NUMBERS = split(
    """0; 1; -1; 2; 7; 31; 32; 33; -32; -33; 127; 128; -128; -129; 255; 256; 65535; 65536; -32768; -32769; 2^31; -2^31
    -2^31-1; 2^32-1; 2^32; 2^40+1; 2^53; -2^63; 0.5; 1.5; -2.5; 0.1; 1e14; 123456789012345; '12'"""
)
STRINGS = split(
    r"""''; 'a'; 'text'; 'a\0b'; '"\\/\b\f\n\r\t\1\31\127\200'; ('x'):rep(31); ('x'):rep(32); ('x'):rep(256)"""
)
OTHERS = split(
    """true; false; nil; {}; cjson.null; 1/0; 1e100; type; {[2] = 1}; {[11] = 1}; {[1.5] = 1}; {[true] = 1}; {1, nil, 3}
    {a = 1, b = {2}}; {[0] = 1}; {('x'):rep(15):byte(1, -1)}; {('x'):rep(16):byte(1, -1)}; ('x'):rep(65536)
    (function() local t = {} t[1] = t return t end)()"""
)
FIELDS = "b B h H i I l L T i2 I3 i8 I16 f d x c c3 Bc0 Lc0 c0 s < > ! !2 !3 i33 z ? c99999999999".split() + [" "]
BIT_FUNCTIONS = b"tobit bnot bswap band bor bxor lshift rshift arshift rol ror tohex".split()
JSON_PIECES = "{ } [ ] : ,".split()
JSON_PIECES += r""" " \ \u \ud83d \ude00 \u00e9 \u0000 \n \x null nul true - + 0x1F 1e3 .5 01 Inf t""".split()
PACKED_PIECES = """00 7f 80 81 90 92 a0 a2 c0 c1 c2 c3 c401 ca3fc00000 cb3ff8000000000000 ccff cd0100 ce00010000 e0 ff
    61 cf0000000100000000 d080 d18000 d280000000 d3ffffffff00000000 d40000 d901 da0001 db00000001 dc0002 dd00000001
    de0001 df00000001""".split()


def value(words, depth=0):
    if depth < 3 and words.chance(0.3):
        count = words.random.randrange(4)
        return b"{%s}" % b", ".join(value(words, depth + 1) for _ in range(count))
    return words.pick(words.pick([NUMBERS, NUMBERS, STRINGS, OTHERS]))


def document(words, depth=0):
    if depth == 3 or words.chance(0.5):
        return words.pick([None, True, False, 0, -12, 2.5e-7, "", 'a"\\/\n\x01', "\u00e9\u20ac\U0001f600"])
    items = [document(words, depth + 1) for _ in range(words.random.randrange(4))]
    return items if words.chance(0.5) else dict(zip("abc", items))


def json_text(words):
    text = json.dumps(document(words), ensure_ascii=words.chance(0.5), indent=words.pick([None, 1]))
    for _ in range(words.pick([0, 0, 1, 2])):
        at = words.random.randint(0, len(text))
        text = text[:at] + words.pick(JSON_PIECES) + text[at + words.pick([0, 1]) :]
    return text.encode()


def several(words, choices, most):
    return [words.pick(choices) for _ in range(words.random.randint(0, most))]


def call(words):
    """Returns the arguments of EVAL."""
    fields = several(words, FIELDS[:22] if words.chance(0.5) else FIELDS, 4)
    form, numbers = "".join(fields).encode(), b", ".join([words.pick(NUMBERS), *several(words, NUMBERS, 2)])
    operands = b"".join(b", " + words.pick(STRINGS if field[0] in "cs" else NUMBERS) for field in fields)
    packed = bytes.fromhex("".join(several(words, PACKED_PIECES, 6)))
    expression, argument = words.pick(
        [
            (b"bit.%s(%s)" % (words.pick(BIT_FUNCTIONS), numbers if words.chance(0.9) else b"{}"), b""),
            (b"cjson.encode(%s)" % value(words), b""),
            (b"cjson.decode(ARGV[1])", json_text(words)),
            (b"cmsgpack.pack(%s, %s)" % (value(words), value(words)), b""),
            (b"cmsgpack.%s" % words.pick([b"unpack(ARGV[1])", b"unpack_one(ARGV[1], %s)" % words.small()]), packed),
            (b"cmsgpack.unpack_limit(ARGV[1], %s, %s)" % (words.small(), words.pick([b"0", b"1"])), packed),
            (b"struct.size(ARGV[1])", form),
            (b"struct.pack(ARGV[1]%s)" % operands, form),
            (b"struct.unpack(ARGV[1], struct.pack(ARGV[1]%s) .. 'more', %d)" % (operands, words.pick([1, 1, 2])), form),
        ]
    )
    return DESCRIBE + b"return show({%s})" % expression, 0, argument
