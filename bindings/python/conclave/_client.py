"""The client whose calls block."""
from __future__ import annotations

import functools
import inspect
import time
from typing import TYPE_CHECKING, Any, Callable, Concatenate, Coroutine, Generic, ParamSpec, Self

from . import _cache, _claims, _connection, _grants, _keys, _leases, _reading, _recipes, _transactions
from ._base import BaseClient, documented_as
from ._connection import Link
from ._errors import Busy, Error
from ._events import Events, Leaders, State, Stream
from ._grants import Lease, Token
from ._green import current_hub
from ._hold import Hold
from ._kept import is_time_to_yield
from ._values import Event, Key, Leader, Name, Space, in_seconds
from ._waiting import block, run
from ._worker import T

P = ParamSpec("P")


class _Iterator(Generic[T]):
    def __init__(self, events: Stream[T]) -> None:
        self._events = events
        events.start(self)
        block(events.opened)

    def _take(self, timeout: float | None) -> tuple[T] | None:
        end = None if timeout is None else time.monotonic() + in_seconds("timeout", timeout)
        wait = functools.partial(self._events.wait, end)
        while (taken := self._events.take()) is None and not self._events.closed and block(wait):
            pass
        return taken

    def _next(self) -> T:
        if (taken := self._take(None)) is None:
            raise StopIteration
        return taken[0]

    def __iter__(self) -> Self:
        return self

    def close(self) -> None:
        self._events.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Watch(_Iterator[Event]):
    """An iterator over changes: each one once, and in order. It ends when it is closed."""

    def __next__(self) -> Event:
        return self._next()

    def next(self, timeout: float | None = None) -> Event | None:
        """The next event. None: there was none within the timeout, or the watch is closed."""
        return taken[0] if (taken := self._take(timeout)) else None


class Observer(_Iterator[State]):
    """An iterator over the present leader and each later one, or its new value. None: nobody leads, or see `known`."""

    known = True
    """False: the last None means that the cluster has been silent for the timeout. The observer goes on."""

    def __next__(self) -> Leader | None:
        leader, self.known = self._next()
        return leader

    def next(self, timeout: float | None = None) -> Leader | None:
        """The next state. Raises Busy if there is none within the timeout, and Error if the observer is closed."""
        if taken := self._take(timeout):
            leader, self.known = taken[0]
            return leader
        if self._events.closed:
            raise Error("The observer is closed.", "closed")
        raise Busy("The leader has not changed within the timeout.", "wait_timeout")


def _blocking(operation: Callable[Concatenate[Link, P], Coroutine[Any, Any, T]]) -> Callable[Concatenate[Client, P], T]:
    def method(self: Client, /, *arguments: P.args, **options: P.kwargs) -> T:
        return run(lambda: operation(self._connection.link(), *arguments, **options))

    return documented_as(operation, method)


class Client(BaseClient[Hold[Token], Hold[Lease]]):
    """A connection to a cluster. Threads can share it, and a child process can use it after fork()."""

    _new_hold = Hold

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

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

    def get_cached(self, /, name: str, *, wait: float | None = None, ttl: float = 5) -> Key | None:
        """Like get(), but needs no packet until a client calls put_cached(). `wait` and `ttl` are those of its lock."""
        yields = is_time_to_yield() and current_hub()
        if not yields and (entry := _cache.look_up(self._connection.present, name, wait, ttl)):
            return entry.key
        return block(lambda: _cache.get_cached(self._connection.link(), name, wait, ttl))

    get = _blocking(_reading.get)
    keys = _blocking(_reading.keys)
    scan = _blocking(_reading.scan)
    key_remaining = _blocking(_reading.key_remaining)
    put = _blocking(_keys.put)
    put_sequential = _blocking(_keys.put_sequential)
    delete = _blocking(_keys.delete)
    delete_prefix = _blocking(_transactions.delete_prefix)
    delete_range = _blocking(_transactions.delete_range)
    delete_all = _blocking(_transactions.delete_all)
    add = _blocking(_keys.add)
    raise_to = _blocking(_keys.raise_to)
    count = _blocking(_keys.count)
    decide = _blocking(_keys.decide)
    decided = _blocking(_keys.decided)
    decisions = _blocking(_reading.decisions)
    forget = _blocking(_keys.forget)

    transaction = _blocking(_transactions.transaction)
    commit = _blocking(_transactions.commit)

    holders = _blocking(_claims.holders)
    waiters = _blocking(_claims.waiters)
    locks = _blocking(_claims.locks)
    elections = _blocking(_claims.elections)
    check_token = _blocking(_claims.check_token)
    force_release = _blocking(_claims.force_release)
    leader = _blocking(_claims.leader)
    proclaim = _blocking(_claims.proclaim)
    resign = _blocking(_claims.resign)
    release = _blocking(_claims.release)

    grant_lease = _blocking(_leases.grant_lease)
    renew_lease = _blocking(_leases.renew_lease)
    renew_leases = _blocking(_leases.renew_leases)
    revoke_lease = _blocking(_leases.revoke_lease)
    lease_remaining = _blocking(_leases.lease_remaining)
    lease_holder = _blocking(_leases.lease_holder)
    lease_identity = _blocking(_leases.lease_identity)
    leases = _blocking(_leases.leases)

    upgrade = _blocking(_grants.upgrade)
    downgrade = _blocking(_grants.downgrade)
    put_cached = _blocking(_cache.put_cached)

    set_latch = _blocking(_recipes.set_latch)
    count_down = _blocking(_recipes.count_down)
    wait_latch = _blocking(_recipes.wait_latch)
    set_barrier = _blocking(_recipes.set_barrier)
    lift_barrier = _blocking(_recipes.lift_barrier)
    wait_barrier = _blocking(_recipes.wait_barrier)
    enter_barrier = _blocking(_recipes.enter_barrier)
    leave_barrier = _blocking(_recipes.leave_barrier)
    join_group = _blocking(_recipes.join_group)
    leave_group = _blocking(_recipes.leave_group)
    wait_group = _blocking(_recipes.wait_group)
    take_rate = _blocking(_recipes.take_rate)

    counters = _blocking(_connection.counters)


@functools.lru_cache(maxsize=None)
def _default() -> Client:
    return Client()


def _of_default(method: Callable[..., T]) -> Callable[..., T]:
    @functools.wraps(method)
    def function(*arguments: object, **options: object) -> T:
        return method(_default(), *arguments, **options)

    setattr(function, "__signature__", inspect.signature(functools.partial(method, None)))
    function.__module__, function.__qualname__ = __name__, method.__name__
    function.__doc__ = f"Client.{method.__name__}() with a client for the default endpoints."
    return function


if TYPE_CHECKING:
    lock, elect, watch = _default().lock, _default().elect, _default().watch
else:  # the first call reads the environment, not the import
    lock, elect, watch = map(_of_default, (Client.lock, Client.elect, Client.watch))
