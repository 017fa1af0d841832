"""Commits: long transactions, large values, ranges and TTLs. Some of these coroutines become methods of the clients."""
from __future__ import annotations

import contextlib
from typing import Iterable, NamedTuple, Union

from . import _native, _reading, txn
from ._connection import Link
from ._errors import Conflict, Error, InvalidArgument, NotFound, invalid
from ._grants import Grant, lease_for, plain_numbers_explained
from ._transactions import Fence, comparisons_of, implied_by, refusal_of, tokens_of
from ._values import LARGE_BYTES_MAX, LONG_TTL_S_MAX, NUMBER_MAX, Committed, Name, Written
from ._values import encode_name, encode_value, in_range, to_ms
from .txn import Action, Comparison, Unchanged

Condition = Union[Fence, Unchanged]
_GUARDS = {
    "version": _native.IF_VERSION,
    "revision": _native.IF_MODIFIED,
    "lock": _native.IF_LOCK,
    "leader": _native.IF_LEADER,
}


class _Step(NamedTuple):
    kind: int
    name: bytes
    value: bytes = b""
    number: int = 0
    amount: int = 0
    flags: int = 0
    tag: int = 0
    part: object = None  # the condition or action that it comes from

    def native(self) -> _native.Step:
        fields = {name: value for name, value in self._asdict().items() if name != "part"}
        return _native.Step(name_length=len(self.name), value_length=len(self.value), **fields)

    def group(self, link: Link) -> int:
        if self.kind in (_native.IF_RANGE, _native.DO_DELETE_RANGE) and not self.is_one_name():
            return link.group_of_prefix(_reading.shared_prefix(self.name, self.value))
        return link.group_of(self.name)

    def is_one_name(self) -> bool:
        return self.value == _reading.end_of(_native.name_end, self.name)


def _exists(name: bytes, part: object) -> _Step:
    return _Step(_native.IF_RANGE, name, _reading.end_of(_native.name_end, name), NUMBER_MAX, 1, part=part)


def _guard(comparison: Comparison, part: object) -> _Step:
    name, operand = encode_name(comparison.name), comparison.operand
    if comparison.what in _GUARDS and isinstance(operand, int):
        if comparison.relation == "==":
            least = 1 if comparison.what in ("lock", "leader") else 0
            return _Step(_GUARDS[comparison.what], name, number=in_range(comparison.what, operand, least), part=part)
        if comparison.relation in (">", "!=") and operand == 0:
            return _exists(name, part)
    raise invalid("A commit can compare a version or revision only with == N or > 0. Read the key, and use these.")


def _guards(part: Condition | Grant) -> list[_Step]:
    if not isinstance(part, Unchanged):
        return [_guard(comparison, part) for comparison in comparisons_of(part)]
    start, end = encode_name(part.start, least=0), encode_name(part.end, least=0)
    revision, count = in_range("revision", part.revision, 0), in_range("count", part.count, 0)
    return [_Step(_native.IF_RANGE, start, end, revision, count, part=part)]


def _put(link: Link, action: Action) -> _Step:
    name = encode_name(action.name)
    if action.ttl is not None and action.lease is not None:
        raise invalid("A key has either a lease or a ttl.")
    return _Step(
        _native.DO_PUT,
        name,
        encode_value(action.value, LARGE_BYTES_MAX),
        lease_for(link, action.lease, name),
        0 if action.ttl is None else to_ms("ttl", action.ttl, 0.001, LONG_TTL_S_MAX),
        (_native.KEEP_VALUE if action.what == "touch" else 0) | (_native.KEEP_LEASE if action.keep_lease else 0),
        in_range("tag", action.tag, 0, _native.TAG_MAX),
        action,
    )


def _action(link: Link, action: Action) -> _Step:
    if not isinstance(action, Action):
        raise TypeError(f"{action!r} is no action: use the functions of conclave.txn, such as txn.put().")
    if action.what in ("put", "touch"):
        return _put(link, action)
    if action.what == "delete":
        return _Step(_native.DO_DELETE, encode_name(action.name), part=action)
    if action.what not in ("delete_range", "delete_prefix"):
        raise invalid("A commit cannot have txn.get() or txn.add(): use transaction().")
    start = encode_name(action.name, least=0)
    by_prefix = action.what == "delete_prefix"
    end = _reading.end_of(_native.prefix_end, start) if by_prefix else encode_name(action.value, least=0)
    return _Step(_native.DO_DELETE_RANGE, start, end, part=action)


def _steps(link: Link, conditions: list[Condition], actions: list[Action]) -> list[_Step]:
    changes = [_action(link, action) for action in actions]
    implied = implied_by(actions, [part for part in conditions if not isinstance(part, Unchanged)])
    parts: list[Condition | Grant] = [*implied, *conditions]
    steps = [step for part in parts for step in _guards(part)]
    for action, change in zip(actions, changes):
        if action.if_exists:
            steps.append(_exists(change.name, action))
        elif action.if_exists is not None:
            steps.append(_Step(_native.IF_VERSION, change.name, part=action))
    steps += changes
    if not 0 < len(steps) <= _native.STEPS_MAX:
        raise invalid(f"A commit has 1 to {_native.STEPS_MAX} conditions and actions, not {len(steps)}.")
    return steps


def _conflict(step: _Step) -> Error:
    name = step.name.decode(errors="backslashreplace")
    if step.kind in (_native.IF_LOCK, _native.IF_LEADER):
        part: Fence | Grant = step.part  # type: ignore[assignment]
        return refusal_of(part, next(fence for fence in comparisons_of(part) if encode_name(fence.name) == step.name))
    if isinstance(step.part, Action) and step.part.if_exists:
        return NotFound(f"There is no key {name!r}, so nothing was changed.", "not_found")
    return Conflict(f"The condition for {name!r} does not hold, so nothing was changed.", "conflict")


async def commit(link: Link, compare: Iterable[Condition] = (), actions: Iterable[Action] = ()) -> Committed:
    """Executes all actions in one revision. Raises Conflict, or LockLost for a token, if a condition does not hold.

    Unlike transaction(), it allows 1,024 parts, large values, TTLs and ranges, but has no results. See conclave.txn.
    """
    conditions, changes = list(compare), list(actions)
    began = await link.connect()
    steps = _steps(link, conditions, changes)
    group, *others = {step.group(link) for step in steps}
    if others:
        raise InvalidArgument(
            "The names belong to several groups: give them the same part in braces, such as {job7}/.", "other_group"
        )
    native = (_native.Step * len(steps))(*(step.native() for step in steps))
    try:
        with plain_numbers_explained(*(action.lease for action in changes)):
            answer = await link.request(_native.commit, group, native, len(steps), began=began)
    except Conflict as error:
        raise _conflict(steps[error._answer.total]) from None
    except InvalidArgument as error:
        if error.status == "too_large":
            error.args = ("The ranges have more than 65,536 keys, so nothing was changed: use smaller ones.",)
        elif error.status == "bad_request" and error._answer.read_at:
            error.args = ("A commit can change each key only once, so nothing was changed.",)
        raise
    return Committed(answer.revision, answer.total)


async def delete_prefix(link: Link, prefix: Name) -> int:
    """Deletes all keys that begin with `prefix` in one revision, at most 65,536. Returns their number."""
    return (await commit(link, (), [txn.delete_prefix(prefix)])).changed


async def delete_range(link: Link, start: Name, end: Name) -> int:
    """Like delete_prefix(), for the keys from `start` up to, but not including, `end`. Empty means no bound."""
    return (await commit(link, (), [txn.delete_range(start, end)])).changed


async def _version(link: Link, name: Name, revision: int | None = None) -> int:
    """A commit reports no versions. 0: the key has no longer this revision, or cannot be read."""
    with contextlib.suppress(Error):
        key = await _reading.look_up(link, encode_name(name))
        return key.version if key and revision in (None, key.revision) else 0
    return 0


async def commit_one(link: Link, if_token: Fence | None, action: Action, if_version: int | None) -> Committed:
    """As fenced() in _transactions.py."""
    version = [] if if_version is None else [txn.version(action.name) == if_version]
    try:
        return await commit(link, [*tokens_of(if_token), *version], [action])
    except Conflict as conflict:
        conflict._answer = _native.Answer([], version=await _version(link, action.name))
        if not conflict.version and (action.if_exists or action.what == "delete"):
            raise NotFound("Nothing exists under this name.", "not_found") from None
        raise


async def put(link: Link, if_token: Fence | None, action: Action, if_version: int | None) -> Written:
    revision = (await commit_one(link, if_token, action, if_version)).revision
    if if_version or action.if_exists is False:
        return Written((if_version or 0) + 1, revision)
    return Written(await _version(link, action.name, revision), revision)
