"""Changes of keys, counters and decisions. These coroutines become methods of the clients."""

from __future__ import annotations

import re
from typing import Any

from . import _native, _reading, _steps, txn
from ._connection import Link
from ._errors import LockLost, Mismatch, NotFound, Unavailable, UnknownOutcome, invalid
from ._grants import AnyLease, lease_for, plain_numbers_explained
from ._native import Answer
from ._steps import Fence, Step
from ._transactions import demand, result_of
from ._values import LARGE_BYTES_MAX, OMITTED, Decision, Name, Omitted, Value, Written
from ._values import decode_text, encode_name, encode_text, encode_value, given, in_int64, in_range

_SEQUENTIAL_PREFIX_MAX = 235


async def _write(
    link: Link, name: bytes, data: bytes | None, fences: list[Step], lease: AnyLease | None = None, **fields: Any
) -> Answer:
    """data: None deletes the key. fields: of _native.Call."""
    operation, data = (_native.DELETE, b"") if data is None else (_native.PUT, data)
    if not fences and lease is None:
        return await link.change(operation, name, data, **fields)
    began = await link.connect()
    fields["lease"] = lease_for(link, lease, name)
    if fences:
        _steps.group_of(link, [*fences, Step(_native.DO_PUT, name)])
        fields.update(steps=_steps.native(fences), step_count=len(fences))
    try:
        with _steps.writing(fences), plain_numbers_explained(lease):
            return await link.change(operation, name, data, began=began, **fields)
    except LockLost as error:
        if error.status == "stale_token":
            raise _steps.refusal(fences[error._answer.total]) from None
        raise


def _comparison(if_revision: int | Omitted, if_version: int | None, least: int) -> dict[str, int]:
    """The field of _native.Call, if there is one."""
    if if_revision is None:
        raise TypeError("if_revision is None, so nothing was changed: pass 0 for a key that does not exist.")
    if isinstance(if_revision, Omitted):
        return {} if if_version is None else {"version": in_range("if_version", if_version, least)}
    if if_version is not None:
        raise invalid("A write compares either if_revision or if_version.")
    return {"revision": in_range("if_revision", if_revision, least)}


def _flags_of(compared: dict[str, int]) -> int:
    return _native.IF_REVISION if "revision" in compared else 0


async def put(
    link: Link,
    name: Name,
    value: Value,
    *,
    if_revision: int | Omitted = OMITTED,
    if_version: int | None = None,
    if_exists: bool | None = None,
    if_token: Fence | Omitted = OMITTED,
    lease: AnyLease | Omitted = OMITTED,
    ttl: float | None = None,
) -> Written:
    """Writes a key. Its value has at most 1.5 MiB.

    if_revision: compare and swap. Raise Conflict unless it has this revision; 0: unless it is new.
    if_version: the same for its version, which comes again after a deletion or a restore.
    if_exists: True raises NotFound unless it exists, and False raises Conflict if it does.
    if_token: raise LockLost unless this token still holds its lock or leads.
    lease: delete the key when this lease ends, or the lock of this token. A token also counts as if_token.
    ttl: delete the key after this time, unless it is written again.
    """
    encoded, data = encode_name(name), encode_value(value, LARGE_BYTES_MAX)
    under, compared = given("lease", lease), _comparison(if_revision, if_version, 0)
    fences = _steps.fences(link, given("if_token", if_token), under)
    for what, number in compared.items():
        if if_exists not in (None, number != 0):
            raise invalid(f"if_{what} and if_exists contradict each other.")
        if_exists = None if number else False
    # The revision 0 stands for a new key.
    flags = _native.IF_EXISTS if if_exists else _flags_of(compared) if if_exists is None else _native.IF_REVISION
    answer = await _write(link, encoded, data, fences, under, flags=flags, ttl_ms=_steps.ttl_ms(ttl, under), **compared)
    return Written(answer.version, answer.revision)


async def put_sequential(link: Link, prefix: Name, value: Value, *, lease: AnyLease | Omitted = OMITTED) -> str:
    """Creates a key whose name ends with a rising number, so that such names sort by age. Returns the name."""
    start, under = encode_name(prefix), given("lease", lease)
    if len(start) > _SEQUENTIAL_PREFIX_MAX:
        raise invalid(f"The prefix has at most {_SEQUENTIAL_PREFIX_MAX} bytes, because 20 digits follow it.")
    answer = await _write(link, start, encode_value(value), [], under, flags=_native.SEQUENTIAL)
    name = b"%s%020d" % (start, answer.revision)
    if fences := _steps.fences(link, None, under):  # such a put takes no fence, but it replaces nothing
        try:
            await demand(link, fences, [])
        except LockLost:
            await delete(link, name)
            raise
        except Unavailable, UnknownOutcome:
            pass  # it exists, and a loss would end it with its lease
    return decode_text(name)


async def delete(
    link: Link,
    name: Name,
    *,
    if_revision: int | Omitted = OMITTED,
    if_version: int | None = None,
    if_token: Fence | Omitted = OMITTED,
) -> bool:
    """Deletes a key. False: it did not exist. The conditions are as for put()."""
    compared = _comparison(if_revision, if_version, 1)
    encoded, fences = encode_name(name), _steps.fences(link, given("if_token", if_token))
    try:
        await _write(link, encoded, None, fences, flags=_flags_of(compared), **compared)
        return True
    except NotFound:
        return False


async def add(link: Link, name: Name, number: int = 1, *, if_token: Fence | Omitted = OMITTED) -> int:
    """Adds to a counter, and returns the sum."""
    if fences := _steps.fences(link, given("if_token", if_token)):
        action = txn.add(name, number)
        return result_of(action, (await demand(link, fences, [action])).items[0]).sum
    return (await link.change(_native.ADD, encode_name(name), addend=in_int64("number", number))).sum


async def raise_to(link: Link, name: Name, least: int) -> int:
    """Sets a counter to `least`, unless it is higher already. Returns its number."""
    addend = in_int64("least", least)
    return (await link.change(_native.OP_RAISE, encode_name(name), policy=_native.ANY_BYTES, addend=addend)).sum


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
    return _decision(await link.change(_native.DECIDE, encode_text(name), encode_value(value)))


async def decided(link: Link, name: str) -> Decision | None:
    """Reads a decision without proposing a value. None: there is none."""
    try:
        return _decision(await link.read(_native.DECIDED, encode_text(name)))
    except NotFound:
        return None


async def forget(link: Link, name: str, *, if_revision: int | None = None) -> bool:
    """Deletes an old decision to make room. Its name stays closed for a while. False: there was none."""
    revision = 0 if if_revision is None else in_range("if_revision", if_revision, 1)
    try:
        await link.change(_native.OP_FORGET, encode_text(name), token=revision)
        return True
    except NotFound:
        return False
