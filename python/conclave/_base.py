"""What the blocking client and that for asyncio have in common: locks, elections and leases.

Their objects work with `with` and with `async with`.
"""
from __future__ import annotations

import asyncio
import contextvars
import functools
from typing import Callable, Generic, TypeVar

from ._connection import Connection, run
from ._hold import KeptLease, Leadership, LockGrant, OnLost, Token
from ._values import Policy, Value

T = TypeVar("T")
Lease = KeptLease
# What this thread or task holds, innermost last. So several of them can use one Hold.
_entered: contextvars.ContextVar[tuple[tuple[object, KeptLease], ...]] = contextvars.ContextVar("conclave", default=())


class Hold(Generic[T]):
    """Acquires something at the start of a block, and releases it at the end.

    The end raises LockLost if it was lost meanwhile, unless the block has raised another exception.
    """

    def __init__(self, create: Callable[[], KeptLease]) -> None:
        self._create = create
        self._leases: list[KeptLease] = []

    def _push(self, lease: KeptLease) -> None:
        self._leases.append(lease)
        _entered.set(_entered.get() + ((self, lease),))

    def _pop(self) -> KeptLease:
        """Fixtures and exit stacks can leave a block in another task than the one that entered it."""
        own = [lease for hold, lease in _entered.get() if hold is self and lease in self._leases]
        lease = (own or self._leases)[-1]
        self._leases.remove(lease)
        _entered.set(tuple(entry for entry in _entered.get() if entry[1] is not lease))
        return lease

    def __enter__(self) -> T:
        lease = self._create()
        try:
            result: T = run(lease.begin()).result()
        except BaseException:
            lease.abandon()
            raise
        self._push(lease)
        return result

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        run(self._pop().end(kind is not None)).result()

    async def __aenter__(self) -> T:
        lease = self._create()
        try:
            result: T = await asyncio.wrap_future(run(lease.begin()))
        except BaseException:
            lease.abandon()
            raise
        self._push(lease)
        return result

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        await asyncio.wrap_future(run(self._pop().end(kind is not None)))


class BaseClient:
    def __init__(self, endpoints: str | None = None, *, timeout: float = 5, credentials: str | None = None) -> None:
        """endpoints: "HOST:PORT,..."; by default CONCLAVE_ENDPOINTS, or else those of `conclave dev`.

        timeout: for one operation with its retries. Nothing is sent before the first operation.
        credentials: the file for a secure cluster; by default CONCLAVE_CREDENTIALS.
        """
        self._connection = Connection(endpoints, timeout, credentials)

    def close(self) -> None:
        """Ends all operations and watches. Locks that are still held expire after their TTL."""
        self._connection.close()

    def lock(
        self,
        name: str,
        *,
        wait: float | None = None,
        ttl: float = 5,
        shared: bool = False,
        permits: int = 0,
        delay: float = 0,
        note: str = "",
        on_lost: OnLost | None = None,
    ) -> Hold[Token]:
        """Holds a lock during a block. It is not re-entrant.

        wait: None waits forever, also for the cluster; otherwise Busy is raised after this time.
        ttl: if this process dies, others get the lock after this time.
        shared, permits: hold it together with other shared holders, or as one of `permits` holders.
        delay: after a loss, keep others out for this much longer.
        note: what `conclave locks` shows about this holder.
        on_lost: runs on another thread if the lock is lost.
        """

        def create() -> LockGrant:
            grant = LockGrant(self._connection, name, ttl, delay, note, on_lost)
            grant.wait, grant.shared, grant.permits = wait, shared, permits
            return grant

        return Hold(create)

    def elect(
        self,
        name: str,
        value: Value = b"",
        *,
        wait: float | None = None,
        ttl: float = 5,
        policy: Policy = "fifo",
        priority: int = 0,
        delay: float = 0,
        note: str = "",
        on_lost: OnLost | None = None,
    ) -> Hold[Token]:
        """Leads during a block. Others read `value` with leader(). The other arguments are as for lock()."""

        def create() -> Leadership:
            grant = Leadership(self._connection, name, ttl, delay, note, on_lost)
            grant.wait, grant.value, grant.policy, grant.priority = wait, value, policy, priority
            return grant

        return Hold(create)

    def lease(self, name: str, *, ttl: float = 5, on_lost: OnLost | None = None) -> Hold[Lease]:
        """Keeps a lease during a block, for keys that end with it. `name` is one of these keys."""
        return Hold(functools.partial(KeptLease, self._connection, name, ttl, 0, "", on_lost))
