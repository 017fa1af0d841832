"""The client for asyncio. No call blocks the event loop.

    async with conclave.aio.Client() as client:
        async with client.lock("backup") as token:
            await client.put("last-backup", str(token))

Cancelling a task gives up its locks and its place in a queue. A cancelled write is not sent again. It may still
happen, but not after a later write of the client has been acknowledged.
"""
from __future__ import annotations

import functools
from typing import Any, Callable, Concatenate, Coroutine, Generic, ParamSpec, Self

from . import _cache, _claims, _connection, _grants, _keys, _leases, _reading, _recipes, _transactions
from ._base import BaseClient, documented_as
from ._connection import Link
from ._events import Events, Leaders, State, Stream
from ._grants import Lease, Token
from ._hold import AsyncHold
from ._kept import is_time_to_yield
from ._values import Event, Key, Leader, Name, Space
from ._waiting import run_async, suspend
from ._worker import T

P = ParamSpec("P")

__all__ = ["AsyncHold", "Client", "Observer", "Watch"]


class _Iterator(Generic[T]):
    def __init__(self, events: Stream[T]) -> None:
        self._events = events
        events.start(self)

    async def _next(self) -> T:
        while (taken := self._events.take()) is None:
            if self._events.closed:
                raise StopAsyncIteration
            await suspend(functools.partial(self._events.wait, None))
        return taken[0]

    def __aiter__(self) -> Self:
        return self

    def close(self) -> None:
        self._events.close()

    async def __aenter__(self) -> Self:
        await suspend(self._events.opened)
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()


class Watch(_Iterator[Event]):
    """An iterator over changes: each one once, and in order. `async with` waits until it has begun."""

    async def __anext__(self) -> Event:
        return await self._next()


class Observer(_Iterator[State]):
    """An iterator over the present leader and each later one, or its new value. None: nobody leads, or see `known`."""

    known = True
    """False: the last None means that the cluster has been silent for the timeout. The observer goes on."""

    async def __anext__(self) -> Leader | None:
        leader, self.known = await self._next()
        return leader


def _awaiting(
    operation: Callable[Concatenate[Link, P], Coroutine[Any, Any, T]]
) -> Callable[Concatenate[Client, P], Coroutine[Any, Any, T]]:
    async def method(self: Client, /, *arguments: P.args, **options: P.kwargs) -> T:
        return await run_async(operation(self._connection.link(), *arguments, **options))

    return documented_as(operation, method)


class Client(BaseClient[AsyncHold[Token], AsyncHold[Lease]]):
    """A connection to a cluster. Tasks can share it."""

    _new_hold = AsyncHold

    async def __aenter__(self) -> Client:
        return self

    async def __aexit__(self, *_: object) -> None:
        if self._connection.close():
            await suspend(self._connection.closing)

    def watch(
        self,
        name: Name,
        *,
        prefix: bool = False,
        space: Space = "key",
        start: int | None = None,
        present: bool = False,
        require_quorum: bool = False,
    ) -> Watch:
        """Follows the changes after this call, or those from the revision `start` on.

        present: begin with an event for each key or decision that exists, in the order of their names.
        require_quorum: raise Unavailable if the cluster is silent for the client's timeout, instead of waiting for it.
        """
        return Watch(Events(self._connection.link, name, prefix, space, start, present, require_quorum))

    def observe(self, name: str, *, require_quorum: bool = False) -> Observer:
        """Follows the leader of an election. require_quorum: as for watch()."""
        return Observer(Leaders(self._connection.link, name, require_quorum))

    async def get_cached(self, /, name: str, *, wait: float | None = None, ttl: float = 5) -> Key | None:
        """Like get(), but needs no packet until a client calls put_cached(). `wait` and `ttl` are those of its lock."""
        if not is_time_to_yield() and (entry := _cache.look_up(self._connection.present, name, wait, ttl)):
            return entry.key
        return await suspend(lambda: _cache.get_cached(self._connection.link(), name, wait, ttl))

    get = _awaiting(_reading.get)
    keys = _awaiting(_reading.keys)
    scan = _awaiting(_reading.scan)
    key_remaining = _awaiting(_reading.key_remaining)
    put = _awaiting(_keys.put)
    put_sequential = _awaiting(_keys.put_sequential)
    delete = _awaiting(_keys.delete)
    delete_prefix = _awaiting(_transactions.delete_prefix)
    delete_range = _awaiting(_transactions.delete_range)
    delete_all = _awaiting(_transactions.delete_all)
    add = _awaiting(_keys.add)
    raise_to = _awaiting(_keys.raise_to)
    count = _awaiting(_keys.count)
    decide = _awaiting(_keys.decide)
    decided = _awaiting(_keys.decided)
    decisions = _awaiting(_reading.decisions)
    forget = _awaiting(_keys.forget)

    transaction = _awaiting(_transactions.transaction)
    commit = _awaiting(_transactions.commit)

    holders = _awaiting(_claims.holders)
    waiters = _awaiting(_claims.waiters)
    locks = _awaiting(_claims.locks)
    elections = _awaiting(_claims.elections)
    check_token = _awaiting(_claims.check_token)
    force_release = _awaiting(_claims.force_release)
    leader = _awaiting(_claims.leader)
    proclaim = _awaiting(_claims.proclaim)
    resign = _awaiting(_claims.resign)
    release = _awaiting(_claims.release)

    grant_lease = _awaiting(_leases.grant_lease)
    renew_lease = _awaiting(_leases.renew_lease)
    renew_leases = _awaiting(_leases.renew_leases)
    revoke_lease = _awaiting(_leases.revoke_lease)
    lease_remaining = _awaiting(_leases.lease_remaining)
    lease_holder = _awaiting(_leases.lease_holder)
    lease_identity = _awaiting(_leases.lease_identity)
    leases = _awaiting(_leases.leases)

    upgrade = _awaiting(_grants.upgrade)
    downgrade = _awaiting(_grants.downgrade)
    put_cached = _awaiting(_cache.put_cached)

    set_latch = _awaiting(_recipes.set_latch)
    count_down = _awaiting(_recipes.count_down)
    wait_latch = _awaiting(_recipes.wait_latch)
    set_barrier = _awaiting(_recipes.set_barrier)
    lift_barrier = _awaiting(_recipes.lift_barrier)
    wait_barrier = _awaiting(_recipes.wait_barrier)
    enter_barrier = _awaiting(_recipes.enter_barrier)
    leave_barrier = _awaiting(_recipes.leave_barrier)
    join_group = _awaiting(_recipes.join_group)
    leave_group = _awaiting(_recipes.leave_group)
    wait_group = _awaiting(_recipes.wait_group)
    take_rate = _awaiting(_recipes.take_rate)

    counters = _awaiting(_connection.counters)
