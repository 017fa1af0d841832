"""Reads keys of any size, and lists of keys or decisions. Some of these coroutines become methods of the clients."""
from __future__ import annotations

import contextlib
import ctypes
import os
from typing import Any, Iterable

from . import _native
from ._connection import Link
from ._errors import InvalidArgument, NotFound
from ._native import Answer
from ._values import Key, Keys, LeaseId, Name, decode_text, encode_name, in_range

_FIRST_BUFFER_BYTES = 65536  # most large values fit
_LENGTH, _DEADLINE = 6, 7  # positions in an item


def end_of(function: Any, name: bytes) -> bytes:
    """function: _native.prefix_end or _native.name_end."""
    end = ctypes.create_string_buffer(255)
    length: int = function(name, len(name), end)
    return end.raw[:length]


def shared_prefix(start: bytes, end: bytes) -> bytes:
    """What all names of a range begin with."""
    shared = os.path.commonprefix([start, end]) or b""
    longer = start[: len(shared) + 1]
    return longer if end and end_of(_native.prefix_end, longer) == end else shared


def _key(item: _native.Item, group: int, now_ms: int = 0) -> Key:
    name, value, version, revision, lease, created, _, deadline_ms, tag = item
    key = Key(decode_text(name), value, version, revision, lease and LeaseId(lease, group))
    key.created = created
    if now_ms:
        key.tag, key.ttl = tag, max(deadline_ms - now_ms, 0) / 1000 if deadline_ms else None
    return key


async def _read(link: Link, name: bytes, room: int) -> Answer:
    """If the value needs more room, the item lacks it."""
    try:
        return await link.read(_native.read, name, len(name), ctypes.create_string_buffer(room), room)
    except InvalidArgument as error:
        if error.status != "too_large":
            raise
        return error._answer


async def _read_whole(link: Link, name: bytes, room: int = _FIRST_BUFFER_BYTES) -> _native.Item:
    while (answer := await _read(link, name, room)).status != 0:
        room = answer.items[0][_LENGTH] + 1
    return answer.items[0]


async def look_up(link: Link, name: bytes) -> Key | None:
    """Reads a key without its value."""
    try:
        return _key((await _read(link, name, 0)).items[0], link.group_of(name))
    except NotFound:
        return None


async def get(link: Link, name: Name) -> Key | None:
    """Reads a key. None: it does not exist."""
    encoded = encode_name(name)
    with contextlib.suppress(NotFound):
        try:
            answer = await link.ask(_native.OP_GET, encoded, space=_native.SPACE_KEY)
            return _key(answer.items[0], answer.group)
        except InvalidArgument as error:
            if error.status != "too_large":
                raise
        return _key(await _read_whole(link, encoded), link.group_of(encoded))
    return None


async def _time_ms(link: Link, where: bytes | int) -> int:
    return max((await link.request(_native.cluster_time, where, reads=True)).time_ms, 1)


async def key_remaining(link: Link, name: Name) -> float | None:
    """Reads after what time a key expires. None: it has no TTL. Raises NotFound."""
    encoded = encode_name(name)
    item = (await _read(link, encoded, 0)).items[0]
    return _key(item, 0, await _time_ms(link, encoded)).ttl if item[_DEADLINE] else None


# Lists.


def _most(limit: int | None, found: Keys) -> int:
    return 0 if limit is None else min(limit - len(found), 2**16 - 1)


async def _add_large(link: Link, found: Keys, item: _native.Item, group: int, now_ms: int = 0) -> None:
    room = item[_LENGTH] + 1 if item[_LENGTH] else _FIRST_BUFFER_BYTES
    with contextlib.suppress(NotFound):
        found.append(_key(await _read_whole(link, item[0], room), group, now_ms))


async def list_group(link: Link, mode: int, group: int, prefix: bytes, after: bytes, limit: int | None) -> Keys:
    """mode: _native.RANGE_NAMES and RANGE_DECISIONS."""
    found = Keys()
    while limit is None or len(found) < limit:
        try:
            page = await link.ask(_native.OP_RANGE, prefix, after, mode=mode, group=group, count=_most(limit, found))
            found += (_key(item, group) for item in page.items)
        except InvalidArgument as error:
            if error.status != "too_large":
                raise
            page = await link.ask(_native.OP_RANGE, prefix, after, mode=_native.RANGE_NAMES, group=group, count=1)
            for item in page.items:
                await _add_large(link, found, item, group)
        if found.revision is None:
            found.revision = page.read_at  # of the oldest page
        found.total = page.total
        if len(page.items) in (0, page.total):
            break
        after = page.items[-1][0]
    return found


async def _scan_group(link: Link, group: int, start: bytes, end: bytes, limit: int | None, names_only: bool) -> Keys:
    found, now_ms = Keys(), await _time_ms(link, group)
    while limit is None or len(found) < limit:
        scan = _native.Scan(start=start, start_length=len(start), end=end, end_length=len(end), names_only=names_only)
        scan.most, scan.after = _most(limit, found), found.revision is not None
        page = await link.request(_native.scan, group, ctypes.byref(scan), reads=True)
        if found.revision is None:
            found.revision, found.total = page.read_at, page.total
        for item in page.items:
            if len(item[1]) == item[_LENGTH]:
                found.append(_key(item, group, now_ms))
            else:
                await _add_large(link, found, item, group, now_ms)
        if len(page.items) in (0, page.total):
            break
        start = page.items[-1][0]
    return found


def _merged(lists: list[Keys], limit: int | None) -> Keys:
    found = Keys(sorted((key for keys in lists for key in keys), key=lambda key: key.raw_name)[:limit])
    found.total = sum(keys.total for keys in lists)
    found.revision = lists[0].revision if len(lists) == 1 else None
    return found


async def _groups(link: Link, prefix: bytes, limit: int | None) -> Iterable[int]:
    if limit is not None:
        in_range("limit", limit, 1)
    await link.connect()
    return link.groups_of_prefix(prefix)


async def _list(link: Link, mode: int, prefix: Name, after: Name, limit: int | None, names_only: bool) -> Keys:
    start, last = encode_name(prefix, "prefix", 0), encode_name(after, "name", 0)
    mode |= _native.RANGE_NAMES if names_only else 0
    groups = await _groups(link, start, limit)
    return _merged([await list_group(link, mode, group, start, last, limit) for group in groups], limit)


async def keys(
    link: Link, prefix: Name = "", *, after: Name = "", limit: int | None = None, names_only: bool = False
) -> Keys:
    """Reads the keys with a prefix, sorted by name. A long list is not read atomically: see Keys.revision."""
    return await _list(link, 0, prefix, after, limit, names_only)


async def decisions(
    link: Link, prefix: str = "", *, after: str = "", limit: int | None = None, names_only: bool = False
) -> Keys:
    """Lists decisions, as keys() lists keys."""
    return await _list(link, _native.RANGE_DECISIONS, prefix, after, limit, names_only)


async def scan(
    link: Link, start: Name = "", end: Name = "", *, limit: int | None = None, names_only: bool = False
) -> Keys:
    """Like keys(), for those from `start` up to, but not including, `end`. Empty means no bound.

    Each key also has its `ttl` and `tag`.
    """
    first, last = encode_name(start, "name", 0), encode_name(end, "name", 0)
    groups = await _groups(link, shared_prefix(first, last), limit)
    return _merged([await _scan_group(link, group, first, last, limit, bool(names_only)) for group in groups], limit)
