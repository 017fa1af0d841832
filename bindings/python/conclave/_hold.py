"""Locks, leaderships and leases as the program uses them: `with`, `async with`, acquire() and release()."""
from __future__ import annotations

import asyncio
import contextvars
import functools
import inspect
import sys
import types
import warnings
import weakref
from typing import TYPE_CHECKING, Any, Callable, Coroutine, Generator, Generic, Literal, TypeVar, overload

from ._errors import Busy, Error, invalid
from ._grants import Grant, Lease
from ._green import current_hub
from ._values import to_ms
from ._waiting import can_wait, run, run_async
from ._worker import thread_id, worker

T = TypeVar("T")

# What this thread or task holds, innermost last. So several of them can use one Hold.
_entered: contextvars.ContextVar[tuple[Lease, ...]] = contextvars.ContextVar("conclave_entered", default=())
# The exit function that a `with` statement has just looked up.
_next_exit: contextvars.ContextVar[weakref.ref[Any] | None] = contextvars.ContextVar("conclave_exit", default=None)
# The task or thread that has last looked up an acquire().
_caller: contextvars.ContextVar[int] = contextvars.ContextVar("conclave_caller", default=0)


def _place_in_program() -> tuple[str, int]:
    """The file and line that the program is executing, outside this package."""
    frame: types.FrameType | None = sys._getframe()
    while frame and frame.f_globals.get("__package__") == __package__:
        frame = frame.f_back
    return (frame.f_code.co_filename, frame.f_lineno) if frame else ("sys", 1)


# These two are callbacks of weak references, which exist only until the object has been used correctly. A destructor
# would run after every use, and would swallow the exception of a signal handler.


def _warn_unused(created: tuple[str, int], _: object) -> None:
    """A correct program may store a lock that it never needs. Python shows a ResourceWarning only on request."""
    message = "This lock, election or lease was never acquired: use `with`, `async with` or acquire()."
    if created == _place_in_program():
        warnings.warn(message, RuntimeWarning, stacklevel=2)
    else:
        warnings.warn_explicit(message, ResourceWarning, *created)


def _warn_unreleased(leases: dict[Lease, int], _: object) -> None:
    if any(lease.alive for lease in list(leases)):
        message = "This lock, election or lease stays held until its client is closed: use `with`, or call release()."
        warnings.warn(message, ResourceWarning, stacklevel=2)


class _Acquire:
    """Notes who asks, so that release() finds the caller's own lease.

    asyncio's wait_for(), create_task() and to_thread() run acquire() in a copy of the caller's context, so the caller
    does not see what it adds to `_entered`. But the caller looks up the method before that copy is made.
    """

    def __init__(self, function: Any) -> None:
        self._function = function

    def __get__(self, hold: object, owner: object = None) -> Any:
        loop = asyncio._get_running_loop()
        _caller.set(id(asyncio.current_task(loop)) if loop else thread_id())
        return self._function.__get__(hold, owner)


class _Exit:
    """Gives each `with` statement an exit function of its own.

    A signal handler can raise an exception before the first line of __exit__, or after the last line of __enter__. No
    `finally` can catch these. But the statement looks up its exit function before it enters, and drops it however
    it ends. So the worker also drops the lease when this function is gone.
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
        self._leases: dict[Lease, int] = {}  # with their callers
        self._reminder: object = weakref.ref(self, functools.partial(_warn_unused, _place_in_program()))

    def __bool__(self) -> bool:
        raise TypeError(
            "A lock, election or lease is no condition, because a test acquires nothing: use acquire(blocking=False), "
            "`with first, second:`, `held` or `is not None`."
        )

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
        self._reminder = None
        lease, reference = self._new(self._wait), _next_exit.get()
        leave = reference() if reference else None
        if leave and leave.args[0] is self and not leave.keywords["own"]:
            leave.keywords["own"] += (*_entered.get(), lease)
            lease.backstop = worker.when_collected(leave, lease.drop)
        return lease

    def _new_for_acquire(self, blocking: bool, timeout: float | None) -> Lease:
        self._reminder = weakref.ref(self, functools.partial(_warn_unreleased, self._leases))
        if not blocking and timeout is not None:
            raise invalid("blocking=False does not wait: leave out timeout.")
        if timeout is not None:
            to_ms("timeout", timeout)
        return self._new(0 if not blocking else self._wait if timeout is None else timeout)

    def _push(self, lease: Lease) -> None:
        for ended in [other for other in list(self._leases) if other._ending]:
            self._leases.pop(ended, None)
        self._leases[lease] = _caller.get()
        _entered.set((*(other for other in _entered.get() if not other._ending), lease))

    def _begin(self, lease: Lease) -> T:
        try:
            lease.loop = current_hub()
            taken: T = run(lease.begin)
            self._push(lease)
            return taken
        except BaseException:
            lease.drop()
            raise

    async def _begin_async(self, lease: Lease) -> T:
        try:
            lease.loop = asyncio.get_running_loop()
            taken: T = await run_async(lease.begin())
            self._push(lease)
            return taken
        except BaseException:
            lease.drop()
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
            return self._begin(self._new_for_acquire(blocking, timeout))
        except Busy:
            if blocking and timeout is None:
                raise
            return None

    # Leaving.

    def _choose(self, own: list[Lease] | None, kind: type[BaseException] | None) -> Lease:
        """own: what was held when a `with` statement began, followed by its own lease."""
        open_ones = [lease for lease in list(self._leases) if not lease._ending]
        entered = [lease for lease in _entered.get() if lease in open_ones]
        if not own:  # fixtures and exit stacks can leave a block in another task than the one that entered it
            candidates = entered or [each for each in open_ones if self._leases.get(each) == _caller.get()] or open_ones
        elif own[-1] in open_ones:
            candidates = own
        else:  # the block has called release(), and perhaps acquire() afterwards
            candidates = [lease for lease in entered if lease not in own] or own
        if not candidates:
            raise Error("Nothing is held through this object, so nothing was released.", "not_holder")
        lease = candidates[-1]
        lease.finished = not (kind or (not own and sys.exc_info()[0]))  # release() is not told of an exception
        return lease

    def _pop(self, lease: Lease) -> bool:
        """False: the caller cannot wait for its end."""
        self._leases.pop(lease, None)
        if not self._leases:
            self._reminder = None
        _entered.set(tuple([other for other in _entered.get() if other is not lease]))
        return not lease.is_inherited and can_wait()

    def __exit__(self, kind: type[BaseException] | None, *_: object, own: list[Lease] | None = None) -> None:
        lease = self._choose(own, kind)
        try:
            if self._pop(lease) and not run(lease.end) and kind is None:
                raise lease.loss()
        finally:
            lease.drop()

    @inspect.markcoroutinefunction
    def __aexit__(
        self, kind: type[BaseException] | None, *_: object, own: list[Lease] | None = None
    ) -> Coroutine[Any, Any, None]:
        """The statement drops its exit function before it awaits the result. So the coroutine takes its place."""
        if not own:
            return self._exit_async(kind, own)
        lease = own[-1]
        try:
            leaving = [self._exit_async(kind, own)]  # a traceback would keep a variable alive
            earlier, lease.backstop = lease.backstop, worker.when_collected(leaving[0], lease.drop)
            worker.withdraw(earlier)
            return leaving.pop()
        except BaseException:
            lease.drop()
            raise

    async def _exit_async(self, kind: type[BaseException] | None, own: list[Lease] | None) -> None:
        lease = self._choose(own, kind)
        try:
            if self._pop(lease) and kind is not GeneratorExit and not await run_async(lease.end()) and kind is None:
                raise lease.loss()
        finally:
            lease.drop()

    def release(self) -> None:
        """Like the end of a block: it raises LockLost if the work was not protected until now."""
        Hold.__exit__(self, None)

    if not TYPE_CHECKING:
        acquire, __exit__, __aexit__ = _Acquire(acquire), _Exit(__exit__), _Exit(__aexit__)


class _Acquiring(Coroutine[Any, Any, T]):
    """The coroutine of acquire(). A plain one is true, so `if lock.acquire():` would run without the lock."""

    def __init__(self, coroutine: Coroutine[Any, Any, T]) -> None:
        self._coroutine = coroutine

    def __bool__(self) -> bool:
        raise TypeError("Nothing was acquired: write `await` before acquire().")

    def __await__(self) -> Generator[Any, None, T]:
        return self._coroutine.__await__()

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, *error: Any) -> Any:
        return self._coroutine.throw(*error)

    def close(self) -> None:
        self._coroutine.close()


def _never_true(acquire: Callable[..., Coroutine[Any, Any, T]]) -> Callable[..., _Acquiring[T]]:
    @inspect.markcoroutinefunction
    @functools.wraps(acquire)
    def start(*arguments: Any, **options: Any) -> _Acquiring[T]:
        return _Acquiring(acquire(*arguments, **options))

    return start


class AsyncHold(Hold[T]):
    """A Hold whose acquire() and release() are coroutines."""

    def __enter__(self) -> T:
        if asyncio._get_running_loop():
            message = "`with` blocks the event loop, so a task that has the lock cannot release it: use `async with`."
            warnings.warn(message, DeprecationWarning, stacklevel=2)
        return super().__enter__()

    @overload  # type: ignore[override]
    async def acquire(self, blocking: Literal[True] = True, timeout: None = None) -> T:
        ...

    @overload
    async def acquire(self, blocking: bool = True, timeout: float | None = None) -> T | None:
        ...

    async def acquire(self, blocking: bool = True, timeout: float | None = None) -> T | None:
        try:
            return await self._begin_async(self._new_for_acquire(blocking, timeout))
        except Busy:
            if blocking and timeout is None:
                raise
            return None

    async def release(self) -> None:  # type: ignore[override]
        await Hold.__aexit__(self, None)

    if not TYPE_CHECKING:
        acquire = _Acquire(_never_true(acquire))
