"""How the program runs operations and waits, and how the worker calls it: in a thread, a green thread or a task."""

from __future__ import annotations

import _thread
import asyncio
import atexit
import contextlib
import functools
import inspect
import math
import os
import sys
import threading
import time
from typing import Any, Awaitable, Callable, Coroutine

from . import _native
from ._calls import Call, ForWorker
from ._errors import Error, UnknownOutcome
from ._green import Hub, current_hub
from ._worker import Callback, T, Task, Work, allocate_lock, start_thread, thread_id, worker

# A caller looks up this often. It then runs the handler of a signal that went to another thread, and notices a fork.
_LOOK_UP_S = 1.0
# For all threads together. Thousands that want the GIL each second would keep it from the worker for minutes.
_LOOK_UPS_PER_S = 200
# For this long, a thread waits in the library, where it receives its own answer. It may miss a signal there.
_IN_LIBRARY_MS = 50
_EXIT_S = 1.0
_THREAD_START_S = 0.25
_callback_tasks: set[asyncio.Future[Any]] = set()  # a loop has only weak references to them


def can_wait() -> bool:
    """False in destructors that run on the worker, or after the interpreter has stopped it."""
    return not (sys.is_finalizing() or worker.stopped or worker.is_current())


def _thread_event() -> tuple[Callback, Callable[[float], object]]:
    lock = allocate_lock()
    lock.acquire()
    return lock.release, functools.partial(lock.acquire, True)


def _look_up_s(hub: Hub | None) -> float:
    """Only the main thread runs the handlers of signals, so the others can look up less often."""
    if hub or thread_id() == threading.main_thread().ident:
        return _LOOK_UP_S
    return max(_LOOK_UP_S, _thread._count() / _LOOK_UPS_PER_S)


def _check_can_wait() -> None:
    if not can_wait():
        raise Error("This destructor cannot wait for the cluster: use `with`, `finally` or atexit instead.", "closed")


def _check_not_forked(process: int) -> None:
    if process != os.getpid():
        raise UnknownOutcome("The process has forked during this call, and the parent completes it.", "unknown")


def _block_for(call: Call | ForWorker[T]) -> T | None:
    if isinstance(call, ForWorker):
        return block(call.work)
    hub, process = current_hub(), worker.process
    left_ms = _IN_LIBRARY_MS if call.deadline is None else max(int((call.deadline - time.monotonic()) * 1000), 0)
    call.start(0 if hub else min(left_ms, _IN_LIBRARY_MS))
    if call.answer:
        return None
    call.wake, wait = hub.event() if hub else _thread_event()
    while not call.answer and (left := math.inf if call.deadline is None else call.deadline - time.monotonic()) > 0:
        _check_not_forked(process)
        wait(min(left, _look_up_s(hub)))
    return None


def run(work: Work[T]) -> T:
    """Runs the coroutine of an operation in this thread or green thread. It gets the exceptions that end its waits."""
    _check_can_wait()
    coroutine = work()
    try:
        awaited = coroutine.send(None)
        while True:
            try:
                outcome = _block_for(awaited)
            except BaseException as error:
                awaited = coroutine.throw(error)
            else:
                awaited = coroutine.send(outcome)
    except StopIteration as stop:
        result: T = stop.value
        return result


def block(work: Work[T]) -> T:
    """Runs a coroutine on the worker. If an exception ends the wait, the coroutine is cancelled."""
    _check_can_wait()
    hub = current_hub()
    wake, wait = hub.event() if hub else _thread_event()
    process, task = os.getpid(), Task(work)
    task.then(wake)
    try:
        worker.post(task.start)
        while not task.done and process == os.getpid():
            wait(_look_up_s(hub))
    except BaseException:
        if process == os.getpid():
            worker.post(task.cancel)
            wake, wait = hub.event() if hub else _thread_event()
            worker.post(wake)
            wait(_LOOK_UP_S)  # until then, the library would send a change again
        raise
    _check_not_forked(process)
    return task.result()


class _Woken(asyncio.Future[Any]):
    """A cancelled task runs again only in a later round of its loop. By then the program may have made another call."""

    on_cancel: Callback

    def cancel(self, *arguments: Any, **options: Any) -> bool:
        if not self.done():
            self.on_cancel()
        return super().cancel(*arguments, **options)


def _waker(future: asyncio.Future[Any]) -> Callback:
    """Returns a function with which another thread completes the future."""

    def set_woken() -> None:
        if not future.done():
            future.set_result(None)

    def wake() -> None:
        with contextlib.suppress(RuntimeError):  # the loop is closed
            future.get_loop().call_soon_threadsafe(set_woken)

    return wake


async def _suspend_for(call: Call) -> None:
    loop = asyncio.get_running_loop()
    woken = _Woken(loop=loop)
    woken.on_cancel = call.close
    wake = call.wake = _waker(woken)
    call.start()
    if call.refused:
        return
    timer = None if call.deadline is None else loop.call_later(call.deadline - time.monotonic(), wake)
    try:
        await woken
    finally:
        if timer:
            timer.cancel()


async def run_async(coroutine: Coroutine[Any, Any, T]) -> T:
    """run() for asyncio."""
    try:
        awaited = coroutine.send(None)
        while True:
            try:
                outcome = await (_suspend_for(awaited) if isinstance(awaited, Call) else suspend(awaited.work))
            except BaseException as error:
                awaited = coroutine.throw(error)
            else:
                awaited = coroutine.send(outcome)
    except StopIteration as stop:
        result: T = stop.value
        return result


async def suspend(work: Work[T]) -> T:
    """block() for asyncio."""
    loop = asyncio.get_running_loop()
    woken, process, task = _Woken(loop=loop), os.getpid(), Task(work)

    def cancel() -> None:
        if process == os.getpid():
            worker.post(task.cancel)

    woken.on_cancel = cancel
    task.then(_waker(woken))
    try:
        worker.post(task.start)
        await woken
    except BaseException as error:
        if not woken.cancelled():
            cancel()
        if isinstance(error, asyncio.CancelledError) and process == os.getpid() and can_wait():
            worker.post(_waker(cancelled := loop.create_future()))
            await asyncio.wait([cancelled], timeout=_LOOK_UP_S)  # until then, the library would send a change again
        raise
    return task.result()


class Origin:
    """Where the program has passed a callback. The callback runs beside that place, so it may wait for answers."""

    def __init__(self) -> None:
        self._hub = current_hub()
        self._loop = asyncio._get_running_loop()
        if self._hub:
            self._hub.listen()

    def call(self, once: list[Callable[[T], object]], argument: T) -> None:
        """once: has the callback until it begins. So the callback runs once, however often this is repeated."""
        if once and self._hub:
            self._hub.spawn(functools.partial(self._run, once, argument))
        elif once:  # the system may refuse a thread, and a new one may die for lack of memory
            worker.start_timer(time.monotonic() + _THREAD_START_S, functools.partial(self.call, once, argument))
            with contextlib.suppress(RuntimeError):
                start_thread(self._run, (once, argument))

    def _run(self, once: list[Callable[[T], object]], argument: T) -> None:
        try:
            callback = once.pop()
        except IndexError:
            return
        try:
            if inspect.isawaitable(result := callback(argument)):
                self._run_awaitable(result)
        except BaseException as error:
            threading.excepthook(threading.ExceptHookArgs([type(error), error, error.__traceback__, None]))

    def _run_awaitable(self, awaitable: Awaitable[object]) -> None:
        async def run() -> None:
            await awaitable

        def start() -> None:
            task = asyncio.ensure_future(run())
            _callback_tasks.add(task)
            task.add_done_callback(_callback_tasks.discard)

        if self._loop and not self._loop.is_closed():
            self._loop.call_soon_threadsafe(start)
        else:
            asyncio.run(run())


@atexit.register
def _flush() -> None:
    """Lets the worker do what was posted last, and revoke the leases that no lock uses."""
    if worker.started:
        wake, wait = _thread_event()
        for callback in list(worker.at_exit):
            worker.post(callback)
        worker.post(wake)
        wait(_EXIT_S)


def _end_interpreter() -> None:
    """The process outlives a subinterpreter, so the library's threads would renew its locks for ever."""
    if sys.is_finalizing():
        return
    worker.stop()
    deadline = time.monotonic() + _EXIT_S
    while _thread._count() and time.monotonic() < deadline:  # the worker's last steps, and callbacks
        time.sleep(0.001)
    if not _thread._count():
        _native.queue_close(_native.queue_of_all)


class _AfterAtexit:
    """atexit drops its handlers when all have run, also those of the program that come after this module's."""

    def __call__(self) -> None:
        pass

    def __del__(self) -> None:
        _end_interpreter()


if not _thread._is_main_interpreter():  # type: ignore[attr-defined]
    atexit.register(_AfterAtexit())
