"""Transactions, and their short forms. These coroutines become methods of the clients."""
from __future__ import annotations

from typing import Iterable

from . import _native, _steps, txn
from ._connection import Link
from ._errors import Conflict, Denied, Error, Full, InvalidArgument, LockLost, Mismatch, NotFound, UnknownOutcome
from ._errors import invalid
from ._grants import grant_of, plain_numbers_explained
from ._native import Answer
from ._steps import Condition, Step
from ._values import Committed, Name, decode_text
from .txn import Action, Outcome, Result


def _checked(actions: Iterable[Action]) -> list[Action]:
    for action in (listed := list(actions)):
        if not isinstance(action, Action):
            raise TypeError(f"{action!r} is no action: use the functions of conclave.txn, such as txn.put().")
    return listed


def _explain(error: Error, steps: list[Step], thens: int, elses: int) -> None:
    """thens, elses: where these lists begin."""
    if error.status == "too_large" and not error._answer.reason:
        limits = "The ranges have more than 65,536 keys, or the compared values more than 32 MiB"
        error.args = (f"{limits}, so nothing was changed: use smaller ones.",)
    elif thens <= (at := error._answer.step) < len(steps):
        place = f"{at - thens} of its list" if at < elses else f"{at - elses} of `failure`"
        error.args = (f"The action for {decode_text(steps[at].name)!r} at position {place} was refused. {error}",)


async def _run(
    link: Link, conditions: list[Step], success: list[Action], failure: list[Action], flags: int = 0
) -> Answer:
    if not 0 < (count := len(conditions) + len(success) + len(failure)) <= _native.LONG_STEPS_MAX:
        raise invalid(f"A transaction has 1 to {_native.LONG_STEPS_MAX} conditions and actions, not {count}.")
    began = await link.connect()
    steps = conditions + [_steps.action(link, action, 0) for action in success]
    steps += [_steps.action(link, action, _native.ELSE) for action in failure]
    steps[-1] = steps[-1]._replace(flags=steps[-1].flags | flags)
    group = _steps.group_of(link, steps)
    gets = [action.what == "get" for action in success + failure]
    takes = any(gets) and not all(gets)
    try:
        with _steps.writing(conditions), plain_numbers_explained(*(action.lease for action in success + failure)):
            array = _steps.native(steps)
            return await link.request(_native.TRANSACT, group, steps=array, step_count=count, takes=takes, began=began)
    except (Conflict, NotFound, Mismatch, Full, Denied, LockLost, InvalidArgument) as error:
        _explain(error, steps, len(conditions), count - len(failure))
        raise


def _failed(conditions: list[Step], answer: Answer) -> Step | None:
    """None: all hold, or an older cluster has not said which one does not."""
    return conditions[answer.step] if not answer.detail and answer.step < len(conditions) else None


def result_of(action: Action, item: _native.Item) -> Result:
    value, status, version, revision, total = item
    found, is_lost = status != _native.NOT_FOUND, status not in (0, _native.NOT_FOUND)
    if is_lost and action.what == "add":
        raise UnknownOutcome(f"The transaction was executed, but the sum of {action.name!r} was lost.", "unknown")
    if action.what != "get":
        return Result(action.name, found, None, version, revision, total)
    return Result(action.name, found, None if status else value, version, revision, 0, is_lost)


async def transaction(
    link: Link, compare: Iterable[Condition] = (), success: Iterable[Action] = (), failure: Iterable[Action] = ()
) -> Outcome:
    """Executes all of `success` if all conditions are true, and otherwise all of `failure`. See conclave.txn."""
    compared, first, second = list(compare), _checked(success), _checked(failure)
    if any(grant_of(action.lease) for action in second):
        raise invalid("A token cannot fence the actions of `failure`: use lease=token only in `success`.")
    conditions = _steps.conditions(link, compared, [action.lease for action in first])
    answer = await _run(link, conditions, first, second)
    failed = _failed(conditions, answer)
    position = next((i for i, part in enumerate(compared) if part is failed.part), None) if failed else None
    if failed and position is None and all(action.what == "get" for action in second):
        raise _steps.refusal(failed)  # of a lease=token
    results = list(map(result_of, first if answer.detail else second, answer.items))
    return Outcome(bool(answer.detail), results, answer.revision, answer.total, position)


async def demand(link: Link, conditions: list[Step], actions: list[Action], flags: int = 0) -> Answer:
    """A transaction that raises LockLost or Conflict if a condition does not hold."""
    answer = await _run(link, conditions, actions, [], flags)
    if answer.detail:
        return answer
    if (failed := _failed(conditions, answer)) and failed.is_fence:
        raise _steps.refusal(failed)
    if all(step.is_fence for step in conditions):
        raise LockLost("One of the tokens no longer holds, so nothing was changed: stop the work.", "stale_token")
    which = f"The condition for {decode_text(failed.name)!r}" if failed else "A condition"
    raise Conflict(f"{which} does not hold, so nothing was changed.", "conflict")


async def commit(link: Link, compare: Iterable[Condition] = (), actions: Iterable[Action] = ()) -> Committed:
    """A transaction() without `failure`. Raises Conflict, or LockLost for a token, if a condition does not hold."""
    changes = _checked(actions)
    conditions = _steps.conditions(link, list(compare), [each.lease for each in changes])
    answer = await demand(link, conditions, changes, _native.LAST_CHANGE)
    return Committed(answer.revision, answer.total)


async def delete_prefix(link: Link, prefix: Name) -> int:
    """Deletes all keys that begin with `prefix` in one revision, at most 65,536. Returns their number."""
    return (await commit(link, (), [txn.delete_prefix(prefix)])).changed


async def delete_range(link: Link, start: Name, end: Name) -> int:
    """Like delete_prefix(), for the keys from `start` up to, but not including, `end`. One may be empty: no bound."""
    return (await commit(link, (), [txn.delete_range(start, end)])).changed


async def delete_all(link: Link) -> int:
    """Like delete_prefix(), for all keys. An empty prefix is refused, so that an unset variable deletes nothing."""
    return (await commit(link, (), [txn.delete_all()])).changed
