"""Runs transactions, and the fenced writes that are made of them."""
from __future__ import annotations

import ctypes
from typing import Iterable, Union

from . import _native, txn
from ._connection import Link
from ._errors import Conflict, Full, InvalidArgument, LockLost, Mismatch, NotFound, error_of
from ._grants import Token, lease_for
from ._values import decode_text, encode_text, encode_value, in_int64, in_range
from .txn import Action, Comparison, Outcome, Result

Fence = Union[Token, Comparison]
_RELATIONS = ("==", "!=", "<", ">")


def put_mode(if_exists: bool | None) -> int:
    return _native.PUT_ANY if if_exists is None else _native.PUT_REPLACE if if_exists else _native.PUT_CREATE


def _comparison(part: Fence) -> Comparison:
    if isinstance(part, Token):
        return (txn.leads if part._grant.election else txn.holds)(decode_text(part._grant.name), part)
    if not isinstance(part, Comparison):
        raise TypeError(
            f"{part!r} is no comparison. Pass the Token of a lock or an election, txn.holds(name, token) "
            "for a token that is a plain number, or a comparison such as txn.version(name) == 3."
        )
    return part


def _add_comparison(built: object, part: Comparison) -> None:
    name, relation = encode_text(part.name), _RELATIONS.index(part.relation)
    if isinstance(part.operand, int) == (part.what == "value"):
        raise TypeError(f"The {part.what} of '{part.name}' cannot be compared with {part.operand!r}.")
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
    name = encode_text(part.name)
    if part.what == "put":
        data = encode_value(part.value)
        options = _native.PutOptions(how=put_mode(part.if_exists), lease=lease_for(link, part.lease, name))
        _native.txn_put(built, name, data, len(data), ctypes.byref(options))
    elif part.what == "add":
        _native.txn_add(built, name, in_int64("number", part.number))
    else:
        (_native.txn_get if part.what == "get" else _native.txn_delete)(built, name)


def _result(action: Action, item: _native.Item) -> Result:
    _, value, status, version, revision, total = item
    found = status == 0 or not isinstance(error_of(status), NotFound)
    if action.what == "add":
        return Result(action.name, found, None, 0, revision, _native.signed(total))
    return Result(action.name, found, value if action.what == "get" and status == 0 else None, version, revision, 0)


async def transaction(
    link: Link, compare: Iterable[Fence] = (), success: Iterable[Action] = (), failure: Iterable[Action] = ()
) -> Outcome:
    """Executes all of `success` if all comparisons are true, and otherwise all of `failure`. See conclave.txn."""
    comparisons, branches = [_comparison(part) for part in compare], (list(failure), list(success))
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
        answer = await link.request(_native.txn, encode_text(first.name), built, began=began)
    except InvalidArgument as error:
        if error.status == "other_group":
            raise
        raise InvalidArgument(
            "A transaction, and so a write with if_token, has at most 32 parts and about 1,000 bytes of names "
            "and values. A list of actions can change each key only once.",
            error.status,
        ) from None
    except (Conflict, NotFound, Mismatch, Full) as error:
        if any(len(branch) > 1 for branch in branches):
            error.args = (f"The action at position {error._answer.total} of its list was refused. {error}",)
        raise
    succeeded = bool(answer.detail)
    return Outcome(succeeded, list(map(_result, branches[succeeded], answer.items)), answer.revision)


async def fenced(link: Link, if_token: Fence, action: Action, if_version: int | None = None) -> Result:
    """Executes the action only while the token holds, and the key has this version."""
    fence = _comparison(if_token)
    if fence.what not in ("lock", "leader"):
        raise TypeError("if_token takes a Token, txn.holds() or txn.leads(). For other comparisons, use transaction().")
    if if_version is None:
        outcome = await transaction(link, [fence], [action])
    else:
        compare = [fence, txn.version(action.name) == if_version]
        outcome = await transaction(link, compare, [action], [txn.get(action.name)])
    if outcome:
        return outcome.results[0]
    version = outcome.results[0].version if outcome.results else 0
    # A token that holds now has also held during the transaction.
    if if_version not in (None, version) and await transaction(link, [fence]):
        if not version and (action.if_exists or action.what == "delete"):
            raise NotFound("Nothing exists under this name.", "not_found")
        conflict = Conflict(f"'{action.name}' has version {version}, so nothing was changed.", "conflict")
        conflict._answer = _native.Answer([], version=version)
        raise conflict
    sentence = f"The token {int(fence.operand)} no longer holds '{fence.name}', so nothing was changed: stop the work."
    if isinstance(if_token, Token) and if_token._grant._process == link.process and not if_token._grant._ending:
        if_token._grant._lose(LockLost("The cluster has refused its token.", "stale_token"))
    raise LockLost(sentence, "stale_token")
