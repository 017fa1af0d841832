"""The C library through ctypes: its structs, its functions, and its completion queue."""
from __future__ import annotations

import ctypes
import functools
from ctypes import POINTER, c_bool, c_char_p, c_int, c_int64, c_size_t, c_uint8, c_uint16, c_uint32, c_uint64, c_void_p
from pathlib import Path
from typing import Any, NamedTuple

_PATH = str(Path(__file__).with_name("_conclave.so"))
library = ctypes.CDLL(_PATH)
FOREVER = 2**64 - 1
ERROR_BYTES = 256
ALL_MAX = 16
NOT_HOLDER, WOULD_BLOCK, WAIT_TIMEOUT, NOT_FOUND, FORCED = 6, 7, 8, 21, 24  # statuses
EXCLUSIVE, SHARED, PERMIT, LEADERSHIP = range(4)
VOID_TOKEN = 1  # no grant has it
KEEPALIVE_MAX = 128
PUT_ANY, PUT_CREATE, PUT_REPLACE, PUT_SEQUENTIAL = range(4)
OP_ADD, OP_RAISE = 15, 20
ANY_BYTES = 0x8000  # in the mode of a request
NO_VALUES, NO_LARGE, DEADLINE = 1, 2, 4  # flags for reading
IF_MODIFIED, IF_VERSION, IF_RANGE, IF_LOCK, IF_LEADER, DO_PUT, DO_DELETE, DO_DELETE_RANGE = range(1, 9)
IF_EXCLUSIVE, IF_VALUE, DO_GET, DO_ADD, IF_GRANT, DO_DELETE_PREFIX, DO_DELETE_ALL = 9, 10, 11, 12, 32, 33, 34
KEEP_VALUE, KEEP_LEASE, ELSE, LAST_CHANGE = 2, 4, 16, 32  # flags of a step
NO_STEP = 2**32 - 1
LONG_STEPS_MAX = 8192
TAG_MAX = 15


class Sized(ctypes.Structure):
    """A struct with a field `size`."""

    def __init__(self, **fields: Any) -> None:
        super().__init__(size=ctypes.sizeof(self), **fields)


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


class Options(Sized):
    _fields_ = _fields(
        "text endpoints; u64 cluster; text name; u32 group groups timeout_ms operations leases locks watches;"
        "pointer on_notice on_taken context; size size; u32 background polled; text credentials;"
        "u32 accept_open revoke_on_exit"
    )


class LeaseOptions(Sized):
    _fields_ = _fields(
        "u64 ttl_ms margin_ms; u32 delay_ms; pointer on_lost context; size size; text note program; u32 process"
    )


class GrantOptions(Sized):
    _fields_ = _fields(
        "size size; u64 lease wait_ms; int kind; u32 permits; pointer on_lost context on_wanted; u64 keep_ms;"
        "text* more_names; u32 more_count; int policy; u32 priority value_length; text value"
    )


class WatchOptions(Sized):
    _fields_ = _fields("int space; text name; bool prefix; u64 start; pointer on_event on_end context; size size")


class KeysWatchOptions(Sized):
    _fields_ = _fields(
        "size size; text name; size name_length; u32 prefix present; u64 start; pointer on_event on_end context;"
        "u32 flags reserved"
    )


class Request(Sized):
    _fields_ = _fields(
        "size size; u32 operation; u16 mode space; text name; size name_length; text value; size value_length;"
        "pointer reserved; u32 count endpoint; u64 lease version; i64 number"
    )


class ListOptions(Sized):
    _fields_ = _fields(
        "size size; text name; size name_length; text end; size end_length; text after; size after_length;"
        "u32 most flags"
    )


class Step(ctypes.Structure):
    _fields_ = _fields(
        "u8 kind flags tag relation; text name; size name_length; text value; size value_length; u64 number amount"
    )


class WriteOptions(Sized):
    _fields_ = _fields(
        "size size; u64 version; pointer grant; Step* fences; size fence_count; u64 lease ttl_ms; int how; u32 tag;"
        "u64 revision"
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
        "int kind status; size context; Result* result; Event* event; text name; u64 lease revision; Grant grant"
    )


def _function(name: str, result: Any, *arguments: Any, source: ctypes.CDLL = library) -> Any:
    function = source["conclave_" + name]
    function.restype, function.argtypes = result, arguments
    return function


def _start(name: str, *arguments: Any) -> Any:
    return _function(name, c_int, c_void_p, *arguments, c_void_p, c_void_p)


def _of_grant(name: str, result: Any, *arguments: Any) -> Any:
    """Like all other functions, it is called with the handle. But a grant knows its own."""
    function = _function("grant_" + name, result, POINTER(Grant), *arguments)
    return lambda _handle, *given: function(*given)


ON_DONE, ON_EVENT, ON_END, ON_LEASE_LOST, ON_GRANT_LOST, ON_WANTED = (
    ctypes.cast(library["conclave_queue_" + name], c_void_p).value
    for name in ("done", "event", "end", "lease_lost", "grant_lost", "wanted")
)
VERSION: str = _function("version", c_char_p)().decode()

# From closing.c. A hit of the cache keeps the GIL, because it could take milliseconds to get it back.
handles_close = _function("python_close", None, c_void_p)
lease_remaining_ms = _function("python_remaining_ms", c_uint64, c_void_p, c_uint32, c_uint64)
lock_kept = _function("python_kept", c_uint64, c_void_p, c_uint32, c_char_p, c_uint64, source=ctypes.PyDLL(_PATH))
watchdog = _function("python_watchdog", None, c_void_p, c_uint32)

status_name = _function("status_name", c_char_p, c_int)
status_sentence = _function("status_sentence", c_char_p, c_int)
what_name = _function("what_name", c_char_p, c_int)
problem = _function("problem", c_char_p, c_void_p)
group_of = _function("group_of_bytes", c_uint32, c_char_p, c_size_t, c_uint32)
prefix_end = _function("prefix_end", c_size_t, c_char_p, c_size_t, c_char_p)
name_end = _function("name_end", c_size_t, c_char_p, c_size_t, c_char_p)
handles_open = _function("handles_open_v2", c_int, c_void_p, c_void_p, c_char_p)
handles_count = _function("handles_count", c_uint32, c_void_p)
handles_at = _function("handles_at", c_void_p, c_void_p, c_uint32)
use_queue = _function("use_queue", None, c_void_p, c_void_p)
abandon = _function("abandon", c_int, c_void_p, c_void_p)
lease_locks = _function("lease_locks", c_uint32, c_void_p, c_uint64)
lease_forget = _function("lease_forget", c_int, c_void_p, c_uint64)
counter_name = _function("client_counter_name", c_char_p, c_uint32)
counter = _function("client_counter", c_uint64, c_void_p, c_uint32)
guard_admit = _function("guard_admit", c_bool, c_void_p, c_uint64)
watch_open = _function("watch_open_v1", c_int, c_void_p, c_void_p, c_void_p)
keys_watch = _function("keys_watch_v1", c_int, c_void_p, c_void_p, c_void_p)
watch_require_quorum = _function("watch_require_quorum", c_int, c_void_p, c_uint64)
watch_close = _function("watch_close", c_int, c_void_p, c_uint64)
lease_open = _start("lease_open_start_v1", c_void_p)
lease_close = _start("lease_close_start", c_uint64)
lease_adopt = _start("lease_adopt_start_v1", c_uint64, c_void_p)
lease_describe = _start("lease_describe_start_v1", c_uint64, c_void_p)
lease_grant = _start("lease_grant_with_start_v1", c_void_p)
lease_keepalive = _start("lease_keepalive_start", c_uint64)
lease_keepalive_many = _start("lease_keepalive_many_start", c_void_p, c_uint32)
lease_revoke = _start("lease_revoke_start", c_uint64)
lease_ttl = _start("lease_ttl_start", c_uint64)
lease_list = _start("lease_list_start", c_uint64)
lease_holder = _start("lease_holder_start", c_uint64)
lease_identities = _start("lease_identities_start", c_void_p, c_uint32)
places = _start("places_start", c_bool, c_char_p, c_uint64)
acquire = _start("grant_acquire_start_v1", c_char_p, c_void_p)
grant_token = _of_grant("token", c_uint64, c_uint32)
grant_release = _of_grant("release_start", c_int, c_void_p, c_void_p)
upgrade = _of_grant("upgrade_start", c_int, c_uint64, c_void_p, c_void_p)
downgrade = _of_grant("downgrade_start", c_int, c_void_p, c_void_p)
give_back = _function("lock_give_back", c_int, c_void_p, c_char_p, c_uint64)
release = _start("lock_release_under_start", c_char_p, c_uint64, c_uint64)
proclaim = _start("proclaim_start", c_char_p, c_uint64, c_char_p, c_uint32)
resign = _start("resign_start", c_char_p, c_uint64)
leader = _start("leader_start", c_char_p)
call = _start("call_v1", c_void_p)
key_get = _start("key_get_start", c_char_p, c_size_t, c_uint32)
key_put = _start("key_put_start_v2", c_char_p, c_size_t, c_char_p, c_size_t, c_void_p)
key_delete = _start("key_delete_start_v2", c_char_p, c_size_t, c_void_p)
keys_list = _start("keys_list_start_v1", c_void_p)
transact = _start("transact_start", c_void_p, c_size_t)
cluster_time = _start("time_start")
decide = _start("decide_start", c_char_p, c_char_p, c_uint32)
decided = _start("decided_start", c_char_p)
forget = _start("forget_start", c_char_p, c_uint64)
decisions = _start("decisions_start", c_char_p, c_char_p, c_uint32, c_bool)

# For locks, and for elections.
_KINDS = ("lock", "election")
check = [_start(kind + "_check_start", c_char_p, c_uint64) for kind in _KINDS]
force_release = [_start(kind + "_force_release_start", c_char_p, c_uint64) for kind in _KINDS]
holders = [_start(kind + "_holders_start", c_char_p) for kind in _KINDS]
queue = [_start(kind + "_queue_start", c_char_p, c_uint64) for kind in _KINDS]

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
    total: int = 0  # `count`
    next: int = 0
    sum: int = 0
    ttl_ms: int = 0
    remaining_ms: int = 0
    renewed: int = 0  # a bit for each lease
    time_ms: int = 0
    reason: bytes | None = None
    step: int = NO_STEP
    more: bool = False
    grant: tuple[int, int] = (0, 0)  # its handle and id
    group: int = 0  # set by the receiver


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


def _result(context: int, r: Result) -> Answer:
    grant, renewed = r.grant, r.renewed_high << 64 | r.renewed_low
    first = context, r.status, b"", _value(r), r.revision, r.token, r.lease, r.version, r.ours or r.succeeded
    rest = r.index, r.count, r.next, r.sum, r.ttl_ms, r.remaining_ms, renewed, r.time_ms, r.reason, r.step, r.more
    return Answer(_items(r), *first, *rest, (grant.handle, grant.id))


# One queue serves all handles. It has no descriptor, and begins empty in a child process.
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
        return _result(c.context, c.result[0])
    if kind == _EVENT:
        e = c.event[0]
        return Answer(
            [], c.context, 0, e.name[: e.name_length], _value(e), e.revision, e.token, e.lease, e.version, e.what
        )
    return Answer([], c.context, c.status, revision=c.revision, token=c.grant.token, grant=(c.grant.handle, c.grant.id))
