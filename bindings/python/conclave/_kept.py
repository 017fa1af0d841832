"""Kept locks.

A kept lock outlives its block, so it can't have a lease of its own. Those with equal terms share one. The blocks of a
kept lock also share its token, so only a Token object tells which block is meant.
"""

from __future__ import annotations

import asyncio
import itertools
import math
from typing import Callable

from . import _native
from ._calls import Call
from ._connection import Link
from ._errors import invalid
from ._grants import Grant, Terms, Token, loss_of
from ._green import current_hub
from ._values import encode_text, to_ms

# A task or green thread that never needs a packet would never let the others run. So it waits now and then.
is_time_to_yield = itertools.cycle([False] * 127 + [True]).__next__


class KeptGrant(Grant):
    """One hold of a kept lock, from an acquire until its release."""

    def __init__(self, link: Callable[[], Link], name: str, terms: Terms, kind: int, keep: float) -> None:
        keep_ms = _native.FOREVER if keep == math.inf else to_ms("keep", keep, 0.001)
        super().__init__(link, [name], terms, kind=kind, keep_ms=keep_ms, flags=_native.TELL_WANTED)
        self._open_writes: list[None] = []  # a list, because `+=` is not one step

    def detach(self) -> None:
        raise invalid("A kept lock shares its lease with others, so it cannot be detached: leave out keep.")

    def note_keys(self) -> None:
        raise invalid("Keys cannot end with a kept lock: leave out keep, or use Client.lease() for them.")

    # The token.

    @property
    def has_successor(self) -> bool:
        """This hold has ended, and another one has its token."""
        holds = [hold for hold in tuple(self._link.kept) if (hold.name, hold.token) == (self.name, self.token)]
        return not self.alive and any(hold.alive for hold in holds)

    def begin_token_fence(self) -> bool:
        """The library follows only the writes of its own handle, and this one belongs to another client."""
        self._open_writes.append(None)  # first, so that a release in another thread either sees it or is seen
        return not self._ending and not self._lost

    def end_token_fence(self) -> None:
        self._open_writes.pop()

    # The beginning and the end.

    def _reuse(self, call: Call) -> int:
        self._link.kept.add(self)
        return 0 if is_time_to_yield() and (asyncio._get_running_loop() or current_hub()) else call.reuse()

    def _end_item(self) -> int:
        """The next hold reuses the token only if no write is open."""
        if not self._call:
            return _native.NOT_HOLDER
        if not self.finished or self.gives_back or self._open_writes or self._lost:
            self._ask(_native.give_back)
        self._link.kept.discard(self)
        return super()._end_item()

    async def _give_back(self) -> None:
        if status := self._end_item():
            raise loss_of(status)


def kept_grant_of(name: str, token: object) -> KeptGrant | None:
    """The hold that a Token stands for, if an open client has got it for this name with `keep`."""
    kept = token.lease if isinstance(token, Token) else None
    if not isinstance(kept, KeptGrant) or not kept._link.groups:
        return None
    return kept if (kept.name, kept.present_token()) == (encode_text(name), token) else None
