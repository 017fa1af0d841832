"""Translates tokens, and the parts of conclave.txn, into the steps of the library."""

from __future__ import annotations

import contextlib
import ctypes
from typing import Iterator, NamedTuple, Sequence

from . import _native, _reading
from ._connection import Link
from ._errors import Error, InvalidArgument, LockLost, UnknownOutcome, invalid
from ._grants import AnyLease, Grant, Token, grant_of, lease_for
from ._values import LARGE_BYTES_MAX, LONG_TTL_S_MAX, decode_text, encode_name, encode_value, in_int64, in_range, to_ms
from .txn import Action, Comparison, Unchanged

Fence = Token | Comparison
Condition = Fence | Unchanged
_RELATIONS = ("==", "!=", "<", ">")
_FENCES = {"lock": _native.IF_LOCK, "exclusive": _native.IF_EXCLUSIVE, "leader": _native.IF_LEADER}
_COMPARISONS = {"version": _native.IF_VERSION, "revision": _native.IF_MODIFIED, "value": _native.IF_VALUE}
_BY_NAME = {"get": _native.DO_GET, "delete": _native.DO_DELETE}


class Step(NamedTuple):
    kind: int
    name: bytes
    value: bytes = b""
    number: int = 0  # version, revision, token or lease
    amount: int = 0  # count, TTL or addend
    mode: int = 0  # relation or how
    flags: int = 0
    tag: int = 0
    part: object = None  # the condition that it comes from
    item: int = 0  # for IF_GRANT, which sends nothing else. 0 never holds
    compared: Grant | None = None  # whose token it compares as a number
    held_as: int | None = None  # the kind of its grant when the write began

    @property
    def is_fence(self) -> bool:
        return self.kind == _native.IF_GRANT or self.kind in _FENCES.values()

    def native(self) -> _native.Step:
        if self.kind == _native.IF_GRANT:
            return _native.Step(self.kind, self.flags, number=self.item)
        texts = self.name, len(self.name), self.value, len(self.value)
        return _native.Step(self.kind, self.flags, self.mode, self.tag, *texts, self.number, self.amount)

    def group(self, link: Link) -> int:
        if self.kind in (_native.DO_DELETE_PREFIX, _native.DO_DELETE_ALL):
            return link.group_of_prefix(self.name)
        is_range = self.kind in (_native.IF_RANGE, _native.DO_DELETE_RANGE)
        if is_range and self.value != _reading.end_of(_native.name_end, self.name):
            return link.group_of_prefix(_reading.shared_prefix(self.name, self.value))
        return link.group_of(self.name)


def native(steps: list[Step]) -> ctypes.Array[_native.Step]:
    return (_native.Step * len(steps))(*map(Step.native, steps))


def group_of(link: Link, steps: list[Step]) -> int:
    group, *others = {step.group(link) for step in steps}
    if others:
        raise InvalidArgument(
            "The names belong to several groups: give them the same part in braces, such as {job7}/.", "other_group"
        )
    return group


# Conditions. Make them before the first `await`: a write demands what its grant was when the program called it.


def _fence(link: Link, grant: Grant, name: bytes, token: int, part: object) -> Step:
    fence = Step(_native.IF_GRANT, name, number=token, part=part, held_as=grant.kind)
    if (item := grant.fence_for(link, name, token)) or grant.is_inherited or not grant.begin_token_fence():
        return fence._replace(item=item)
    kind = _FENCES["leader" if grant.election else "exclusive" if grant.kind == _native.EXCLUSIVE else "lock"]
    return fence._replace(kind=kind, compared=grant)


@contextlib.contextmanager
def writing(conditions: list[Step]) -> Iterator[None]:
    """Around a write: tells the grants in its conditions if it has got a final answer."""

    def settle() -> None:
        for step in conditions:
            if step.compared:
                step.compared.end_token_fence()

    try:
        yield
    except Error as error:
        if not isinstance(error, UnknownOutcome):
            settle()
        raise
    settle()


def _comparison(link: Link, part: Comparison) -> Step:
    name, operand, relation = encode_name(part.name), part.operand, _RELATIONS.index(part.relation)
    if isinstance(operand, int) == (part.what == "value"):
        raise TypeError(f"The {part.what} of {part.name!r} cannot be compared with {operand!r}.")
    if not isinstance(operand, int):
        return Step(_native.IF_VALUE, name, encode_value(operand, LARGE_BYTES_MAX), mode=relation, part=part)
    if part.what not in _FENCES:
        return Step(_COMPARISONS[part.what], name, number=in_range(part.what, operand, 0), mode=relation, part=part)
    if (inherited := grant_of(operand)) and inherited.is_inherited:
        return _fence(link, inherited, name, operand, part)
    if part.what != "leader" and (grant := grant_of(operand)) and not grant.election:
        fence = _fence(link, grant, name, operand, part)
        is_false = part.what == "exclusive" and grant.kind != _native.EXCLUSIVE
        return fence._replace(kind=_native.IF_GRANT, item=0) if is_false else fence
    return Step(_FENCES[part.what], name, number=in_range("token", operand, 1), part=part)


def _condition(link: Link, part: Condition | Grant) -> list[Step]:
    if grant := grant_of(part):
        return [_fence(link, grant, name, grant.present_token(), part) for name in grant.names]
    if isinstance(part, Comparison):
        return [_comparison(link, part)]
    if not isinstance(part, Unchanged):
        raise TypeError(
            f"{part!r} is no comparison. Pass the Token of a lock or an election, txn.holds(name, token) "
            "for a token that is a plain number, or a comparison such as txn.revision(name) == key.revision."
        )
    start, end = encode_name(part.start, least=0), encode_name(part.end, least=0)
    revision, count = in_range("revision", part.revision, 0), in_range("count", part.count, 0)
    return [Step(_native.IF_RANGE, start, end, revision, count, part=part)]


def conditions(link: Link, compared: Sequence[Condition | Grant], leases: Sequence[AnyLease | None]) -> list[Step]:
    """First come the grants of these leases, unless they are compared anyway. Their `part` is the Grant."""
    implied = [each for each in dict.fromkeys(map(grant_of, leases)) if each and each not in map(grant_of, compared)]
    return [step for part in (*implied, *compared) for step in _condition(link, part)]


def fences(link: Link, if_token: Fence | None, lease: AnyLease | None = None) -> list[Step]:
    if if_token is None and lease is None:
        return []
    steps = conditions(link, [] if if_token is None else [if_token], [lease])
    if not all(step.is_fence for step in steps):
        raise TypeError("if_token takes a Token, txn.holds() or txn.leads(). For other comparisons, use transaction().")
    return steps


def refusal(fence: Step) -> LockLost:
    """Also tells the grant that it is lost, unless it was converted while the write was on its way."""
    grant, how = grant_of(fence.part), " exclusively" if fence.kind == _native.IF_EXCLUSIVE else ""
    if grant and (grant.present_token(), grant.kind) == (fence.number, fence.held_as):
        grant.taken(fence.name, LockLost("The cluster has refused its token.", "stale_token"))
    elif grant:
        how = " in the mode that it had when the write began"
    if grant and grant.is_inherited:
        return LockLost("The token belongs to the parent process, so nothing was changed.", "stale_token")
    sentence = f"The token {int(fence.number)} no longer holds {decode_text(fence.name)!r}{how}"
    return LockLost(f"{sentence}, so nothing was changed: stop the work.", "stale_token")


# Actions.


def put_mode(if_exists: bool | None) -> int:
    return _native.PUT_ANY if if_exists is None else _native.PUT_REPLACE if if_exists else _native.PUT_CREATE


def ttl_ms(ttl: float | None, lease: AnyLease | None) -> int:
    if ttl is not None and lease is not None:
        raise invalid("A key has either a lease or a ttl.")
    return 0 if ttl is None else to_ms("ttl", ttl, 0.001, LONG_TTL_S_MAX)


def _deletion(kind: int, start: bytes, end: bytes, flags: int) -> Step:
    if not start and not end:
        raise invalid("The prefix or range is empty, which selects all keys. If you mean that, use delete_all().")
    return Step(kind, start, end, flags=flags)


def action(link: Link, part: Action, flags: int) -> Step:
    """The link is connected."""
    if part.what == "delete_all":
        return Step(_native.DO_DELETE_ALL, b"", flags=flags)
    if part.what == "delete_prefix":
        return _deletion(_native.DO_DELETE_PREFIX, encode_name(part.name, least=0), b"", flags)
    if part.what == "delete_range":
        start, end = encode_name(part.name, least=0), encode_name(part.value, least=0)
        return _deletion(_native.DO_DELETE_RANGE, start, end, flags)
    name = encode_name(part.name)
    if part.what in _BY_NAME:
        return Step(_BY_NAME[part.what], name, flags=flags)
    if part.what == "add":
        return Step(_native.DO_ADD, name, amount=in_int64("number", part.number), flags=flags)
    flags |= (_native.KEEP_VALUE if part.what == "touch" else 0) | (_native.KEEP_LEASE if part.keep_lease else 0)
    data, ttl = encode_value(part.value, LARGE_BYTES_MAX), ttl_ms(part.ttl, part.lease)
    lease, tag = lease_for(link, part.lease, name), in_range("tag", part.tag, 0, _native.TAG_MAX)
    return Step(_native.DO_PUT, name, data, lease, ttl, put_mode(part.if_exists), flags, tag)
