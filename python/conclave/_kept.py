"""Kept locks, and the cache that is built from them.

A kept lock outlives its block, so it can't have a lease of its own. Those with equal terms share one.
"""
from __future__ import annotations

import contextlib
import functools
import math
import time
from typing import AsyncIterator, Callable

from . import _commits, _native, _reading, txn
from ._connection import LEASES_MAX, Link, Operation
from ._errors import Busy, Error, error_of, invalid
from ._grants import Lease, LockGrant, Terms, Token, downgrade
from ._native import Answer
from ._values import Key, Value, deadline_of, decode_text, to_ms
from ._worker import Pending, Task, until, worker

CACHED_MAX = 2048  # keys. The library has room for twice as many locks
_LINGER_S = 2.0  # the library gives the last lock back before the lease ends, which avoids the lock-delay
_RETRY_S = 0.01


class Keeper(Lease):
    """The lease of kept locks. It ends when it can't have any."""

    def __init__(self, link: Link, name: bytes, terms: Terms) -> None:
        super().__init__(lambda: link, decode_text(name), terms)
        self.users: set[KeptGrant] = set()
        self._link, self._key = link, (link.group_of(name), terms)
        self._needed_until = 0.0
        self._timer = 0
        link.keepers[self._key] = self
        link.before_close.add(self._close_if_unused)
        worker.at_exit.add(self._close_if_unused)
        self.opening = Task(self._begin).start()

    @staticmethod
    def of(link: Link, name: bytes, terms: Terms) -> Keeper:
        key = link.group_of(name), terms
        keeper: Keeper | None = link.keepers.get(key)
        if keeper and keeper.number and not keeper.alive:  # the library's message about it is still on its way
            keeper._lose(keeper.loss())
        return link.keepers.get(key) or Keeper(link, name, terms)

    def leave(self, user: KeptGrant, keep: float) -> None:
        self.users.discard(user)
        self._needed_until = max(self._needed_until, time.monotonic() + keep + _LINGER_S)
        worker.stop_timer(self._timer)
        if not self.users and self._needed_until < math.inf:
            self._timer = worker.start_timer(self._needed_until, self._close_if_unused)

    def _close_if_unused(self) -> None:
        if all(user._ending for user in self.users):
            self.opening.cancel()
            self._close()

    def _lose(self, error: Error) -> None:
        for user in list(self.users):
            user._lose(error)
        self._detached = bool(self.users)  # they may still work during the margin, so the lease must expire
        self._close()

    def _close(self) -> Pending[Answer] | None:
        if self._link.keepers.get(self._key) is self:
            del self._link.keepers[self._key]
        self._link.before_close.discard(self._close_if_unused)
        worker.at_exit.discard(self._close_if_unused)
        return super()._close()


class KeptGrant(LockGrant):
    """One use of a kept lock."""

    def __init__(self, link: Callable[[], Link], name: str, terms: Terms, keep: float) -> None:
        super().__init__(link, [name], terms)
        self.keep_ms = _native.FOREVER if keep == math.inf else to_ms("keep", keep, 0.001)
        self._keep, self._terms = keep, terms._replace(on_lost=None)
        self._keeper: Keeper | None = None
        self._acquiring: Operation | None = None
        self._released = False

    def detach(self) -> None:
        raise invalid("A kept lock shares its lease with others, so it cannot be detached: leave out keep.")

    def note_keys(self) -> None:
        raise invalid("Keys cannot end with a kept lock: leave out keep, or use Client.lease() for them.")

    async def _open(self) -> None:
        link = self._link = self._get_link()
        await link.connect()
        self._lost, self.group = None, link.group_of(self.name)
        keeper = Keeper.of(link, self.name, self._terms)
        if len(keeper.users) >= LEASES_MAX:
            raise error_of(_native.LIMIT)
        self._keeper = keeper
        keeper.users.add(self)
        link.on_close.add(self._on_close)
        await keeper.opening
        keeper.check()
        self.number = keeper.number

    def _acquire(self, wait_ms: int) -> Operation:
        self._acquiring = super()._acquire(wait_ms)
        return self._acquiring

    def stop_keeping(self) -> None:
        self._link.call(_native.give_back, self.group, self.name, self.number)

    async def _give_back(self) -> None:
        if self._upgrading and not self._upgrading.done:
            return  # the library would take another reader for the one that upgrades; see _give_up()
        release = self._release(self.name)
        self._released = not release.done  # otherwise the library has refused it
        if self._released:
            await release

    def _close(self) -> Pending[Answer] | None:
        if self._keeper:
            self._keeper.leave(self, self._keep)
            self._link.on_close.discard(self._on_close)
        self._keeper = None
        return super()._close()

    def _give_up(self, number: int, revoke: bool) -> None:
        """The lease goes on, so a wait must be cancelled, and a use must be released."""
        last, self._acquiring = self._upgrading or self._acquiring, None
        # Under a lost lease, a release would end the grant for the other readers too.
        if last is None or self._released or not self._link.remaining_ms(self.group, number):
            return
        self._link.cancel(self.group, last)
        last.then(functools.partial(self._release_late, last, number))

    def _release_late(self, last: Operation, lease: int) -> None:
        token = self.token if last is self._upgrading else 0
        with contextlib.suppress(Error):
            token = last.result().token
        with contextlib.suppress(Error):  # the client is closed
            if token and self._lost:
                self._link.call(_native.give_back, self.group, self.name, lease)
            if token and self._link.start(_native.release, self.group, self.name, token, lease).done:
                worker.start_timer(time.monotonic() + _RETRY_S, functools.partial(self._release_late, last, lease))


# The cache. A value is valid for the token under which it was read.


@contextlib.asynccontextmanager
async def _locked(link: Link, name: str, shared: bool, wait: float | None, ttl: float) -> AsyncIterator[Token]:
    grant = KeptGrant(lambda: link, name, Terms(ttl), math.inf)
    grant.shared, grant.wait = shared, wait
    deadline = deadline_of("wait", wait)
    turn = link.cache_turns.take()
    try:
        if not await until(turn, deadline):
            raise Busy("Too many other calls of the cache are waiting: pass a longer `wait`.", "wait_timeout")
        token = await grant.begin()
        if not shared:
            grant.stop_keeping()  # no reader of this client may get the writer's token
        yield token
    finally:
        grant.end().then(functools.partial(link.cache_turns.leave, turn))


async def get_cached(link: Link, name: str, *, wait: float | None = None, ttl: float = 5) -> Key | None:
    """Like get(), but needs no packet until a client calls put_cached(). `wait` and `ttl` are those of its lock."""
    async with _locked(link, name, True, wait, ttl) as token:
        read_under, key = link.cached.pop(name, (0, None))
        if read_under != token:
            key = await _reading.get(link, name)
            with contextlib.suppress(Error):
                # The program may have kept this lock exclusively. Its next write must not get the same token.
                await downgrade(link, token)
                read_under = int(token)
        link.cached[name] = read_under, key
        if len(link.cached) > CACHED_MAX:
            del link.cached[next(iter(link.cached))]
        return key


async def put_cached(link: Link, name: str, value: Value | None, *, wait: float | None = None, ttl: float = 5) -> int:
    """Empties all caches of a key, and writes it. The value None deletes it. Returns the revision."""
    action = txn.delete(name) if value is None else txn.put(name, value)
    async with _locked(link, name, False, wait, ttl) as token:
        return (await _commits.commit(link, [token], [action])).revision
