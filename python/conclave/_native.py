"""The C library through ctypes, and the format of its messages (python/mailbox.c)."""
from __future__ import annotations

import ctypes
import struct
from ctypes import c_bool, c_char_p, c_int, c_int64, c_size_t, c_uint8, c_uint16, c_uint32, c_uint64, c_void_p
from pathlib import Path
from typing import Any, NamedTuple

library = ctypes.CDLL(str(Path(__file__).with_name("_conclave.so")))
FOREVER = 2**64 - 1
ERROR_BYTES = 256
ALL_MAX = 16
FORCED, LIMIT = 24, 66  # statuses
KEEPALIVE_MAX = 128
PUT_ANY, PUT_CREATE, PUT_REPLACE, PUT_SEQUENTIAL = range(4)
OP_PUT, OP_DELETE, OP_ADD, OP_RAISE, OP_GET, OP_RANGE = 13, 14, 15, 20, 70, 71
RANGE_NAMES, RANGE_DECISIONS, ANY_BYTES = 1, 2, 0x8000  # in the mode of a request
SPACE_KEY = 2
IF_MODIFIED, IF_VERSION, IF_RANGE, IF_LOCK, IF_LEADER, DO_PUT, DO_DELETE, DO_DELETE_RANGE = range(1, 9)
KEEP_VALUE, KEEP_LEASE = 2, 4
STEPS_MAX = 1024
TAG_MAX = 15


class Sized(ctypes.Structure):
    """A struct with a field `size`."""

    def __init__(self, **fields: Any) -> None:
        super().__init__(size=ctypes.sizeof(self), **fields)


def _fields(**types: Any) -> list[tuple[str, Any]]:
    return list(types.items())


class Options(Sized):
    _fields_ = _fields(
        endpoints=c_char_p,
        cluster=c_uint64,
        name=c_char_p,
        group=c_uint32,
        groups=c_uint32,
        timeout_ms=c_uint32,
        operations=c_uint32,
        leases=c_uint32,
        locks=c_uint32,
        watches=c_uint32,
        on_notice=c_void_p,
        on_taken=c_void_p,
        context=c_void_p,
        size=c_size_t,
        background=c_uint32,
        reserved=c_uint32,
        credentials=c_char_p,
        accept_open=c_uint32,
    )


class LeaseOptions(Sized):
    _fields_ = _fields(
        ttl_ms=c_uint64,
        margin_ms=c_uint64,
        delay_ms=c_uint32,
        on_lost=c_void_p,
        context=c_void_p,
        size=c_size_t,
        note=c_char_p,
        program=c_char_p,
        process=c_uint32,
    )


class LockOptions(Sized):
    _fields_ = _fields(
        wait_ms=c_uint64, keep_ms=c_uint64, on_wanted=c_void_p, context=c_void_p, size=c_size_t, shared=c_uint32
    )


class CampaignOptions(Sized):
    _fields_ = _fields(
        policy=c_int, priority=c_uint32, wait_ms=c_uint64, value=c_char_p, value_length=c_uint32, size=c_size_t
    )


class PutOptions(Sized):
    _fields_ = _fields(how=c_int, version=c_uint64, lease=c_uint64, size=c_size_t)


class WatchOptions(Sized):
    _fields_ = _fields(
        space=c_int,
        name=c_char_p,
        prefix=c_bool,
        start=c_uint64,
        on_event=c_void_p,
        on_end=c_void_p,
        context=c_void_p,
        size=c_size_t,
    )


class KeyWatchOptions(Sized):
    _fields_ = _fields(
        size=c_size_t,
        name=c_char_p,
        name_length=c_size_t,
        prefix=c_uint32,
        present=c_uint32,
        start=c_uint64,
        buffer=c_void_p,
        buffer_bytes=c_size_t,
        on_event=c_void_p,
        on_end=c_void_p,
        context=c_void_p,
    )


class Request(Sized):
    _fields_ = _fields(
        size=c_size_t,
        operation=c_uint32,
        mode=c_uint16,
        space=c_uint16,
        name=c_char_p,
        name_length=c_size_t,
        value=c_char_p,
        value_length=c_size_t,
        txn=c_void_p,
        count=c_uint32,
        endpoint=c_uint32,
        lease=c_uint64,
        version=c_uint64,
        number=c_int64,
    )


class Scan(Sized):
    _fields_ = _fields(
        size=c_size_t,
        start=c_char_p,
        start_length=c_size_t,
        end=c_char_p,
        end_length=c_size_t,
        most=c_uint32,
        after=c_uint16,
        names_only=c_uint16,
    )


class Step(ctypes.Structure):
    _fields_ = _fields(
        kind=c_uint8,
        flags=c_uint8,
        tag=c_uint8,
        reserved=c_uint8 * 5,
        name=c_char_p,
        name_length=c_size_t,
        value=c_char_p,
        value_length=c_size_t,
        number=c_uint64,
        amount=c_uint64,
    )


class Txn(ctypes.Structure):
    _fields_ = _fields(status=c_int, counts=c_uint32, length=c_uint32, bytes=c_uint64 * 128)


def _function(name: str, result: Any, *arguments: Any) -> Any:
    function = library["conclave_" + name]
    function.restype, function.argtypes = result, arguments
    return function


def _start(name: str, *arguments: Any) -> Any:
    return _function(name, c_int, c_void_p, *arguments, c_void_p, c_void_p)


def _part(name: str, *arguments: Any) -> Any:
    return _function("txn_" + name, None, c_void_p, *arguments)


def _callback(name: str) -> int | None:
    return ctypes.cast(library["conclave_mailbox_" + name], c_void_p).value


ON_DONE, ON_EVENT, ON_END, ON_LOST, ON_TAKEN = map(_callback, ("done", "event", "end", "lost", "taken"))
ON_WANTED = _callback("wanted")

post = _function("mailbox_post", None, c_uint64, ctypes.py_object)
take = _function("mailbox_take", c_size_t, c_void_p, c_int64)
MESSAGE_BYTES: int = _function("mailbox_room", c_size_t)()
VERSION: str = _function("mailbox_version", c_char_p)().decode()

status_name = _function("status_name", c_char_p, c_int)
status_sentence = _function("status_sentence", c_char_p, c_int)
what_name = _function("what_name", c_char_p, c_int)
problem = _function("problem", c_char_p, c_void_p)
group_of = _function("group_of_bytes", c_uint32, c_char_p, c_size_t, c_uint32)
prefix_end = _function("prefix_end", c_size_t, c_char_p, c_size_t, c_char_p)
name_end = _function("name_end", c_size_t, c_char_p, c_size_t, c_char_p)
handles_open = _function("handles_open_v1", c_int, c_void_p, c_void_p, c_char_p)
handles_close = _function("mailbox_close", None, c_void_p)
handles_count = _function("handles_count", c_uint32, c_void_p)
handles_at = _function("handles_at", c_void_p, c_void_p, c_uint32)
lease_remaining_ms = _function("mailbox_remaining_ms", c_uint64, c_void_p, c_uint32, c_uint64)
lease_forget = _function("lease_forget", c_int, c_void_p, c_uint64)
counter_name = _function("client_counter_name", c_char_p, c_uint32)
counter = _function("client_counter", c_uint64, c_void_p, c_uint32)
guard_admit = _function("guard_admit", c_bool, c_void_p, c_uint64)
watch_open = _function("watch_open_v1", c_int, c_void_p, c_void_p, c_void_p)
key_watch_open = _function("key_watch_open_v1", c_int, c_void_p, c_void_p, c_void_p)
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
acquire_all = _start("lock_acquire_all_start", c_void_p, c_uint32, c_uint64, c_uint64)
acquire = _start("lock_acquire_with_start_v1", c_char_p, c_uint64, c_void_p)
cancel = _function("lock_cancel_with", c_int, c_void_p, c_void_p)
give_back = _function("lock_give_back", c_int, c_void_p, c_char_p, c_uint64)
upgrade = _start("lock_upgrade_start", c_char_p, c_uint64, c_uint64, c_uint64)
downgrade = _start("lock_downgrade_start", c_char_p, c_uint64, c_uint64)
take_permit = _start("semaphore_acquire_start", c_char_p, c_uint32, c_uint64, c_uint64)
release = _start("lock_release_under_start", c_char_p, c_uint64, c_uint64)
campaign = _start("campaign_start_v1", c_char_p, c_uint64, c_void_p)
proclaim = _start("proclaim_start", c_char_p, c_uint64, c_char_p, c_uint32)
resign = _start("resign_start", c_char_p, c_uint64)
leader = _start("leader_start", c_char_p)
call = _start("call_v1", c_void_p)
commit = _start("commit_start", c_void_p, c_uint32)
read = _start("read_start", c_char_p, c_size_t, c_void_p, c_size_t)
scan = _start("scan_start_v1", c_void_p)
cluster_time = _start("time_start")
decide = _start("decide_start", c_char_p, c_char_p, c_uint32)
decided = _start("decided_start", c_char_p)
forget = _start("forget_start", c_char_p, c_uint64)
txn = _start("txn_start", c_void_p)
txn_if_version = _part("if_version", c_char_p, c_int, c_uint64)
txn_if_revision = _part("if_revision", c_char_p, c_int, c_uint64)
txn_if_value = _part("if_value", c_char_p, c_int, c_char_p, c_uint32)
txn_if_lock = _part("if_lock", c_char_p, c_uint64)
txn_if_leader = _part("if_leader", c_char_p, c_uint64)
txn_get = _part("get", c_char_p)
txn_put = _part("put_v1", c_char_p, c_char_p, c_uint32, c_void_p)
txn_delete = _part("delete", c_char_p)
txn_add = _part("add", c_char_p, c_int64)
txn_else = _part("else")

# For locks, and for elections.
_KINDS = ("lock", "election")
check = [_start(kind + "_check_start", c_char_p, c_uint64) for kind in _KINDS]
force_release = [_start(kind + "_force_release_start", c_char_p, c_uint64) for kind in _KINDS]
holders = [_start(kind + "_holders_start", c_char_p) for kind in _KINDS]
queue = [_start(kind + "_queue_start", c_char_p, c_uint64) for kind in _KINDS]

# From libc. Green threads replace the functions of `os`.
eventfd, eventfd_read, eventfd_write = library.eventfd, library.eventfd_read, library.eventfd_write
eventfd_write.argtypes = c_int, c_uint64

Item = tuple[Any, ...]  # of a list: a name, a value, and the numbers that mailbox.c gives its kind


class Answer(NamedTuple):
    """A result, an event, or news about a lease."""

    items: list[Item]
    name: bytes = b""
    value: bytes = b""
    context: int = 0
    status: int = 0
    revision: int = 0
    token: int = 0
    lease: int = 0
    version: int = 0
    detail: int = 0  # of an event: what happened. Of a result: `ours` or `succeeded`
    read_at: int = 0  # `index`
    total: int = 0  # `count`
    next: int = 0
    sum: int = 0  # see signed()
    ttl_ms: int = 0
    remaining_ms: int = 0
    renewed_low: int = 0
    renewed_high: int = 0
    time_ms: int = 0
    group: int = 0  # set by the receiver


def signed(number: int) -> int:
    return number - 2**64 if number >= 2**63 else number


_RECORD = struct.Struct("=2HI")
_NUMBERS = [struct.Struct(f"={count}Q") for count in range(17)]


def parse(data: bytes) -> Answer:
    records, at = [], 0
    while at < len(data):
        count, name_length, value_length = _RECORD.unpack_from(data, at)
        numbers = _NUMBERS[count].unpack_from(data, at + _RECORD.size)
        name = at + _RECORD.size + 8 * count
        value = name + name_length
        at = value + value_length
        records.append((data[name:value], data[value:at]) + numbers)
    return Answer(records[1:], *records[0])
