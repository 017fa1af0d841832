"""The C library through ctypes, and the thread that delivers its messages (python/mailbox.c)."""
from __future__ import annotations

import ctypes
import itertools
import os
import struct
import threading
import traceback
from ctypes import c_bool, c_char_p, c_int, c_int64, c_size_t, c_uint32, c_uint64, c_void_p
from pathlib import Path
from typing import Any, Callable, NamedTuple

library = ctypes.CDLL(str(Path(__file__).with_name("_conclave.so")))
FOREVER = 2**64 - 1
ERROR_BYTES = 256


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


def _function(name: str, result: Any, *arguments: Any) -> Any:
    function = library["conclave_" + name]
    function.restype, function.argtypes = result, arguments
    return function


def _start(name: str, *arguments: Any) -> Any:
    return _function(name, c_int, c_void_p, *arguments, c_void_p, c_void_p)


def _callback(name: str) -> int | None:
    return ctypes.cast(library["conclave_mailbox_" + name], c_void_p).value


ON_DONE, ON_EVENT, ON_END, ON_LOST, ON_TAKEN = map(_callback, ("done", "event", "end", "lost", "taken"))

status_name = _function("status_name", c_char_p, c_int)
status_sentence = _function("status_sentence", c_char_p, c_int)
what_name = _function("what_name", c_char_p, c_int)
problem = _function("problem", c_char_p, c_void_p)
group_of = _function("group_of", c_uint32, c_char_p, c_uint32)
handles_open = _function("handles_open_v1", c_int, c_void_p, c_void_p, c_char_p)
handles_close = _function("handles_close", None, c_void_p)
handles_count = _function("handles_count", c_uint32, c_void_p)
handles_at = _function("handles_at", c_void_p, c_void_p, c_uint32)
lease_remaining_ms = _function("lease_remaining_ms", c_uint64, c_void_p, c_uint64)
watch_open = _function("watch_open_v1", c_int, c_void_p, c_void_p, c_void_p)
watch_close = _function("watch_close", c_int, c_void_p, c_uint64)
lease_open = _start("lease_open_start_v1", c_void_p)
lease_close = _start("lease_close_start", c_uint64)
acquire = _start("lock_acquire_start", c_char_p, c_uint64, c_uint64)
share = _start("lock_share_start", c_char_p, c_uint64, c_uint64)
take_permit = _start("semaphore_acquire_start", c_char_p, c_uint32, c_uint64, c_uint64)
release = _start("lock_release_under_start", c_char_p, c_uint64, c_uint64)
campaign = _start("campaign_start_v1", c_char_p, c_uint64, c_void_p)
proclaim = _start("proclaim_start", c_char_p, c_uint64, c_char_p, c_uint32)
resign = _start("resign_start", c_char_p, c_uint64)
leader = _start("leader_start", c_char_p)
put = _start("put_start_v1", c_char_p, c_char_p, c_uint32, c_void_p)
get = _start("get_start", c_char_p)
delete = _start("delete_start", c_char_p, c_uint64)
add = _start("add_start", c_char_p, c_int64)
decide = _start("decide_start", c_char_p, c_char_p, c_uint32)
key_range = _start("range_start", c_char_p, c_char_p, c_uint32, c_bool)


class Record(NamedTuple):
    context: int
    token: int
    lease: int
    revision: int
    version: int
    sum: int
    status: int
    what: int
    name: bytes
    value: bytes


Message = list[Record]
_RECORD = struct.Struct("=5Qq4H")


def _parse(data: bytes) -> Message:
    records, at = [], 0
    while at < len(data):
        numbers = _RECORD.unpack_from(data, at)
        name = at + _RECORD.size
        value = name + numbers[-2]
        at = value + numbers[-1]
        records.append(Record._make(numbers[:-2] + (data[name:value], data[value:at])))
    return records


class Mailbox:
    """Passes each message to the function that is registered for its context, on one thread."""

    def __init__(self) -> None:
        self._contexts = itertools.count(1)
        self._receivers: dict[int, Callable[[Message], None]] = {}
        self._not_started = [True]

    def register(self, receiver: Callable[[Message], None]) -> int:
        context = next(self._contexts)
        self._receivers[context] = receiver
        return context

    def unregister(self, context: int) -> None:
        self._receivers.pop(context, None)

    def start(self) -> None:
        try:
            self._not_started.pop()
        except IndexError:
            return
        threading.Thread(target=self._deliver, name="conclave-mailbox", daemon=True).start()

    def forked(self) -> None:
        library.conclave_mailbox_forked()
        self._receivers.clear()
        self._not_started = [True]

    def _deliver(self) -> None:
        take = _function("mailbox_take", c_size_t, c_void_p)
        room = ctypes.create_string_buffer(_function("mailbox_room", c_size_t)())
        while True:
            message = _parse(ctypes.string_at(room, take(room)))
            try:
                self._receivers.get(message[0].context, lambda _: None)(message)
            except Exception:  # all other operations depend on this thread
                traceback.print_exc()


mailbox = Mailbox()
os.register_at_fork(after_in_child=mailbox.forked)
