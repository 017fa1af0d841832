"""Results, and the conversion of arguments. ctypes itself would cut off what does not fit."""
from __future__ import annotations

import math
from typing import Literal, NamedTuple, Union

from ._errors import InvalidArgument

Value = Union[str, bytes]
Space = Literal["lock", "election", "key", "decision"]
Policy = Literal["fifo", "priority", "preempt"]
_TEXT_BYTES_MAX = 255
_DAY_S = 86400


class Key(NamedTuple):
    name: str
    value: bytes
    version: int
    revision: int
    lease: int  # 0: none


class Written(NamedTuple):
    version: int
    revision: int


class Leader(NamedTuple):
    value: bytes
    token: int


class Event(NamedTuple):
    what: str  # put, deleted, ended; granted, released, forced, preempted, proclaimed; decided
    name: str
    value: bytes
    revision: int
    version: int  # of a key
    token: int  # of a lock or leader


def encode_text(text: str, what: str = "name", least: int = 1) -> bytes:
    encoded = text.encode("utf-8", "surrogateescape")
    if not least <= len(encoded) <= _TEXT_BYTES_MAX or b"\0" in encoded:
        raise InvalidArgument(f"A {what} has {least} to {_TEXT_BYTES_MAX} bytes, and no zero byte.", "bad_request")
    return encoded


def decode_text(text: bytes) -> str:
    return text.decode("utf-8", "surrogateescape")


def encode_value(value: Value) -> bytes:
    return value.encode() if isinstance(value, str) else bytes(memoryview(value))


def in_range(what: str, number: int, least: int, most: int) -> int:
    if not least <= number <= most:
        raise InvalidArgument(f"{what} must be from {least} to {most}, not {number}.", "bad_request")
    return number


def to_ms(what: str, seconds: float, least: float = 0, most: float = _DAY_S) -> int:
    if not least <= seconds <= most:
        raise InvalidArgument(f"{what} must be from {least} to {most} seconds, not {seconds}.", "bad_request")
    return math.ceil(seconds * 1000)


def choice(what: str, word: str, words: tuple[str, ...]) -> int:
    if word not in words:
        raise InvalidArgument(f"{what} must be one of {', '.join(words)}, not {word!r}.", "bad_request")
    return words.index(word)
