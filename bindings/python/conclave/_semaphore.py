"""A semaphore for the worker's coroutines."""

from __future__ import annotations

import collections

from ._worker import Pending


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
