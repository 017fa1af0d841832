"""Latches, barriers, groups and rate limits. These coroutines become methods of the clients.

They use the same keys as client/recipes, so programs in C and in Python can take part in the same one. The calls of
the library cannot be used here, because they block and cannot be cancelled.
"""
from __future__ import annotations

import contextlib
import ctypes
import functools
from typing import Awaitable, Callable

from . import _keys, _leases, _reading, _native, txn
from ._connection import Link
from ._errors import Busy, Compacted, Conflict, Error, LockLost, NotFound, Unavailable, UnknownOutcome
from ._events import Subscription
from ._grants import AnyLease, Grant, Terms, lease_for
from ._native import Answer
from ._transactions import transaction
from ._values import OMITTED, Omitted, Value, deadline_of, encode_text, given, in_int64, in_range, is_over, to_ms
from ._worker import Cancelled, Pending, Task, until

Condition = Callable[[], Awaitable[int]]  # 0: not yet


async def _check_until(link: Link, name: str, prefix: bool, end: float | None, condition: Condition) -> int:
    """The watch is open before each check, so that no change is missed between the two."""
    changed: Pending[None] = Pending()
    ended: list[Error] = []

    def receive(answer: Answer) -> None:
        if answer.status:
            ended.append(link.watch_error(answer.status, subscription.group))
        changed.resolve(None)

    await link.connect()
    with contextlib.closing(Subscription(link, "key", encode_text(name), prefix, receive)) as subscription:
        while not ended:
            changed = Pending()
            if found := await condition():
                return found
            if not await until(changed, end) or is_over(end):
                raise Busy(
                    f"The time to wait for '{name}' is over: try again, or pass a longer `wait`.", "wait_timeout"
                )
    raise ended[0]


async def _wait(link: Link, name: str, prefix: bool, wait: float | None, condition: Condition) -> int:
    end = deadline_of("wait", wait)

    async def persist() -> int:
        while True:
            try:
                return await _check_until(link, name, prefix, end, condition)
            except (Compacted, Unavailable) as error:
                if isinstance(error, Unavailable) and is_over(end):
                    raise

    return await link.within(wait, persist)


def _member(group: str, member: str) -> str:
    encode_text(group)
    encode_text(member)
    return f"{group}/{member}"


# Latches.


async def set_latch(link: Link, name: str, count: int) -> None:
    """Creates a latch, which opens when it has been counted down to 0. Raises Conflict if it exists."""
    await _keys.put(link, name, str(in_int64("count", count)), if_exists=False)


async def count_down(link: Link, name: str) -> int:
    """Counts a latch down by 1, and returns what is left. Raises NotFound if it does not exist."""
    if outcome := await transaction(link, [txn.version(name) > 0], [txn.add(name, -1)]):
        return outcome.results[0].sum
    raise NotFound(f"The latch '{name}' does not exist: create it with set_latch().", "not_found")


async def wait_latch(link: Link, name: str, *, wait: float | None = None) -> None:
    """Waits until a latch is open. Raises Busy after `wait`, and NotFound if it does not exist."""

    async def is_open() -> bool:
        if (left := await _keys.count(link, name)) is None:
            raise NotFound(f"The latch '{name}' does not exist: create it with set_latch().", "not_found")
        return left <= 0

    await _wait(link, name, False, wait, is_open)


# Barriers.


async def set_barrier(link: Link, name: str, *, lease: AnyLease | Omitted = OMITTED) -> None:
    """Makes wait_barrier() wait until the barrier is lifted, or the lease ends. Raises Conflict if it is set."""
    await _keys.put(link, name, b"", if_exists=False, lease=lease)


async def lift_barrier(link: Link, name: str) -> bool:
    """False: it was not set."""
    return await _keys.delete(link, name)


async def wait_barrier(link: Link, name: str, *, wait: float | None = None) -> None:
    """Waits until a barrier is not set. Raises Busy after `wait`."""

    async def is_lifted() -> bool:
        return await _reading.get(link, name) is None

    await _wait(link, name, False, wait, is_lifted)


class _DoubleBarrier:
    """client/recipes/barrier.c explains the keys NAME, NAME/MEMBER and NAME?."""

    def __init__(self, link: Link, name: str, member: str, count: int = 0, lease: AnyLease | None = None) -> None:
        self.link, self.name, self.key, self.opening = link, name, _member(name, member), name + "?"
        self.member, self.count, self.lease = member, count, lease
        self.entered = 0  # the revision of `key`

    async def create(self, name: str) -> int:
        """Returns the revision."""
        return (await _keys.put(self.link, name, b"", if_exists=False, lease=self.lease or OMITTED)).revision

    async def round(self) -> int:
        key = await _reading.get(self.link, self.name)
        return key.created if key else 0

    async def our_round(self) -> int:
        number = await self.round()
        return number if number > self.entered else 0

    async def is_complete(self) -> bool:
        return (await _reading.keys(self.link, self.name + "/", limit=1, names_only=True)).total >= self.count

    async def end_if_empty(self, number: int) -> bool:
        if any(key.created < number for key in await _reading.keys(self.link, self.name + "/", names_only=True)):
            return False
        await transaction(self.link, [txn.revision(self.name) == number], map(txn.delete, (self.name, self.opening)))
        return True

    async def open_round(self) -> int:
        if not await self.is_complete():
            return 0
        try:
            opening = await self.create(self.opening)
        except Conflict as error:
            opening = error._answer.revision
        if not await self.is_complete():
            return 0
        with contextlib.suppress(Conflict):  # another member was faster
            create = txn.put(self.name, b"", if_exists=False)
            await transaction(self.link, [txn.revision(self.opening) == opening], [create])
        return await self.our_round()

    async def join_round(self) -> int:
        number = await self.round()
        if number > self.entered:
            return number
        return 0 if number and not await self.end_if_empty(number) else await self.open_round()

    async def create_key(self) -> None:
        try:
            self.entered = await self.create(self.key)
        except Conflict as error:
            sentence = f"The member '{self.member}' has already entered the barrier '{self.name}'"
            raise Conflict(f"{sentence}: leave it first, or use another name.", error.status) from None
        except UnknownOutcome:  # a key under our lease must be this one
            key = await _reading.get(self.link, self.key)
            if not key or not key.lease or key.lease != lease_for(self.link, self.lease, encode_text(self.key)):
                raise
            self.entered = key.created

    async def give_up(self) -> int:
        """Leaves, unless a round with this member has begun. Returns that round, or 0."""
        leave = map(txn.delete, (self.key, self.opening))
        return (
            0 if await transaction(self.link, [txn.revision(self.name) < self.entered], leave) else await self.round()
        )

    async def delete_key(self, number: int) -> None:
        """A newer key belongs to another process, which took this name after our lease had ended."""
        await transaction(self.link, [txn.revision(self.key) < number], [txn.delete(self.key)])

    async def abandon(self, creating: Pending[None]) -> None:
        await creating
        if number := await self.give_up():
            await self.delete_key(number)

    def abandon_soon(self, creating: Pending[None]) -> None:
        def forget() -> None:
            if self.link.leaving.get(self.key) is leaving:
                del self.link.leaving[self.key]

        leaving = self.link.leaving[self.key] = Task(functools.partial(self.abandon, creating)).start()
        leaving.then(forget)

    async def enter(self, wait: float | None) -> int:
        await self.link.connect()
        self.link.group_of_prefix(encode_text(self.name))  # refuses keys in several groups before one is written
        if earlier := self.link.leaving.get(self.key):  # a call that an exception has ended
            await until(earlier, None)
        creating = Task(self.create_key).start()
        try:
            await creating
            try:
                number = await _wait(self.link, self.name, True, wait, self.join_round)
            except Busy:
                if not (number := await self.give_up()):
                    raise
            key = await _reading.get(self.link, self.key)
        except (Error, Cancelled) as error:
            if not isinstance(error, Busy):
                self.abandon_soon(creating)
            raise
        if not key or key.created != self.entered:
            raise LockLost(f"The lease of '{self.key}' has ended, so it has left the barrier.", "lease_expired")
        return number

    async def all_have_left(self, number: int) -> bool:
        return await self.round() != number or await self.end_if_empty(number)


async def enter_barrier(
    link: Link, name: str, member: str, count: int, *, lease: AnyLease, wait: float | None = None
) -> int:
    """Waits until `count` members have entered a double barrier. Returns the round, for leave_barrier().

    After Busy the member has left again, and no round has begun with it. A member whose lease ends has left too.
    With lease=0, a member that dies stays in the barrier.
    """
    barrier = _DoubleBarrier(link, name, member, in_range("count", count, 1), given("lease", lease) or None)
    deadline_of("wait", wait)  # refuses a wrong one before anything is written
    return await link.within(wait, functools.partial(barrier.enter, wait))


async def leave_barrier(link: Link, name: str, member: str, round: int, *, wait: float | None = None) -> None:
    """Leaves a double barrier, and waits until all members of this round have left. Raises Busy after `wait`."""
    barrier = _DoubleBarrier(link, name, member)
    deadline_of("wait", wait)

    async def leave() -> None:
        await barrier.delete_key(in_range("round", round, 1))
        await _wait(link, name, True, wait, functools.partial(barrier.all_have_left, round))

    await link.within(wait, leave)


# Groups.


async def join_group(link: Link, group: str, member: str, value: Value = b"", *, lease: AnyLease) -> None:
    """Creates the key GROUP/MEMBER, or changes its value. Raises Conflict if it exists under another lease."""
    name = _member(group, member)
    if lease is None:
        raise TypeError("A member needs a lease, with which it ends.")
    try:
        await _keys.put(link, name, value, if_exists=False, lease=lease)
    except Conflict:
        key = await _reading.get(link, name)
        if not key or key.lease != lease_for(link, lease, encode_text(name)):
            raise
        await _keys.put(link, name, value, if_revision=key.revision, lease=lease)


async def leave_group(link: Link, group: str, member: str) -> bool:
    """Removes the member with this name, whatever its lease. False: there was none."""
    return await _keys.delete(link, _member(group, member))


async def wait_group(link: Link, group: str, count: int, *, wait: float | None = None) -> int:
    """Waits until a group has at least `count` members, and returns their number. Raises Busy after `wait`."""
    in_range("count", count, 1)

    async def members() -> int:
        total = (await _reading.keys(link, group + "/", limit=1, names_only=True)).total
        return total if total >= count else 0

    return await _wait(link, group + "/", True, wait, members)


# Rate limits.


async def take_rate(link: Link, name: str, count: int, interval: float, *, wait: float | None = None) -> None:
    """Returns at most `count` times in any `interval`, for all clients together. Raises Busy after `wait`."""
    to_ms("interval", interval, 0.01)
    count = in_range("count", count, 1, 65535)
    permit = Grant(lambda: link, [name], Terms(interval), kind=_native.PERMIT, permits=count)
    permit.wait = wait
    try:
        await permit.begin()
        await _leases.renew_lease(link, permit)  # the interval begins here
        permit.detach()
    finally:
        permit.drop()


class Guard:
    """For a resource that checks fencing tokens. Use it under the mutex that protects the resource."""

    def __init__(self, highest: int = 0) -> None:
        """highest: what the resource has stored with its data."""
        self._state = (ctypes.c_uint64 * 2)()
        self.admit(highest)

    @property
    def highest(self) -> int:
        return int(self._state[0])

    def admit(self, token: int) -> bool:
        """False: a higher token was admitted before, so refuse the write."""
        return bool(_native.guard_admit(self._state, in_range("token", token, 0)))
