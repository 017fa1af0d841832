"""Results, and the conversion of arguments. ctypes itself would cut off what does not fit."""
from __future__ import annotations

import enum
import math
import operator
import time
from typing import Any, Literal, NamedTuple

from ._errors import InvalidArgument, invalid

Value = str | bytes
Name = str | bytes  # of a key. Only bytes can contain a zero byte
Space = Literal["lock", "election", "key", "decision"]
Policy = Literal["fifo", "priority", "preempt"]
NUMBER_MAX = 2**64 - 1
_TEXT_BYTES_MAX = 255
VALUE_BYTES_MAX = 1024
LARGE_BYTES_MAX = 1536 * 1024  # of the value of a key
_DAY_S = 86400
LONG_TTL_S_MAX = 2**32 - 1


class Omitted(enum.Enum):
    """The default of arguments that take a token. None is no such default, because a failed acquire() returns it."""

    OMITTED = enum.auto()

    def __repr__(self) -> str:
        return "..."


OMITTED = Omitted.OMITTED


def given(what: str, argument: object) -> Any:
    """Returns the argument, or None if it was left out."""
    if argument is None:
        raise TypeError(f"{what} is None, so nothing was changed: check that acquire() gave a token, or leave it out.")
    return None if isinstance(argument, Omitted) else argument


class LeaseId(int):
    """The number of a lease. It means something else in each group of a cluster, so it knows its `group`."""

    group: int

    def __new__(cls, number: int, group: int = 0) -> LeaseId:
        lease = super().__new__(cls, number)
        lease.group = group
        return lease


# Programs unpack Key, Leader and Event, so their further attributes are not part of the tuple.


class _Key(NamedTuple):
    name: str
    value: bytes
    version: int
    revision: int
    lease: int  # 0: none


class Key(_Key):
    created = 0  # a revision
    tag = 0  # only from scan()
    ttl: float | None = None  # only from scan(): the time that remained. None: the key does not expire

    @property
    def raw_name(self) -> bytes:
        return self.name.encode("utf-8", "surrogateescape")


class Keys(list[Key]):
    """A list of keys. A watch with start=revision + 1 reports every change that the list lacks."""

    revision: int | None = None  # None: the keys belong to several groups, which have their own revisions
    total = 0  # keys with the prefix, whatever the limit


class Written(NamedTuple):
    version: int  # rarely 0, which means not known: during an upgrade, or if the cluster is full
    revision: int


class Committed(NamedTuple):
    revision: int  # if no key has changed: of the last change of any key
    changed: int  # keys


class Decision(bytes):
    """A value that was decided."""

    revision = 0
    ours = False  # this call has made the decision


class _Leader(NamedTuple):
    value: bytes
    token: int


class Leader(_Leader):
    lease = 0


class _Event(NamedTuple):
    what: str  # put, put_unread, deleted, ended; granted, released, forced, preempted, proclaimed; decided
    name: str
    value: bytes
    revision: int
    version: int  # of a key
    token: int  # of a lock or leader


class Event(_Event):
    lease = 0

    @property
    def raw_name(self) -> bytes:
        return self.name.encode("utf-8", "surrogateescape")


class Holder(NamedTuple):
    """The program that has opened a lease, in its own words. Empty: it is not known."""

    host: str = ""
    user: str = ""
    program: str = ""
    note: str = ""
    process: int = 0


class Claim(NamedTuple):
    """A holder or waiter of a lock, or a leader or candidate of an election."""

    name: str
    token: int  # 0 while it waits
    lease: int  # 0: the lease has ended, and its delay still runs
    mode: str  # exclusive, shared, permit; or the policy of an election
    since: float  # for how long it has held or waited
    permits: int
    priority: int
    holder: Holder


class LeaseInfo(NamedTuple):
    id: LeaseId
    remaining: float
    ttl: float
    delay: float
    claims: int
    keys: int


def encode_text(text: str, what: str = "name", least: int = 1) -> bytes:
    if not isinstance(text, str):
        raise TypeError(f"A {what} must be str, not {type(text).__name__}.")
    encoded = text.encode("utf-8", "surrogateescape")
    if not least <= len(encoded) <= _TEXT_BYTES_MAX or b"\0" in encoded:
        raise invalid(f"A {what} has {least} to {_TEXT_BYTES_MAX} bytes, and no zero byte.")
    return encoded


def encode_name(name: Name, what: str = "name", least: int = 1) -> bytes:
    """For the name of a key."""
    if isinstance(name, str):
        if "\0" in name:
            raise invalid(f"A {what} with a zero byte must be bytes, such as the raw_name of a Key.")
        return encode_text(name, what, least)
    if not isinstance(name, bytes):
        raise TypeError(f"A {what} must be str or bytes, not {type(name).__name__}.")
    if not least <= len(name) <= _TEXT_BYTES_MAX:
        raise invalid(f"A {what} has {least} to {_TEXT_BYTES_MAX} bytes, not {len(name)}.")
    return name


def decode_text(text: bytes) -> str:
    return text.decode("utf-8", "surrogateescape")


def encode_value(value: Value, most: int = VALUE_BYTES_MAX) -> bytes:
    try:
        data = value.encode() if isinstance(value, str) else bytes(memoryview(value))
    except TypeError:
        raise TypeError(f"A value must be str or bytes, not {type(value).__name__}.") from None
    if len(data) > most:
        raise InvalidArgument(f"A value has at most {most} bytes, not {len(data)}.", "too_large")
    return data


def in_range(what: str, number: int, least: int, most: int = NUMBER_MAX) -> int:
    if not hasattr(number, "__index__"):
        raise TypeError(f"{what} must be int, not {type(number).__name__}.")
    if not least <= operator.index(number) <= most:
        raise invalid(f"{what} must be from {least} to {most}, not {number}.")
    return number


def in_int64(what: str, number: int) -> int:
    return in_range(what, number, -(2**63), 2**63 - 1)


def in_seconds(what: str, seconds: float) -> float:
    if not hasattr(seconds, "__float__"):
        raise TypeError(f"{what} must be a number of seconds, not {type(seconds).__name__}.")
    return seconds


def to_ms(what: str, seconds: float, least: float = 0, most: float = _DAY_S) -> int:
    if not least <= in_seconds(what, seconds) <= most:
        raise invalid(f"{what} must be from {least} to {most} seconds, not {seconds}.")
    return math.ceil(seconds * 1000)


def deadline_of(what: str, seconds: float | None) -> float | None:
    """A time of time.monotonic(). None: no limit."""
    return None if seconds is None else time.monotonic() + to_ms(what, seconds) / 1000


def is_over(deadline: float | None) -> bool:
    return deadline is not None and time.monotonic() >= deadline


def choice(what: str, word: str, words: tuple[str, ...]) -> int:
    if word not in words:
        raise invalid(f"{what} must be one of {', '.join(words)}, not {word!r}.")
    return words.index(word)
