"""Liveness signals. With a watchdog, the library renews leases only while they come."""
from __future__ import annotations

import asyncio
import contextlib
import ctypes
import functools
import time

from . import _native
from ._green import Hub
from ._worker import Pending, worker

Loop = asyncio.AbstractEventLoop | Hub


class Watchdog:
    """Gives the signs until the program calls alive().

    A sign shows that the worker gets the GIL, and that each event loop or hub that holds a lease runs its callbacks.
    """

    def __init__(self, agent: ctypes.c_void_p, limit_ms: int, alive_in: set[int]) -> None:
        """alive_in: the processes that have called alive()."""
        self.give_sign = functools.partial(_native.alive, agent)  # in any thread
        self._interval, self._alive_in = limit_ms / 4000, alive_in
        self._loops: dict[Pending[None], Loop] = {}  # by the end of their lease
        self._unanswered: set[Loop] = set()
        self._timer = 0
        self._stopped = False
        _native.use_watchdog(agent, limit_ms)
        self._ask()

    def stop(self) -> None:
        self._stopped = True

    def follow(self, loop: Loop, until: Pending[None]) -> None:
        self._loops[until] = loop
        until.then(functools.partial(self._loops.pop, until, None))

    def _ask(self) -> None:
        worker.stop_timer(self._timer)  # the worker may repeat this call
        if self._stopped or worker.process in self._alive_in:
            return
        self._timer = worker.start_timer(time.monotonic() + self._interval, self._ask)
        # A loop that the program has left, as after run_until_complete(), is not blocked.
        loops = {loop for loop in self._loops.values() if isinstance(loop, Hub) or loop.is_running()}
        self._unanswered &= loops
        for loop in loops - self._unanswered:
            answer = functools.partial(worker.post, functools.partial(self._answered, loop))
            with contextlib.suppress(RuntimeError):  # the loop has just been closed
                if isinstance(loop, Hub):
                    loop.call(answer)
                else:
                    loop.call_soon_threadsafe(answer)
                self._unanswered.add(loop)
        self._answered(None)

    def _answered(self, loop: Loop | None) -> None:
        self._unanswered -= {loop}
        if not self._unanswered and worker.process not in self._alive_in:
            self.give_sign()
