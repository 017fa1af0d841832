"""Runs transactions, and the fenced writes that are made of them."""
from __future__ import annotations

import contextlib
import ctypes
import dataclasses
from typing import Iterable, Sequence, Union

from . import _native, _reading, txn
from ._connection import Link
from ._errors import Conflict, Error, Full, InvalidArgument, LockLost, Mismatch, NotFound, error_of, invalid
from ._grants import Grant, Token, grant_of, lease_for, plain_numbers_explained
from ._values import decode_text, encode_name, encode_value, in_int64, in_range
from .txn import Action, Comparison, Outcome, Result

Fence = Union[Token, Comparison]
_RELATIONS = ("==", "!=", "<", ">")


def put_mode(if_exists: bool | None) -> int:
    return _native.PUT_ANY if if_exists is None else _native.PUT_REPLACE if if_exists else _native.PUT_CREATE


def comparisons_of(part: Fence | Grant) -> list[Comparison]:
    """A token stands for all of its names."""
    if grant := grant_of(part):
        token = grant.fence(grant.present_token())
        return [(txn.leads if grant.election else txn.holds)(decode_text(name), token) for name in grant.names]
    if not isinstance(part, Comparison):
        raise TypeError(
            f"{part!r} is no comparison. Pass the Token of a lock or an election, txn.holds(name, token) "
            "for a token that is a plain number, or a comparison such as txn.version(name) == 3."
        )
    if part.what == "lock" and isinstance(part.operand, Token):
        return [dataclasses.replace(part, operand=part.operand._grant.fence(part.operand))]
    return [part]


def _short_name(part: Comparison | Action) -> bytes:
    name = encode_name(part.name)
    if b"\0" in name:
        raise invalid("A transaction cannot have a name with a zero byte: use commit().")
    return name


def _add_comparison(built: object, part: Comparison) -> None:
    name, relation = _short_name(part), _RELATIONS.index(part.relation)
    if isinstance(part.operand, int) == (part.what == "value"):
        raise TypeError(f"The {part.what} of {part.name!r} cannot be compared with {part.operand!r}.")
    if not isinstance(part.operand, int):
        data = encode_value(part.operand)
        _native.txn_if_value(built, name, relation, data, len(data))
    elif part.what in ("lock", "leader"):
        fence = _native.txn_if_lock if part.what == "lock" else _native.txn_if_leader
        fence(built, name, in_range("token", part.operand, 1))
    else:
        compare = _native.txn_if_version if part.what == "version" else _native.txn_if_revision
        compare(built, name, relation, in_range(part.what, part.operand, 0))


def _add_action(link: Link, built: object, part: Action) -> None:
    if not isinstance(part, Action):
        raise TypeError(f"{part!r} is no action: use txn.get(), txn.put(), txn.delete() or txn.add().")
    if part.what not in ("get", "put", "delete", "add") or part.ttl is not None or part.tag or part.keep_lease:
        raise invalid("A transaction cannot have ranges, touch(), ttl, tag or keep_lease: use commit().")
    name = _short_name(part)
    if part.what == "put":
        data = encode_value(part.value)
        options = _native.PutOptions(how=put_mode(part.if_exists), lease=lease_for(link, part.lease, name))
        _native.txn_put(built, name, data, len(data), ctypes.byref(options))
    elif part.what == "add":
        _native.txn_add(built, name, in_int64("number", part.number))
    else:
        (_native.txn_get if part.what == "get" else _native.txn_delete)(built, name)


async def _result(link: Link, action: Action, item: _native.Item) -> Result:
    _, value, status, version, revision, total = item
    found = status == 0 or not isinstance(error_of(status), NotFound)
    if action.what == "add":
        return Result(action.name, found, None, 0, revision, _native.signed(total))
    if action.what != "get" or not found:
        return Result(action.name, found, None, version, revision, 0)
    if status == 0:
        return Result(action.name, found, value, version, revision, 0)
    with contextlib.suppress(Error):  # the value did not fit. The caller must still learn the outcome
        key = await _reading.get(link, action.name)
        if key and key.revision == revision:
            return Result(action.name, found, key.value, version, revision, 0)
    return Result(action.name, found, None, version, revision, 0, _too_large=True)


async def _run(link: Link, compare: Iterable[Fence | Grant], success: list[Action], failure: list[Action]) -> Outcome:
    comparisons, branches = [each for part in compare for each in comparisons_of(part)], (failure, success)
    if not (comparisons or any(branches)):
        raise InvalidArgument("The transaction is empty: pass compare, success or failure.", "bad_request")
    began = await link.connect()
    built = ctypes.byref(_native.Txn())
    for comparison in comparisons:
        _add_comparison(built, comparison)
    for action in branches[True]:
        _add_action(link, built, action)
    _native.txn_else(built)
    for action in branches[False]:
        _add_action(link, built, action)
    first = (comparisons or branches[True] or branches[False])[0]
    try:
        with plain_numbers_explained(*(action.lease for action in success + failure)):
            answer = await link.request(_native.txn, encode_name(first.name), built, began=began)
    except InvalidArgument as error:
        if error.status == "other_group":
            raise
        raise InvalidArgument(
            "A transaction has at most 32 parts and about 1,000 bytes of names and values; commit() allows more. "
            "A list of actions can change each key only once.",
            error.status,
        ) from None
    except (Conflict, NotFound, Mismatch, Full) as error:
        if any(len(branch) > 1 for branch in branches):
            error.args = (f"The action at position {error._answer.total} of its list was refused. {error}",)
        raise
    succeeded = bool(answer.detail)
    results = [await _result(link, action, item) for action, item in zip(branches[succeeded], answer.items)]
    return Outcome(succeeded, results, answer.revision)


def implied_by(actions: list[Action], compared: Sequence[Fence]) -> list[Grant]:
    """The grants under whose leases these actions write, unless they are compared anyway."""
    grants = dict.fromkeys(grant_of(action.lease) for action in actions if isinstance(action, Action))
    return [grant for grant in grants if grant and grant not in map(grant_of, compared)]


def refusal_of(part: Fence | Grant, fence: Comparison) -> LockLost:
    if grant := grant_of(part):
        grant.taken(encode_name(fence.name), LockLost("The cluster has refused its token.", "stale_token"))
    token = int(part.operand) if isinstance(part, Comparison) else grant.token if grant else 0
    sentence = f"The token {token} no longer holds {fence.name!r}, so nothing was changed: stop the work."
    return LockLost(sentence, "stale_token")


async def check_fences(link: Link, parts: Sequence[Fence | Grant], refused: bool = False) -> None:
    """Raises LockLost for the first name that is no longer held. refused: one of them is known to be lost."""
    fences = [(part, fence) for part in parts for fence in comparisons_of(part)]
    for position, (part, fence) in enumerate(fences, 1):
        if (refused and position == len(fences)) or not await _run(link, [fence], [], []):
            raise refusal_of(part, fence)


async def transaction(
    link: Link, compare: Iterable[Fence] = (), success: Iterable[Action] = (), failure: Iterable[Action] = ()
) -> Outcome:
    """Executes all of `success` if all comparisons are true, and otherwise all of `failure`. See conclave.txn."""
    compared, first, second = list(compare), list(success), list(failure)
    if implied_by(second, []):
        raise invalid("A token cannot fence the actions of `failure`: use lease=token only in `success`.")
    implied = implied_by(first, compared)
    outcome = await _run(link, [*compared, *implied], first, second)
    if not outcome and all(action.what == "get" for action in second):
        await check_fences(link, implied)
    return outcome


def tokens_of(if_token: Fence | None) -> list[Fence]:
    if if_token is not None and any(fence.what not in ("lock", "leader") for fence in comparisons_of(if_token)):
        raise TypeError("if_token takes a Token, txn.holds() or txn.leads(). For other comparisons, use transaction().")
    return [] if if_token is None else [if_token]


async def fenced(link: Link, if_token: Fence | None, action: Action, if_version: int | None = None) -> Result:
    """Executes the action only while this token and that of its lease hold, and the key has this version."""
    tokens = tokens_of(if_token)
    fences: list[Fence | Grant] = [*tokens, *implied_by([action], tokens)]
    if if_version is None:
        outcome = await _run(link, fences, [action], [])
    else:
        outcome = await _run(link, [*fences, txn.version(action.name) == if_version], [action], [txn.get(action.name)])
    if outcome:
        return outcome.results[0]
    version = outcome.results[0].version if outcome.results else 0
    # A token that holds now has also held during the transaction.
    await check_fences(link, fences, refused=if_version in (None, version))
    if not version and (action.if_exists or action.what == "delete"):
        raise NotFound("Nothing exists under this name.", "not_found")
    conflict = Conflict(f"{action.name!r} has version {version}, so nothing was changed.", "conflict")
    conflict._answer = _native.Answer([], version=version)
    raise conflict
