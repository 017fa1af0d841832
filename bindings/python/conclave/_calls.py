"""What the coroutines of operations await: a call of the agent, or work that only the worker may do.

Such a coroutine runs where the program has called it (_waiting.py), or on the worker. So it must not use a Task or a
Pending, except through on_worker(). In the program's threads, a signal handler can raise an exception at any line.
"""

from __future__ import annotations

import ctypes
import functools
from typing import Callable, Generator

from . import _native
from ._native import Answer
from ._worker import Callback, Pending, Work, worker


class Call:
    """One item of an agent. To await it gives its answer, or None if the deadline has come first.

    The worker gets the completions that start() has not waited for.
    """

    answer: Answer | None = None
    refused = False  # the answer says why it has not started
    deadline: float | None = None  # a time of time.monotonic()
    wake: Callback | None = None  # the worker calls it after it has set `answer`
    # Gets the other completions of a grant, lease or watch, on the worker. Such an item lasts until close().
    on_notice: Callable[[Answer], None] | None = None
    is_released = False  # another call has ended the item
    detaches = False  # its end leaves the lease to expire

    def __init__(self, agent: ctypes.c_void_p, fields: _native.Call) -> None:
        self.agent, self.fields = agent, fields
        self._context = fields.context = worker.new_context()

    def start(self, wait_ms: int = 0) -> None:
        """wait_ms: the calling thread waits in the library for the answer, at most this long."""
        fields = self.fields
        worker.register(self._context, self._receive)
        status = (_native.run if wait_ms else _native.start)(self.agent, fields, wait_ms)
        if status == _native.RUN_DONE:
            self.answer = Answer([], 0, 0, b"", b"", 0, fields.granted)
        elif status:
            self.refused, self.answer = True, Answer([], status=status, reason=fields.reason)
        elif result := fields.result:
            try:
                self.answer = _native.result_at(result, fields.group)
            finally:
                _native.free(result)

    def reuse(self) -> int:
        """Instead of start(): returns the token of a kept lock. 0: nothing has happened."""
        worker.register(self._context, self._receive)
        return 0 if _native.reuse(self.agent, self.fields) else int(self.fields.granted)

    def close(self) -> int:
        """Ends the item in any state, without waiting. Any thread may, and again. Returns the agent's status."""
        end = _native.detach if self.detaches else _native.end
        status: int = _native.NOT_HOLDER if self.is_released else end(self.agent, self.fields.started)
        worker.unregister(self._context)
        self.on_notice = None
        return status

    def _receive(self, answer: Answer) -> None:
        answer = answer._replace(group=group) if (group := self.fields.group) else answer
        if answer.is_notice:
            if on_notice := self.on_notice:
                on_notice(answer)
        else:
            self.answer = answer
            if wake := self.wake:
                wake()

    def __await__(self) -> Generator[Call, None, Answer | None]:
        answer = None
        try:
            yield self
            answer = self.answer
        finally:
            self.wake = None
            if not answer:  # the library would send a change again, perhaps after a later one
                self.close()
            elif not self.on_notice:
                worker.unregister(self._context)
        return answer

    # For a Task that awaits it.

    def then(self, callback: Callback) -> None:
        self._woken: Pending[None] = Pending()
        self._woken.then(callback)
        wake = self.wake = functools.partial(self._woken.resolve, None)
        if self.deadline is not None:
            self._timer = worker.start_timer(self.deadline, wake)
            self._woken.then(functools.partial(worker.stop_timer, self._timer))
        self.start()
        if self.answer:
            wake()

    def forget(self, callback: Callback) -> None:
        self._woken.forget(callback)
        self._woken.resolve(None)


class ForWorker[T]:
    def __init__(self, work: Work[T]) -> None:
        self.work = work

    def __await__(self) -> Generator[ForWorker[T], T, T]:
        return (yield self)


async def on_worker[T](work: Work[T]) -> T:
    """Runs a coroutine on the worker. If an exception ends the wait, the coroutine is cancelled."""
    return await (work() if worker.is_current() else ForWorker(work))
