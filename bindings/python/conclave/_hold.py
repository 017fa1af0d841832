"""Locks, leaderships and leases as the program uses them: `with`, `async with`, acquire() and release()."""
from __future__ import annotations

import contextvars
import functools
import os
import sys
import weakref
from typing import TYPE_CHECKING, Any, Callable, Generic, Literal, TypeVar, overload

from ._errors import Busy, Error, invalid
from ._grants import Grant, Lease
from ._values import to_ms
from ._waiting import block, can_wait, suspend
from ._worker import worker

T = TypeVar("T")

# What this thread or task holds, innermost last. So several of them can use one Hold.
_entered: contextvars.ContextVar[tuple[Lease, ...]] = contextvars.ContextVar("conclave_entered", default=())
# The exit function that a `with` statement has just looked up.
_next_exit: contextvars.ContextVar[weakref.ref[Any] | None] = contextvars.ContextVar("conclave_exit", default=None)


class _Exit:
    """Gives each `with` statement an exit function of its own.

    A signal handler can raise an exception before the first line of __exit__, or after the last line of __enter__. No
    `finally` can catch these. But the statement looks up its exit function before it enters, and drops it however
    it ends. So the worker also ends the lease when this function is gone.
    """

    def __init__(self, function: Callable[..., Any]) -> None:
        self._function = function

    def __get__(self, hold: object, owner: object = None) -> Callable[..., Any]:
        if hold is None:
            return self._function
        leave = functools.partial(self._function, hold, own=[])  # no frame refers to it, and so no traceback
        _next_exit.set(weakref.ref(leave))
        return leave


class Hold(Generic[T]):
    """Acquires something at the start of a block, and releases it at the end.

    The end raises LockLost if it was lost meanwhile, unless the block has raised another exception.
    """

    def __init__(self, create: Callable[[], Lease], wait: float | None = None) -> None:
        self._create, self._wait = create, wait
        self._leases: dict[Lease, None] = {}

    @property
    def held(self) -> bool:
        """True while it is certainly held through this object, by any thread or task."""
        return any(lease.alive for lease in list(self._leases))

    # Entering.

    def _new(self, wait: float | None) -> Lease:
        lease = self._create()
        if isinstance(lease, Grant):
            lease.wait = wait
        return lease

    def _new_for_statement(self) -> Lease:
        lease, reference = self._new(self._wait), _next_exit.get()
        leave = reference() if reference else None
        if leave and leave.args[0] is self and not leave.keywords["own"]:
            leave.keywords["own"] += (*_entered.get(), lease)
            worker.when_collected(leave, lease.end)
        return lease

    def _wait_of(self, blocking: bool, timeout: float | None) -> float | None:
        if not blocking and timeout is not None:
            raise invalid("blocking=False does not wait: leave out timeout.")
        if timeout is not None:
            to_ms("timeout", timeout)
        return 0 if not blocking else self._wait if timeout is None else timeout

    def _push(self, lease: Lease) -> None:
        for ended in [other for other in list(self._leases) if other._ending]:
            self._leases.pop(ended, None)
        self._leases[lease] = None
        _entered.set((*(other for other in _entered.get() if not other._ending), lease))

    def _begin(self, lease: Lease) -> T:
        try:
            taken: T = block(lease.begin)
            self._push(lease)
            return taken
        except BaseException:
            _end_soon(lease)
            raise

    async def _begin_async(self, lease: Lease) -> T:
        try:
            taken: T = await suspend(lease.begin)
            self._push(lease)
            return taken
        except BaseException:
            _end_soon(lease)
            raise

    def __enter__(self) -> T:
        return self._begin(self._new_for_statement())

    async def __aenter__(self) -> T:
        return await self._begin_async(self._new_for_statement())

    @overload
    def acquire(self, blocking: Literal[True] = True, timeout: None = None) -> T:
        ...

    @overload
    def acquire(self, blocking: bool = True, timeout: float | None = None) -> T | None:
        ...

    def acquire(self, blocking: bool = True, timeout: float | None = None) -> T | None:
        """Like the start of a block. With blocking=False or a timeout, it returns None instead of raising Busy."""
        try:
            return self._begin(self._new(self._wait_of(blocking, timeout)))
        except Busy:
            if blocking and timeout is None:
                raise
            return None

    # Leaving.

    def _pop(self, own: list[Lease] | None, kind: type[BaseException] | None) -> Lease:
        """own: what was held when a `with` statement began, followed by its own lease."""
        open_ones = [lease for lease in list(self._leases) if not lease._ending]
        entered = [lease for lease in _entered.get() if lease in open_ones]
        if not own:  # fixtures and exit stacks can leave a block in another task than the one that entered it
            candidates = entered or open_ones
        elif own[-1] in open_ones:
            candidates = own
        else:  # the block has called release(), and perhaps acquire() afterwards
            candidates = [lease for lease in entered if lease not in own] or own
        if not candidates:
            raise Error("Nothing is held through this object, so nothing was released.", "not_holder")
        lease = candidates[-1]
        lease.finished = not (kind or (not own and sys.exc_info()[0]))  # release() is not told of an exception
        _end_soon(lease)
        self._leases.pop(lease, None)
        _entered.set(tuple(other for other in _entered.get() if other is not lease))
        return lease

    def __exit__(self, kind: type[BaseException] | None, *_: object, own: list[Lease] | None = None) -> None:
        lease = self._pop(own, kind)
        if lease._process == os.getpid() and can_wait() and not block(lease.ended) and kind is None:
            raise lease.loss()

    async def __aexit__(self, kind: type[BaseException] | None, *_: object, own: list[Lease] | None = None) -> None:
        lease = self._pop(own, kind)
        waits = lease._process == os.getpid() and can_wait() and kind is not GeneratorExit
        if waits and not await suspend(lease.ended) and kind is None:
            raise lease.loss()

    def release(self) -> None:
        """Like the end of a block: it raises LockLost if the work was not protected until now."""
        Hold.__exit__(self, None)

    if not TYPE_CHECKING:
        __exit__, __aexit__ = _Exit(__exit__), _Exit(__aexit__)


class AsyncHold(Hold[T]):
    """A Hold whose acquire() and release() are coroutines."""

    @overload  # type: ignore[override]
    async def acquire(self, blocking: Literal[True] = True, timeout: None = None) -> T:
        ...

    @overload
    async def acquire(self, blocking: bool = True, timeout: float | None = None) -> T | None:
        ...

    async def acquire(self, blocking: bool = True, timeout: float | None = None) -> T | None:
        try:
            return await self._begin_async(self._new(self._wait_of(blocking, timeout)))
        except Busy:
            if blocking and timeout is None:
                raise
            return None

    async def release(self) -> None:  # type: ignore[override]
        await Hold.__aexit__(self, None)


def _end_soon(lease: Lease) -> None:
    if lease._process == os.getpid():  # otherwise the parent process still holds it
        worker.post(lease.end)
