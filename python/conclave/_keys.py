"""Changes of keys, counters and decisions. These coroutines become methods of the clients."""
from __future__ import annotations

import re

from . import _commits, _native, _reading, txn
from ._connection import Link
from ._errors import InvalidArgument, LockLost, Mismatch, NotFound, Unavailable, UnknownOutcome, invalid
from ._grants import AnyLease, grant_of, lease_for, plain_numbers_explained
from ._native import Answer
from ._transactions import Fence, check_fences, fenced, put_mode
from ._values import LARGE_BYTES_MAX, OMITTED, VALUE_BYTES_MAX, Decision, Name, Omitted, Value, Written
from ._values import decode_text, encode_name, encode_text, encode_value, given, in_int64, in_range


async def _put(link: Link, name: bytes, data: bytes, how: int, version: int, lease: AnyLease | None) -> Answer:
    began = await link.connect()
    number = lease_for(link, lease, name)
    with plain_numbers_explained(lease):
        return await link.ask(_native.OP_PUT, name, data, mode=how, began=began, version=version, lease=number)


async def _put_fenced(link: Link, fence: Fence | None, action: txn.Action, if_version: int | None) -> Written:
    if b"\0" not in encode_name(action.name):
        try:
            result = await fenced(link, fence, action, if_version)
            return Written(result.version, result.revision)
        except InvalidArgument as error:
            if error.status != "too_large":
                raise
    return await _commits.put(link, fence, action, if_version)


async def put(
    link: Link,
    name: Name,
    value: Value,
    *,
    if_version: int | None = None,
    if_exists: bool | None = None,
    if_token: Fence | Omitted = OMITTED,
    lease: AnyLease | None = None,
    ttl: float | None = None,
) -> Written:
    """Writes a key. Its value has at most 1.5 MiB.

    if_version: raise Conflict unless it has this version; 0: unless it is new.
    if_exists: True raises NotFound unless it exists, and False raises Conflict if it does.
    if_token: raise LockLost unless this token still holds its lock or leads.
    lease: delete the key when this lease ends, or the lock of this token. A token also counts as if_token.
    ttl: delete the key after this time, unless it is written again.
    """
    encoded, data = encode_name(name), encode_value(value, LARGE_BYTES_MAX)
    fence = given("if_token", if_token)
    if if_version is not None:
        if if_exists not in (None, in_range("if_version", if_version, 0) != 0):
            raise invalid("if_version and if_exists contradict each other.")
        if_exists = None if if_version else False
    needs_commit = ttl is not None or len(data) > VALUE_BYTES_MAX
    if needs_commit or fence is not None or grant_of(lease):
        action = txn.Action("put", name, data, lease=lease, if_exists=if_exists, ttl=ttl)
        return await (_commits.put if needs_commit else _put_fenced)(link, fence, action, if_version or None)
    answer = await _put(link, encoded, data, put_mode(if_exists), if_version or 0, lease)
    return Written(answer.version, answer.revision)


async def put_sequential(link: Link, prefix: Name, value: Value, *, lease: AnyLease | Omitted = OMITTED) -> str:
    """Creates a key whose name ends with a rising number, so that such names sort by age. Returns the name."""
    start = encode_name(prefix)
    answer = await _put(link, start, encode_value(value), _native.PUT_SEQUENTIAL, 0, given("lease", lease))
    name = b"%s%020d" % (start, answer.revision)
    if grant := grant_of(lease):  # no transaction can create such a key, but it replaces nothing
        try:
            await check_fences(link, [grant])
        except LockLost:
            await delete(link, name)
            raise
        except (Unavailable, UnknownOutcome):
            pass  # it exists, and a loss would end it with its lease
    return decode_text(name)


async def delete(link: Link, name: Name, *, if_version: int | None = None, if_token: Fence | Omitted = OMITTED) -> bool:
    """Deletes a key. False: it did not exist. The conditions are as for put()."""
    version = 0 if if_version is None else in_range("if_version", if_version, 1)
    encoded, fence = encode_name(name), given("if_token", if_token)
    try:
        if fence is None:
            await link.ask(_native.OP_DELETE, encoded, version=version)
            return True
        if b"\0" in encoded:
            return (await _commits.commit_one(link, fence, txn.delete(name), if_version)).changed > 0
        return (await fenced(link, fence, txn.delete(name), if_version)).found
    except NotFound:
        return False


async def add(link: Link, name: Name, number: int = 1, *, if_token: Fence | Omitted = OMITTED) -> int:
    """Adds to a counter, and returns the sum."""
    if (fence := given("if_token", if_token)) is not None:
        return (await fenced(link, fence, txn.add(name, number))).sum
    return _native.signed((await link.ask(_native.OP_ADD, encode_name(name), number=in_int64("number", number))).sum)


async def raise_to(link: Link, name: Name, least: int) -> int:
    """Sets a counter to `least`, unless it is higher already. Returns its number."""
    return _native.signed((await link.ask(_native.OP_RAISE, encode_name(name), number=in_int64("least", least))).sum)


async def count(link: Link, name: Name) -> int | None:
    """Reads a counter. None: it does not exist."""
    key = await _reading.get(link, name)
    if key and not re.fullmatch(rb"[-+]?[0-9]+", key.value):
        raise Mismatch(f"The value of {name!r} is not a number.", "mismatch")
    return int(key.value) if key else None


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
