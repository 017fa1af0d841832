"""The agent through ctypes (conclave/agent.h, client/agent/extension.h): structs, functions and completions."""

from __future__ import annotations

import ctypes
import functools
import struct
from ctypes import POINTER, c_bool, c_char_p, c_int, c_int64, c_size_t, c_uint8, c_uint16, c_uint32, c_uint64, c_void_p
from pathlib import Path
from typing import Any, NamedTuple

_PATH = str(Path(__file__).with_name("_conclave.so"))
library = ctypes.CDLL(_PATH)
_quick = ctypes.PyDLL(_PATH)  # its calls keep the GIL, because it could take milliseconds to get it back
FOREVER = 2**64 - 1
ERROR_BYTES, MESSAGE_BYTES = 256, 768
ALL_MAX = 16
LEASE_EXPIRED, NOT_HOLDER, WAIT_TIMEOUT, NOT_FOUND, FORCED, TIMEOUT, CLOSED = 5, 6, 8, 21, 24, 64, 65  # statuses
EXCLUSIVE, SHARED, PERMIT, LEADERSHIP = range(4)
RUN_DONE = -1  # instead of a status: see conclave_python_run()
VOID_TOKEN = 1  # no grant has it
KEEPALIVE_MAX = 128
PUT_ANY, PUT_CREATE, PUT_REPLACE = range(3)
ANY_BYTES = 0x8000  # in the mode of a request

# Operations of the agent, and the flags of its calls.
ACQUIRE, RELEASE, UPGRADE, DOWNGRADE = range(1, 5)
OPEN_LEASE, LEADER, CHECK, GET, LIST, PUT, DELETE, ADD, TRANSACT = range(6, 15)
DECIDE, DECIDED, WATCH, OBSERVE = range(16, 20)
REQUEST, DECISIONS, PLACES, LEASES, TIME, DESCRIBE, REVOKE = range(128, 135)
TELL_WANTED, ELECTION, RANGE, NO_VALUES = 1, 2, 4, 8
SEQUENTIAL, PREFIX, REQUIRE_QUORUM, IF_REVISION, DEADLINE, IF_EXISTS = 32, 64, 256, 512, 1 << 16, 1 << 17

# Operations of conclave/call.h, which the agent takes as a REQUEST.
OP = 256
OP_LEASE_GRANT, OP_LEASE_KEEPALIVE, OP_LEASE_REVOKE, OP_LEASE_KEEPALIVE_MANY = OP + 2, OP + 3, OP + 4, OP + 17
OP_RELEASE, OP_FORCE_RELEASE, OP_PROCLAIM, OP_HOLDERS, OP_QUEUE = OP + 6, OP + 8, OP + 11, OP + 65, OP + 66
OP_FORGET, OP_RAISE, OP_CACHE = OP + 19, OP + 20, OP + 28
OP_LEASE_TTL, OP_LEASE_HOLDER, OP_LEASE_IDENTITIES = OP + 64, OP + 76, OP + 78

# Steps of transactions.
IF_MODIFIED, IF_VERSION, IF_RANGE, IF_LOCK, IF_LEADER, DO_PUT, DO_DELETE, DO_DELETE_RANGE = range(1, 9)
IF_EXCLUSIVE, IF_VALUE, DO_GET, DO_ADD, IF_GRANT, DO_DELETE_PREFIX, DO_DELETE_ALL = 9, 10, 11, 12, 32, 33, 34
KEEP_VALUE, KEEP_LEASE, ELSE, LAST_CHANGE = 2, 4, 16, 32  # flags of a step
NO_STEP = 2**32 - 1
LONG_STEPS_MAX = 8192
TAG_MAX = 15


_TYPES: dict[str, Any] = dict(bool=c_bool, int=c_int, u8=c_uint8, u16=c_uint16, u32=c_uint32, u64=c_uint64, i64=c_int64)
_TYPES.update(size=c_size_t, pointer=c_void_p, text=c_char_p, char=ctypes.c_char)


def _fields(declaration: str) -> list[tuple[str, Any]]:
    """From "TYPE NAME NAME; TYPE* NAME". A type is one of _TYPES, or a struct of this module."""
    fields = []
    for word, *names in map(str.split, declaration.split(";")):
        kind = _TYPES.get(word.rstrip("*")) or globals()[word.rstrip("*")]
        fields += [(name, POINTER(kind) if word.endswith("*") else kind) for name in names]
    return fields


# Structs that the package fills in. A test compares all structs with the headers.


class Options(ctypes.Structure):
    _fields_ = _fields(
        "size size; text endpoints credentials; u64 cluster;"
        "u32 timeout_ms accept_open operations waits locks watches polled revoke_on_exit;"
        "pointer deliver context port open_on_port"
    )


class Bytes(ctypes.Structure):
    _fields_ = _fields("text data; size length")


class Step(ctypes.Structure):
    _fields_ = _fields(
        "u8 kind flags relation tag; text name; size name_length; text value; size value_length; u64 number amount"
    )


class Call(ctypes.Structure):
    """The library fills in the last four fields."""

    _fields_ = _fields(
        "size size; u32 operation flags; size context; pointer done; text name; size name_length; text value;"
        "size value_length; text after; size after_length; text note; size note_length;"
        "u64 item lease token version revision; i64 addend; u64 ttl_ms margin_ms delay_ms wait_ms keep_ms;"
        "u32 kind policy permits priority space group; Bytes* more_names; size more_count; Step* steps;"
        "size step_count; u64 started granted; text reason; pointer result"
    )


# Structs that the library fills in.


class Grant(ctypes.Structure):
    _fields_ = _fields("pointer handle; u64 id token")


class Claim(ctypes.Structure):
    _fields_ = _fields("u64 claim lease token session since_ms; text mode; u32 permits priority")


class Holder(ctypes.Structure):
    _fields_ = _fields("text host user program note; u32 process")


class Place(ctypes.Structure):
    _fields_ = _fields("text name; Claim claim; Holder holder")


class Lease(ctypes.Structure):
    _fields_ = _fields("u64 lease remaining_ms; u32 ttl_ms delay_ms claims keys")


class Entry(ctypes.Structure):
    _fields_ = _fields(
        "char* name value; u32 name_length value_length; u64 created modified version lease deadline_ms; u32 tag"
    )


class TxnResult(ctypes.Structure):
    _fields_ = _fields("int status; u64 revision version; i64 sum; char* value; u32 value_length")


class Result(ctypes.Structure):
    _fields_ = _fields(
        "int status; text table; u64 lease ttl_ms remaining_ms renewed_low renewed_high token index revision version;"
        "i64 sum; bool ours succeeded; text name; char* value; u32 value_length listed; u64 count next; Claim* claims;"
        "Lease* leases; pointer reserved; TxnResult* results; pointer counters node traces; u64 round_trip_us;"
        "pointer health; Place* places; Holder* holder; pointer release; Entry* entries; u64 time_ms; Grant grant;"
        "text reason; u32 step more"
    )


class Event(ctypes.Structure):
    _fields_ = _fields(
        "int what space; char* name value; u32 value_length; u64 revision token version lease; u32 name_length"
    )


class Completion(ctypes.Structure):
    _fields_ = _fields(
        "int kind status; size context; pointer result; Event* event; text name; u64 lease revision; Grant grant;"
        "u64 item; size bytes"
    )


def _function(name: str, result: Any, *arguments: Any, source: ctypes.CDLL = library) -> Any:
    function = source["conclave_" + name]
    function.restype, function.argtypes = result, arguments
    return function


VERSION: str = _function("version", c_char_p)().decode()

status_name = _function("status_name", c_char_p, c_int)
status_sentence = _function("status_sentence", c_char_p, c_int)
failure_of = _function("failure_of", c_int, c_int)
what_name = _function("what_name", c_char_p, c_int)
group_of = _function("group_of_bytes", c_uint32, c_char_p, c_size_t, c_uint32)
prefix_end = _function("prefix_end", c_size_t, c_char_p, c_size_t, c_char_p)
name_end = _function("name_end", c_size_t, c_char_p, c_size_t, c_char_p)
counter_name = _function("client_counter_name", c_char_p, c_uint32)
guard_admit = _function("guard_admit", c_bool, c_void_p, c_uint64)
free = _function("free", None, c_void_p, source=_quick)

agent_open = _function("python_open", c_int, POINTER(Options), c_void_p, c_char_p, c_void_p, c_char_p)
agent_close = _function("agent_close", None, c_void_p)
agent_free = _function("python_free", None, c_void_p)
groups = _function("python_groups", c_uint32, c_void_p)
run = _function("python_run", c_int, c_void_p, POINTER(Call), c_uint32)
start = _function("python_run", c_int, c_void_p, POINTER(Call), c_uint32, source=_quick)  # with a wait of 0
reuse = _function("python_reuse", c_int, c_void_p, POINTER(Call), source=_quick)
end = _function("agent_end", c_int, c_void_p, c_uint64, source=_quick)
detach = _function("python_detach", c_int, c_void_p, c_uint64)
check = _function("agent_check", c_int, c_void_p, c_uint64, source=_quick)
token = _function("agent_token", c_uint64, c_void_p, c_uint64, source=_quick)
remaining_ms = _function("agent_remaining_ms", c_uint64, c_void_p, c_uint64, source=_quick)
give_back = _function("agent_give_back", None, c_void_p, c_uint64, source=_quick)
lease = _function("python_lease", c_uint64, c_void_p, c_uint64, source=_quick)
separate = _function("python_separate", None, c_void_p, c_uint32, c_uint64, source=_quick)
lost_name = _function("python_lost_name", c_uint32, c_void_p, c_uint64, source=_quick)
lock_kept = _function("python_kept", c_uint64, c_void_p, c_uint32, c_char_p, c_uint64, source=_quick)
read = _function("agent_read", None, c_void_p, c_uint64, c_size_t, source=_quick)
trim = _function("python_trim", None, c_void_p, source=_quick)
revoke_idle = _function("python_revoke_idle", None, c_void_p)
use_watchdog = _function("agent_use_watchdog", c_int, c_void_p, c_uint64)
alive = _function("agent_alive", None, c_void_p)
problem = _function("python_problem", None, c_void_p, c_uint32, c_char_p)
counter = _function("agent_counter", c_uint64, c_void_p, c_uint32)

# From libc. Green threads replace the functions of `os`.
eventfd, eventfd_read, eventfd_write = library.eventfd, library.eventfd_read, library.eventfd_write
eventfd_write.argtypes = c_int, c_uint64

Item = tuple[Any, ...]  # of a list: see _items()


class Answer(NamedTuple):
    """The copy of a completion: a result, an event, or news about a lease or a grant."""

    items: list[Item]
    context: int = 0
    status: int = 0
    name: bytes = b""
    value: bytes = b""
    revision: int = 0
    token: int = 0
    lease: int = 0
    version: int = 0
    detail: int = 0  # of an event: what happened. Of a result: `ours` or `succeeded`
    read_at: int = 0  # `index`
    total: int = 0  # `count`. Of an event: its `bytes`
    next: int = 0
    sum: int = 0
    ttl_ms: int = 0
    remaining_ms: int = 0
    renewed: int = 0  # a bit for each lease
    time_ms: int = 0
    reason: bytes | None = None
    step: int = NO_STEP
    more: bool = False
    group: int = 0
    is_notice: bool = False  # it is not the result of a call


def _value(of: Any) -> bytes:
    value: bytes = pointer[:length] if (length := of.value_length) and (pointer := of.value) else b""
    return value


def _holder(h: Holder) -> Item:
    return h.host, h.user, h.program, h.note, h.process


def _place(name: bytes, c: Claim, holder: Item | None) -> Item:
    return name, c.claim, c.token, c.lease, c.mode, c.since_ms, c.permits, c.priority, holder


def _entry(e: Entry) -> Item:
    return e.name[: e.name_length], _value(e), e.version, e.modified, e.lease, e.created, e.deadline_ms, e.tag


def _items(r: Result) -> list[Item]:
    if not (count := r.listed):
        return [_holder(r.holder[0])] if r.holder else []
    if r.entries:
        return list(map(_entry, r.entries[:count]))
    if r.results:
        return [(_value(a), a.status, a.version, a.revision, a.sum) for a in r.results[:count]]
    if r.leases:
        return [(e.lease, e.remaining_ms, e.ttl_ms, e.delay_ms, e.claims, e.keys) for e in r.leases[:count]]
    if r.places:
        return [_place(p.name, p.claim, _holder(p.holder)) for p in r.places[:count]]
    return [_place(b"", claim, None) for claim in r.claims[:count]]


def _reader_of(names: str) -> struct.Struct:
    """Reads these fields of a Result in one step, which is much faster than one by one. Pointers become numbers."""
    layout, end = "=", 0
    for field in (getattr(Result, name) for name in names.split()):
        code = "q" if field.type is c_int64 else {1: "?", 4: "I", 8: "Q"}[field.byte_size]
        layout, end = f"{layout}{field.offset - end}x{code}", field.offset + field.byte_size
    return struct.Struct(layout)


_NUMBERS = _reader_of(
    "status lease ttl_ms remaining_ms renewed_low renewed_high token index revision version sum ours succeeded "
    "value_length listed count next holder time_ms reason step more"
)


def result_at(address: int, group: int = 0, context: int = 0) -> Answer:
    r = Result.from_address(address)
    status, lease, ttl_ms, left_ms, low, high, token, index, revision, version, total, *rest = _NUMBERS.unpack_from(r)
    ours, succeeded, length, listed, count, following, holder, time_ms, reason, step, more = rest
    items, value = _items(r) if listed or holder else [], _value(r) if length else b""
    first = items, context, status, b"", value, revision, token, lease, version, ours or succeeded, index, count
    last = following, total, ttl_ms, left_ms, high << 64 | low, time_ms, r.reason if reason else None, step, more
    return tuple.__new__(Answer, (*first, *last, group, False))


# One queue serves all agents. It has no descriptor, and begins empty in a child process.
queue_of_all = c_void_p()
if _function("queue_open", c_int, c_void_p)(ctypes.byref(queue_of_all)) != 0:
    raise MemoryError("Cannot create the completion queue.")
queue_close = _function("queue_close", None, c_void_p)
_DONE, _EVENT, _POST = 1, 2, 8  # kinds of completions
_take = _function("python_take", None, c_void_p, c_uint64, c_void_p)
# post(context, ignored): with its context bound, it can be the callback of a weak reference.
post = functools.partial(_function("queue_post", None, c_void_p, c_void_p, ctypes.py_object), queue_of_all)


def take(completion: c_void_p, wait_ms: int) -> Answer | None:
    """The next completion, which comes again until the caller clears `completion`. Only one thread may call this."""
    _take(queue_of_all, wait_ms, ctypes.byref(completion))
    if not (address := completion.value):
        return None
    c = Completion.from_address(address)
    if (kind := c.kind) == _POST:
        return Answer([], c.context)
    if kind == _DONE:
        return result_at(c.result, 0, c.context)
    if kind == _EVENT:
        e = c.event[0]
        event = e.name[: e.name_length], _value(e), e.revision, e.token, e.lease, e.version, e.what
        return Answer([], c.context, 0, *event, total=c.bytes, is_notice=True)
    return Answer([], c.context, c.status, revision=c.revision, is_notice=True)
