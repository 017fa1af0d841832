"""Semaphores for the worker's coroutines, because the library has room for only so many open operations."""
from __future__ import annotations

import collections
import functools
import time
from typing import Awaitable, Callable, Container, Hashable

from . import _native
from ._errors import Error, Full, error_of
from ._values import is_over
from ._worker import Pending, T, until, worker

# Asks the cluster, and waits there until this time of time.monotonic(). None: for ever.
Attempt = Callable[[float | None], Awaitable[T]]

_ROTATION_TRIES, _ROTATION_S = 16, 0.05


class Semaphore:
    """Lets at most so many coroutines work at a time. The others wait in order."""

    def __init__(self, count: int) -> None:
        self._count = count
        self._working: set[Pending[None]] = set()
        self._queued: collections.OrderedDict[Pending[None], None] = collections.OrderedDict()

    @property
    def has_room(self) -> bool:
        return len(self._working) < self._count

    def take(self) -> Pending[None]:
        """Returns a permit, which is granted once it is done. Call leave() in any case, at least once."""
        permit: Pending[None] = Pending()
        if self.has_room:
            self._begin(permit)
        else:
            self._queued[permit] = None
        return permit

    def leave(self, permit: Pending[None]) -> None:
        self._working.discard(permit)
        self._queued.pop(permit, None)
        if self._queued and self.has_room:
            self._begin(self._queued.popitem(last=False)[0])

    def _begin(self, permit: Pending[None]) -> None:
        self._working.add(permit)
        permit.resolve(None)


class _Line:
    """The waiters of one name."""

    def __init__(self) -> None:
        self.first = Semaphore(1)  # its holder gets the line's next place
        self.own = Semaphore(1)  # its holder's place does not count as a further one
        self.count = 0
        self.released: Pending[None] = Pending()


class Waits:
    """The places for acquires that wait at the cluster. The rules are those of client/agent/waiting.c."""

    def __init__(self, places: int, timeout: float) -> None:
        self.tries = Semaphore(places // 4)  # also for new leases
        self._places, self._further = Semaphore(places), Semaphore(places // 2)
        self._rotation = Semaphore(_ROTATION_TRIES)
        self._lines: dict[Hashable, _Line] = {}
        self._timeout = timeout

    def has_waiters(self, key: Hashable) -> bool:
        return key in self._lines

    def note_release(self, key: Hashable) -> None:
        """The next waiter need not wait for the rotation."""
        if line := self._lines.get(key):
            line.released.resolve(None)

    async def try_once(self, attempt: Attempt[T], behind: Hashable = None) -> T:
        """behind: the key of the line that this try must not overtake."""
        if (line := self._lines.get(behind)) and not line.first.has_room:
            raise error_of(_native.WOULD_BLOCK)
        permit = self.tries.take()
        try:
            await permit
            return await attempt(0)
        finally:
            self.tries.leave(permit)

    async def wait(self, key: Hashable, end: float | None, attempt: Attempt[T], temporary: Container[str]) -> T:
        """Waits for a place, and runs the attempt. temporary: the statuses after which a try can be repeated."""
        line = self._lines[key] = self._lines.get(key) or _Line()
        taken: list[tuple[Semaphore, Pending[None]]] = []

        def take(semaphore: Semaphore) -> Pending[None]:
            taken.append((semaphore, semaphore.take()))
            return taken[-1][1]

        if not (line.first.has_room and self._further.has_room and self._places.has_room):
            attempt = self._retrying(attempt)
        line.count += 1
        try:
            if not await until(first := take(line.first), end):
                raise error_of(_native.WAIT_TIMEOUT)
            if not (own := take(line.own)).done:
                if not (further := take(self._further)).done and not await until(own, end, further):
                    raise error_of(_native.WAIT_TIMEOUT)
                if own.done:
                    self._further.leave(further)
                else:
                    line.own.leave(own)
            place = take(self._places)
            if not place.done and (got := await self._rotate(line, place, end, attempt, temporary)):
                return got[0]
            line.first.leave(first)
            return await attempt(end)
        finally:
            for semaphore, permit in taken:
                semaphore.leave(permit)
            line.count -= 1
            if not line.count:
                del self._lines[key]

    async def _rotate(
        self, line: _Line, place: Pending[None], end: float | None, attempt: Attempt[T], temporary: Container[str]
    ) -> tuple[T] | None:
        """Tries at once, and then in rotation with the other names. None: the waiter has got its place."""
        permit: Pending[None] = Pending()
        try:
            while not place.done:
                line.released = Pending()
                try:
                    return (await self.try_once(attempt),)
                except Error as error:
                    if error.status not in temporary or is_over(end):
                        raise
                self._end_rotation(permit)
                await until(place, end, line.released, permit := self._rotation.take())
                if is_over(end) and not self.tries.has_room:  # a last try would come too late
                    raise error_of(_native.WAIT_TIMEOUT)
            return None
        finally:
            self._end_rotation(permit)

    def _end_rotation(self, permit: Pending[None]) -> None:
        if permit.done:
            worker.start_timer(time.monotonic() + _ROTATION_S, functools.partial(self._rotation.leave, permit))
        else:
            self._rotation.leave(permit)

    def _retrying(self, attempt: Attempt[T]) -> Attempt[T]:
        """Repeats an attempt that meets the library's limit: cancelled acquires and their leases linger there."""

        async def repeat(end: float | None) -> T:
            give_up_at = time.monotonic() + self._timeout
            while True:
                try:
                    return await attempt(end)
                except Full as error:
                    if error.status != "limit" or is_over(give_up_at) or is_over(end or None):
                        raise
                await until(Pending(), time.monotonic() + _ROTATION_S)

        return repeat
