"""Keys, counters and decisions. These coroutines become methods of the clients."""
from __future__ import annotations

import ctypes
import re

from . import _native, txn
from ._connection import Link
from ._errors import LockLost, Mismatch, NotFound, Unavailable, UnknownOutcome, invalid
from ._grants import AnyLease, grant_of, lease_for, plain_numbers_explained
from ._native import Answer
from ._transactions import Fence, check_fences, fenced, put_mode
from ._values import Decision, Key, Keys, LeaseId, Value, Written, decode_text, encode_text, encode_value
from ._values import OMITTED, Omitted, given, in_int64, in_range


def _key(item: _native.Item, group: int) -> Key:
    name, value, version, revision, lease, created = item
    key = Key(decode_text(name), value, version, revision, lease and LeaseId(lease, group))
    key.created = created
    return key


async def get(link: Link, name: str) -> Key | None:
    """Reads a key. None: it does not exist."""
    encoded = encode_text(name)
    try:
        answer = await link.read(_native.get, encoded)
    except NotFound:
        return None
    return _key(answer.items[0], answer.group)


async def _put(link: Link, name: str, value: Value, how: int, version: int, lease: AnyLease | None) -> Answer:
    encoded, data = encode_text(name), encode_value(value)
    began = await link.connect()
    options = _native.PutOptions(how=how, version=version, lease=lease_for(link, lease, encoded))
    with plain_numbers_explained(lease):
        return await link.request(_native.put, encoded, encoded, data, len(data), ctypes.byref(options), began=began)


async def put(
    link: Link,
    name: str,
    value: Value,
    *,
    if_version: int | None = None,
    if_exists: bool | None = None,
    if_token: Fence | Omitted = OMITTED,
    lease: AnyLease | None = None,
) -> Written:
    """Writes a key.

    if_version: raise Conflict unless it has this version; 0: unless it is new.
    if_exists: True raises NotFound unless it exists, and False raises Conflict if it does.
    if_token: raise LockLost unless this token still holds its lock or leads.
    lease: delete the key when this lease ends, or the lock of this token. A token also counts as if_token.
    """
    fence = given("if_token", if_token)
    if if_version is not None:
        if if_exists not in (None, in_range("if_version", if_version, 0) != 0):
            raise invalid("if_version and if_exists contradict each other.")
        if_exists = None if if_version else False
    if fence is not None or grant_of(lease):
        action = txn.Action("put", name, value, lease=lease, if_exists=if_exists)
        result = await fenced(link, fence, action, if_version or None)
        return Written(result.version, result.revision)
    answer = await _put(link, name, value, put_mode(if_exists), if_version or 0, lease)
    return Written(answer.version, answer.revision)


async def put_sequential(link: Link, prefix: str, value: Value, *, lease: AnyLease | Omitted = OMITTED) -> str:
    """Creates a key whose name ends with a rising number, so that such names sort by age. Returns the name."""
    name = decode_text((await _put(link, prefix, value, _native.PUT_SEQUENTIAL, 0, given("lease", lease))).name)
    if grant := grant_of(lease):  # no transaction can create such a key, but it replaces nothing
        try:
            await check_fences(link, [grant])
        except LockLost:
            await delete(link, name)
            raise
        except (Unavailable, UnknownOutcome):
            pass  # it exists, and a loss would end it with its lease
    return name


async def delete(link: Link, name: str, *, if_version: int | None = None, if_token: Fence | Omitted = OMITTED) -> bool:
    """Deletes a key. False: it did not exist. The conditions are as for put()."""
    version = 0 if if_version is None else in_range("if_version", if_version, 1)
    try:
        if (fence := given("if_token", if_token)) is not None:
            return (await fenced(link, fence, txn.delete(name), if_version)).found
        await link.change(_native.delete, encode_text(name), version)
        return True
    except NotFound:
        return False


async def add(link: Link, name: str, number: int = 1, *, if_token: Fence | Omitted = OMITTED) -> int:
    """Adds to a counter, and returns the sum."""
    if (fence := given("if_token", if_token)) is not None:
        return (await fenced(link, fence, txn.add(name, number))).sum
    return _native.signed((await link.change(_native.add, encode_text(name), in_int64("number", number))).sum)


async def raise_to(link: Link, name: str, least: int) -> int:
    """Sets a counter to `least`, unless it is higher already. Returns its number."""
    return _native.signed((await link.change(_native.raise_to, encode_text(name), in_int64("least", least))).sum)


async def count(link: Link, name: str) -> int | None:
    """Reads a counter. None: it does not exist."""
    key = await get(link, name)
    if key and not re.fullmatch(rb"[-+]?[0-9]+", key.value):
        raise Mismatch(f"The value of '{name}' is not a number.", "mismatch")
    return int(key.value) if key else None


async def list_group(
    link: Link, function: object, group: int, prefix: bytes, after: bytes, limit: int | None, names_only: bool
) -> Keys:
    found = Keys()
    while limit is None or len(found) < limit:
        most = 0 if limit is None else min(limit - len(found), 2**16)
        page = await link.request(function, group, prefix, after, most, names_only, reads=True)
        if found.revision is None:
            found.revision = page.read_at  # of the oldest page
        found.total = page.total
        # A name with a zero byte looks shorter than it is, so the next page contains it again.
        if not page.items or page.items[-1][0] <= after:
            break
        found += (_key(item, group) for item in page.items)
        after = page.items[-1][0]
        if len(page.items) == page.total:
            break
    return found


async def _list(link: Link, function: object, prefix: str, after: str, limit: int | None, names_only: bool) -> Keys:
    start, last = encode_text(prefix, "prefix", 0), encode_text(after, "name", 0)
    if limit is not None:
        in_range("limit", limit, 1)
    await link.connect()
    groups = link.groups_of_prefix(start)
    lists = [await list_group(link, function, group, start, last, limit, names_only) for group in groups]
    found = Keys(
        sorted((key for keys in lists for key in keys), key=lambda key: encode_text(key.name, least=0))[:limit]
    )
    found.total = sum(keys.total for keys in lists)
    found.revision = lists[0].revision if len(lists) == 1 else None
    return found


async def keys(
    link: Link, prefix: str = "", *, after: str = "", limit: int | None = None, names_only: bool = False
) -> Keys:
    """Reads the keys with a prefix, sorted by name. A long list is not read atomically: see Keys.revision."""
    return await _list(link, _native.key_range, prefix, after, limit, names_only)


async def decisions(
    link: Link, prefix: str = "", *, after: str = "", limit: int | None = None, names_only: bool = False
) -> Keys:
    """Lists decisions, as keys() lists keys."""
    return await _list(link, _native.decisions, prefix, after, limit, names_only)


def _decision(answer: Answer) -> Decision:
    decision = Decision(answer.value)
    decision.revision, decision.ours = answer.revision, bool(answer.detail)
    return decision


async def decide(link: Link, name: str, value: Value) -> Decision:
    """Proposes a value, and returns the decision: the first value that anybody has proposed."""
    data = encode_value(value)
    return _decision(await link.change(_native.decide, encode_text(name), data, len(data)))


async def decided(link: Link, name: str) -> Decision | None:
    """Reads a decision without proposing a value. None: there is none."""
    try:
        return _decision(await link.read(_native.decided, encode_text(name)))
    except NotFound:
        return None


async def forget(link: Link, name: str, *, if_revision: int | None = None) -> bool:
    """Deletes an old decision to make room. Its name stays closed for a while. False: there was none."""
    revision = 0 if if_revision is None else in_range("if_revision", if_revision, 1)
    try:
        await link.change(_native.forget, encode_text(name), revision)
        return True
    except NotFound:
        return False
