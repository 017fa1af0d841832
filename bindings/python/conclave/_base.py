"""What the blocking client and that for asyncio have in common: locks, elections and leases."""
from __future__ import annotations

import functools
import inspect
from typing import Any, Callable, Generic, Sequence, TypeVar, get_args

from . import _native
from ._connection import Connection, Endpoints, Path, Settings
from ._errors import invalid
from ._grants import Grant, Lease, OnLost, OnWanted, Terms
from ._kept import KeptGrant
from ._values import Policy, Value, choice, encode_value, in_range, to_ms
from ._waiting import block, can_wait

TokenHold = TypeVar("TokenHold")
LeaseHold = TypeVar("LeaseHold")
Method = TypeVar("Method", bound=Callable[..., Any])


def documented_as(operation: Callable[..., Any], method: Method) -> Method:
    """Gives a method the name, description and parameters of the coroutine that it runs, with `self` for its link."""
    signature = inspect.signature(operation)
    own = inspect.Parameter("self", inspect.Parameter.POSITIONAL_ONLY)
    setattr(method, "__signature__", signature.replace(parameters=[own, *list(signature.parameters.values())[1:]]))
    functools.update_wrapper(method, operation)
    return method


def _names_of_lock(name: str | Sequence[str], shared: bool, permits: int, listens: bool) -> list[str]:
    names: list[Any] = list(name) if isinstance(name, (list, tuple, set, frozenset)) else [name]
    if not 1 <= len(set(names)) == len(names) <= _native.ALL_MAX:
        raise invalid(f"A list of locks has 1 to {_native.ALL_MAX} different names.")
    if permits and shared:
        raise invalid("A name is either a lock or a semaphore: use shared or permits.")
    if len(names) > 1 and (permits or shared):
        raise invalid("Several names are locked exclusively: leave out shared and permits.")
    if listens and (permits or len(names) > 1):
        raise invalid("keep and on_wanted are for a single lock, not for a list or a semaphore.")
    return names


class BaseClient(Generic[TokenHold, LeaseHold]):
    _new_hold: Callable[..., Any]

    def __init__(
        self,
        endpoints: Endpoints | None = None,
        *,
        timeout: float = 5,
        credentials: Path | None = None,
        cluster: int = 0,
        accept_open: bool = False,
        revoke_on_exit: bool = False,
        report_all_losses: bool = True,
        watchdog: float | None = None,
    ) -> None:
        """endpoints: "HOST:PORT,..." or a list; by default CONCLAVE_ENDPOINTS, or else those of `conclave dev`.

        timeout: for one operation with its retries. Nothing is sent before the first operation.
        credentials: the file for a secure cluster; by default CONCLAVE_CREDENTIALS.
        cluster: use only nodes with this cluster id.
        accept_open: with credentials, also use nodes that are not secure yet.
        revoke_on_exit: if this process dies, others get its locks at once instead of after their TTL.
        report_all_losses: has no effect, because every client does that.
        watchdog: stop renewing locks when the program has been frozen for this long. That is a call that holds the
            GIL, or a blocked event loop that holds a lock. See also alive().
        """
        settings = Settings.of(endpoints, timeout, credentials, cluster, bool(accept_open))
        settings = settings._replace(
            revoke_on_exit=bool(revoke_on_exit),
            watchdog_ms=0 if watchdog is None else to_ms("watchdog", watchdog, 0.01),
        )
        self._connection = Connection(settings)

    def alive(self) -> None:
        """The watchdog's liveness signal. After the first call only these count, so a stuck thread loses its locks."""
        self._connection.alive()

    def close(self) -> None:
        """Ends all operations and watches. Locks that are still held count as lost, and expire after their TTL."""
        if self._connection.close() and can_wait():
            block(self._connection.closing)

    def lock(
        self,
        name: str | Sequence[str],
        *,
        wait: float | None = None,
        ttl: float = 5,
        shared: bool = False,
        permits: int = 0,
        delay: float = 0,
        margin: float | None = None,
        note: str = "",
        on_lost: OnLost | None = None,
        keep: float = 0,
        on_wanted: OnWanted | None = None,
    ) -> TokenHold:
        """Holds a lock during a block, or between acquire() and release(). It is not re-entrant.

        name: with a list of names, it gets all of these locks at the same moment, with one token.
        wait: None waits forever, also for the cluster; otherwise Busy is raised after this time.
        ttl: if this process dies, others get the lock after this time.
        shared, permits: hold it together with other shared holders, or as one of `permits` holders.
        delay: after a loss, keep others out for this much longer.
        margin: without renewals, it counts as lost this long before others can get it.
        note: what `conclave locks` shows about this holder.
        on_lost: runs on another thread if the lock is lost. A coroutine function runs in the event loop.
        keep: after the block, the client keeps the lock for this time (math.inf: no limit), or until another one wants
            it. Until then, the next block needs no packet and gets the same token. An exception gives it back.
        on_wanted: runs like on_lost, with the token, if another client wants the lock during the block.
        """
        link, terms = self._connection.link, Terms(ttl, delay, margin, note, on_lost)

        def create() -> Grant:
            names = _names_of_lock(name, shared, permits, bool(keep or on_wanted))
            kind = _native.PERMIT if permits else _native.SHARED if shared else _native.EXCLUSIVE
            options = {"kind": kind, "permits": in_range("permits", permits, 1, 65535) if permits else 0}
            grant = KeptGrant(link, names[0], terms, kind, keep) if keep else Grant(link, names, terms, **options)
            if on_wanted is not None:
                grant.tell_when_wanted(on_wanted)
            return grant

        hold: TokenHold = self._new_hold(create, wait)
        return hold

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
        margin: float | None = None,
        note: str = "",
        on_lost: OnLost | None = None,
    ) -> TokenHold:
        """Leads during a block. Others read `value` with leader(). The other arguments are as for lock()."""
        link, terms = self._connection.link, Terms(ttl, delay, margin, note, on_lost)

        def create() -> Grant:
            if priority and policy == "fifo":
                raise invalid('The policy "fifo" ignores priorities: use "priority" or "preempt".')
            data, number = encode_value(value), choice("policy", policy, get_args(Policy))
            campaign = {"policy": number, "priority": in_range("priority", priority, 0, 2**32 - 1)}
            return Grant(link, [name], terms, kind=_native.LEADERSHIP, value=data, **campaign)

        hold: TokenHold = self._new_hold(create, wait)
        return hold

    def lease(
        self,
        name: str,
        *,
        ttl: float = 5,
        margin: float | None = None,
        note: str = "",
        on_lost: OnLost | None = None,
        adopt: int | None = None,
    ) -> LeaseHold:
        """Keeps a lease during a block, for keys that end with it. `name` is one of these keys.

        adopt: keep this existing lease instead of a new one. It has its own TTL.
        """
        terms = Terms(ttl, 0, margin, note, on_lost)
        hold: LeaseHold = self._new_hold(functools.partial(Lease, self._connection.link, name, terms, adopt))
        return hold
