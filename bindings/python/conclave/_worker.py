"""The worker: one thread that takes the agents' completions from their queue, and hands them to their calls.

It also runs the coroutines that share state: those that connect, watch, wait for a recipe or fill the cache. The
program's threads post these to the queue and wait (_waiting.py), so they hold no mutex. A signal handler or a
destructor can therefore interrupt them anywhere, and can call the package itself. Handlers never run on the worker.

The worker is a thread of the system, even if gevent or eventlet have patched `threading`. So code that runs on it
must not use that module, sleep or wait.

If memory runs out, the worker pauses and calls the same callback again, so that no notice of a loss is dropped.
Callbacks and receivers must therefore be repeatable.
"""

from __future__ import annotations

import _thread
import collections
import contextlib
import ctypes
import functools
import heapq
import importlib
import itertools
import math
import os
import sys
import time
import traceback
import types
import weakref
from typing import Any, Callable, Coroutine, Generator, Generic, TypeVar

from . import _native
from ._native import Answer

T = TypeVar("T")
Work = Callable[[], Coroutine[Any, Any, T]]
Callback = Callable[[], object]


def _unpatched(name: str) -> Any:
    function = getattr(_thread, name)
    if not isinstance(function, types.BuiltinFunctionType) and "gevent.monkey" in sys.modules:
        function = importlib.import_module("gevent.monkey").get_original("_thread", name)
    if not isinstance(function, types.BuiltinFunctionType) and "eventlet.patcher" in sys.modules:
        function = getattr(importlib.import_module("eventlet.patcher").original("_thread"), name)
    return function


start_thread, allocate_lock, thread_id = map(_unpatched, ("start_new_thread", "allocate_lock", "get_ident"))

# ctypes and the interpreter sometimes report a lack of memory as one of the other two.
NO_MEMORY = MemoryError, ctypes.ArgumentError, SystemError
RETRY_S = 0.01
_never_free = allocate_lock()
_never_free.acquire()
_await_memory = functools.partial(_never_free.acquire, True, RETRY_S)  # it allocates nothing


class Cancelled(BaseException):
    """Nobody waits for this coroutine any more."""


class Pending(Generic[T]):
    """An outcome that a coroutine of the worker can await. The first one counts. Other threads may read it."""

    _value: T

    def __init__(self) -> None:
        self.done = False
        self.error: BaseException | None = None
        self._callbacks: dict[Callback, None] = {}

    def resolve(self, value: T) -> None:
        if not self.done:
            self._value = value
            self._finish()

    def fail(self, error: BaseException) -> None:
        if not self.done:
            self.error = error
            self._finish()

    def _finish(self) -> None:
        self.done = True
        while self._callbacks:  # repeating the caller would not help, because only the first outcome counts
            try:
                worker.ready.extend(self._callbacks)
                self._callbacks.clear()
            except NO_MEMORY:
                _await_memory()

    def then(self, callback: Callback) -> None:
        if self.done:
            worker.ready.append(callback)
        else:
            self._callbacks[callback] = None

    def forget(self, callback: Callback) -> None:
        self._callbacks.pop(callback, None)

    def result(self) -> T:
        if self.error is not None:
            raise self.error
        return self._value

    def __await__(self) -> Generator[Pending[T], None, T]:
        while not self.done:
            yield self
        return self.result()


class Task(Pending[T]):
    """A coroutine. Its result or exception is the outcome."""

    def __init__(self, work: Work[T]) -> None:
        super().__init__()
        self._work = work
        self._coroutine: Coroutine[Any, Any, T] | None = None
        self._awaited: Any = None  # a Pending or a Call

    def start(self) -> Task[T]:
        self._step()
        return self

    def cancel(self) -> None:
        if self._awaited:
            self._awaited.forget(self._step)
            self._step(Cancelled())
        else:
            self.fail(Cancelled())

    def _finish(self) -> None:
        del self._work  # it may refer to the owner of this task, which would then wait for the garbage collector
        super()._finish()

    def _step(self, error: BaseException | None = None) -> None:
        if self.done:
            return
        self._awaited = None
        try:
            self._coroutine = self._coroutine or self._work()
            awaited = self._coroutine.throw(error) if error else self._coroutine.send(None)
        except StopIteration as stop:
            self.resolve(stop.value)
        except BaseException as raised:
            self.fail(raised)
        else:
            self._awaited = awaited
            awaited.then(self._step)


async def until(pending: Pending[Any], deadline: float | None) -> bool:
    """Waits for an outcome, at most until this time of time.monotonic(). False: it is not there yet."""
    if pending.done:
        return True
    either: Pending[None] = Pending()
    wake = functools.partial(either.resolve, None)
    timer = 0 if deadline is None else worker.start_timer(deadline, wake)
    pending.then(wake)
    try:
        await either
    finally:
        pending.forget(wake)
        worker.stop_timer(timer)
    return pending.done


class Worker:
    def __init__(self) -> None:
        self._numbers = itertools.count(1)  # a child process continues them, so that none is used twice
        self.process = os.getpid()
        self.ready: collections.deque[Callback] = collections.deque()
        self.at_exit: set[Callback] = set()
        self.at_stop: set[Callback] = set()
        self.awaited_threads: set[object] = set()  # a key for each thread whose post the worker must still take
        self.stopped = False
        self._tell_stop: Callback | None = None
        self._thread: dict[str, int] = {}
        self._completion = ctypes.c_void_p()
        self._receivers: dict[int, Callable[[Answer], object]] = {}
        self._posted: dict[int, Callback] = {}
        self._references: dict[int, weakref.ref[Any]] = {}
        self._timers: dict[int, Callback] = {}
        self._deadlines: list[tuple[float, int]] = []

    def forked(self) -> None:
        self._replace(vars(self))

    def _notice_fork(self) -> None:
        """A server in C, such as uWSGI, can fork without running Python's hooks."""
        state = vars(self)
        if state["process"] != os.getpid():
            self._replace(state)

    def _replace(self, inherited: dict[str, Any]) -> None:
        """Replaces all attributes in one step. Threads that do so at the same time get the same new ones.

        The parent's coroutines are kept, because they would clean up if they were collected.
        """
        fresh = dict(vars(Worker()), _numbers=self._numbers, _of_parent=inherited)
        self.__dict__ = inherited.setdefault(f"_of_child_{os.getpid()}", fresh)

    # For all threads.

    @property
    def started(self) -> bool:
        self._notice_fork()
        return bool(self._thread)

    def is_current(self) -> bool:
        return self._thread.get("id") == thread_id() and self.process == os.getpid()

    def post(self, callback: Callback) -> None:
        """Lets the worker call this, after all that was posted before."""
        if self.stopped or sys.is_finalizing():
            return
        self._notice_fork()
        if not self._thread:
            start_thread(self._run, ())
        context = next(self._numbers)
        self._posted[context] = callback
        _native.post(context, None)

    def when_collected(self, thing: object, callback: Callback) -> int:
        """Lets the worker call this when `thing` is gone. Returns a number for withdraw().

        No Python code runs in the thread that drops the last reference, so no signal can prevent it.
        """
        if self.stopped:
            return 0
        self._notice_fork()
        context = next(self._numbers)
        self._posted[context] = callback
        self._references[context] = weakref.ref(thing, functools.partial(_native.post, context))
        return context

    def withdraw(self, context: int) -> None:
        self._references.pop(context, None)
        self._posted.pop(context, None)

    def new_context(self) -> int:
        return next(self._numbers)

    def register(self, context: int, receiver: Callable[[Answer], object]) -> None:
        """The worker passes the completions with this context to `receiver`."""
        self._receivers[context] = receiver

    def unregister(self, context: int) -> None:
        self._receivers.pop(context, None)

    def stop(self) -> None:
        """Calls `at_stop` on the worker, and waits for its end. Nothing is posted afterwards."""
        if self._thread or self._posted:
            ended = allocate_lock()
            ended.acquire()
            self.post(functools.partial(setattr, self, "_tell_stop", ended.release))
            ended.acquire()
        self.stopped = True
        self._references.clear()

    # For the worker itself.

    def start_timer(self, deadline: float, callback: Callback) -> int:
        timer = next(self._numbers)
        self._timers[timer] = callback
        heapq.heappush(self._deadlines, (deadline, timer))
        return timer

    def stop_timer(self, timer: int) -> None:
        self._timers.pop(timer, None)
        if len(self._deadlines) > 2 * len(self._timers) + 64:
            self._deadlines = sorted(entry for entry in self._deadlines if entry[1] in self._timers)

    def _wait_ms(self) -> int:
        if not self._deadlines:
            return _native.FOREVER
        return math.ceil(min(max(self._deadlines[0][0] - time.monotonic(), 0), 3600) * 1000)

    def _take(self) -> None:
        if answer := _native.take(self._completion, self._wait_ms()):
            if receiver := self._receivers.get(answer.context):
                self.ready.append(functools.partial(receiver, answer))
            elif callback := self._posted.get(answer.context):
                self.ready.append(callback)
                self._posted.pop(answer.context, None)
                self._references.pop(answer.context, None)
            self._completion.value = None

    def _run_ready(self) -> None:
        while self.ready:
            try:
                self.ready[0]()
            except NO_MEMORY:
                raise
            except Exception:  # all other operations depend on this thread
                with contextlib.suppress(Exception):
                    traceback.print_exc()
            self.ready.popleft()

    def _run_once(self) -> None:
        """A coroutine that awaits a completion goes on before anything else runs, so no cancellation comes between."""
        self._run_ready()
        self._take()
        self._run_ready()
        while self._deadlines and self._deadlines[0][0] <= time.monotonic():
            if (timer := self._deadlines[0][1]) in self._timers:
                self.ready.append(self._timers[timer])
                del self._timers[timer]
            heapq.heappop(self._deadlines)

    def _run(self) -> None:
        # Each caller that finds no worker starts one, because any of them may be interrupted. The first one stays.
        if self._thread.setdefault("id", thread_id()) != thread_id():
            return
        while not self._tell_stop or self.awaited_threads:
            try:
                self._run_once()
            except NO_MEMORY:
                _await_memory()
        try:
            for callback in list(self.at_stop):
                callback()
        finally:
            self._tell_stop()


worker = Worker()
os.register_at_fork(after_in_child=worker.forked)
