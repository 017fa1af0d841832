"""Reads keys, and lists of keys or decisions. Some of these coroutines become methods of the clients."""

from __future__ import annotations

import ctypes
import functools
import os
from typing import Any, NamedTuple

from . import _native
from ._connection import Link, lease_id
from ._errors import NotFound, invalid
from ._values import Key, Keys, Name, decode_text, encode_name, in_range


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


def _key(item: _native.Item, group: int) -> Key:
    name, value, version, revision, lease, created, _, _ = item
    key = Key(decode_text(name), value, version, revision, lease and lease_id(lease, group))
    key.created = created
    return key


def _timed_key(item: _native.Item, group: int, now_ms: int) -> Key:
    key, (deadline_ms, tag) = _key(item, group), item[-2:]
    key.tag, key.ttl = tag, max(deadline_ms - now_ms, 0) / 1000 if deadline_ms else None
    return key


async def _time_ms(link: Link, where: bytes | int) -> int:
    return (await link.request(_native.TIME, where, reads=True)).time_ms


async def get(link: Link, name: Name) -> Key | None:
    """Reads a key. None: it does not exist."""
    try:
        answer = await link.read(_native.GET, encode_name(name))
    except NotFound:
        return None
    return _key(answer.items[0], answer.group)


async def key_remaining(link: Link, name: Name) -> float | None:
    """Reads after what time a key expires. None: it has no TTL. Raises NotFound."""
    encoded = encode_name(name)
    item = (await link.read(_native.GET, encoded, flags=_native.NO_VALUES | _native.DEADLINE)).items[0]
    return _timed_key(item, 0, await _time_ms(link, encoded)).ttl if item[-2] else None


# Lists.


class Query(NamedTuple):
    name: bytes  # a prefix, or the start of a range
    end: bytes | None = None  # of a range
    after: bytes = b""
    limit: int | None = None
    names_only: bool = False
    of_decisions: bool = False


async def _page(link: Link, group: int, query: Query, after: bytes, most: int) -> _native.Answer:
    flags = (_native.NO_VALUES if query.names_only else 0) | (0 if query.end is None else _native.RANGE)
    ask = functools.partial(link.request, reads=True, flags=flags, permits=most)
    if query.of_decisions:
        return await ask(_native.DECISIONS, group, query.name, after)
    return await ask(_native.LIST, group, query.name, query.end or b"", after=after, after_length=len(after))


async def list_group(link: Link, group: int, query: Query) -> Keys:
    found, after, limit = Keys(), query.after, query.limit
    now_ms = None if query.end is None else await _time_ms(link, group)
    while limit is None or len(found) < limit:
        page = await _page(link, group, query, after, 0 if limit is None else min(limit - len(found), 2**32 - 1))
        if found.revision is None:
            found.revision, found.total = page.read_at, page.total
        found += (_key(item, group) if now_ms is None else _timed_key(item, group, now_ms) for item in page.items)
        if not page.more:
            break
        after = page.items[-1][0]
    return found


async def _list(link: Link, query: Query) -> Keys:
    if query.limit is not None:
        in_range("limit", query.limit, 1)
    await link.connect()
    prefix = query.name if query.end is None else shared_prefix(query.name, query.end)
    lists = [await list_group(link, group, query) for group in link.groups_of_prefix(prefix)]
    found = Keys(sorted((key for keys in lists for key in keys), key=lambda key: key.raw_name)[: query.limit])
    found.total = sum(keys.total for keys in lists)
    found.revision = lists[0].revision if len(lists) == 1 else None
    return found


async def keys(
    link: Link, prefix: Name = "", *, after: Name = "", limit: int | None = None, names_only: bool = False
) -> Keys:
    """Reads the keys with a prefix, sorted by name. Those of one group are the state of one revision."""
    start, last = encode_name(prefix, "prefix", 0), encode_name(after, "name", 0)
    return await _list(link, Query(start, None, last, limit, bool(names_only)))


async def decisions(
    link: Link, prefix: str = "", *, after: str = "", limit: int | None = None, names_only: bool = False
) -> Keys:
    """Lists decisions, as keys() lists keys."""
    start, last = encode_name(prefix, "prefix", 0), encode_name(after, "name", 0)
    if b"\0" in start + last:
        raise invalid("Only the name of a key can contain a zero byte.")
    return await _list(link, Query(start, None, last, limit, bool(names_only), of_decisions=True))


async def scan(
    link: Link, start: Name = "", end: Name = "", *, limit: int | None = None, names_only: bool = False
) -> Keys:
    """Like keys(), for those from `start` up to, but not including, `end`. Empty means no bound.

    Each key also has its `ttl` and `tag`.
    """
    first, last = encode_name(start, "name", 0), encode_name(end, "name", 0)
    return await _list(link, Query(first, last, b"", limit, bool(names_only)))
