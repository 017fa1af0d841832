"""Reads and writes, as flows (see _connection.py)."""
from __future__ import annotations

import ctypes

from . import _native
from ._connection import Connection, Flow
from ._errors import NotFound
from ._native import Record
from ._values import Key, Leader, Value, Written, decode_text, encode_text, encode_value, in_range

_NUMBER_MAX = 2**64 - 1


def _key(record: Record) -> Key:
    return Key(decode_text(record.name), record.value, record.version, record.revision, record.lease)


def get(connection: Connection, name: str) -> Flow[Key | None]:
    try:
        return _key((yield from connection.request(_native.get, encode_text(name)))[1])
    except NotFound:
        return None


def put(connection: Connection, name: str, value: Value, if_version: int | None, lease: int) -> Flow[Written]:
    options = _native.PutOptions(
        how=if_version == 0, version=in_range("if_version", if_version or 0, 0, _NUMBER_MAX), lease=lease
    )
    data = encode_value(value)
    result = (yield from connection.request(_native.put, encode_text(name), data, len(data), ctypes.byref(options)))[0]
    return Written(result.version, result.revision)


def delete(connection: Connection, name: str, if_version: int | None) -> Flow[bool]:
    version = 0 if if_version is None else in_range("if_version", if_version, 1, _NUMBER_MAX)
    try:
        yield from connection.request(_native.delete, encode_text(name), version)
        return True
    except NotFound:
        return False


def add(connection: Connection, name: str, number: int) -> Flow[int]:
    addend = in_range("number", number, -(2**63), 2**63 - 1)
    return (yield from connection.request(_native.add, encode_text(name), addend))[0].sum


def decide(connection: Connection, name: str, value: Value) -> Flow[bytes]:
    data = encode_value(value)
    return (yield from connection.request(_native.decide, encode_text(name), data, len(data)))[0].value


def leader(connection: Connection, name: str) -> Flow[Leader | None]:
    try:
        result = (yield from connection.request(_native.leader, encode_text(name)))[0]
        return Leader(result.value, result.token)
    except NotFound:
        return None


def keys(connection: Connection, prefix: str) -> Flow[list[Key]]:
    start = encode_text(prefix, "prefix", 0)
    found: list[Record] = []
    yield connection.connect()
    for group in range(connection.groups):
        after = b""
        while page := (yield from connection.request(_native.key_range, start, after, 0, False, group=group))[1:]:
            found += page
            after = page[-1].name
    return [_key(record) for record in sorted(found, key=lambda record: record.name)]
