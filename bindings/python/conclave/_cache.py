"""The cache of keys under kept locks. A value is valid for the token of the kept lock under which it was read,
if the grant was marked before: the cluster then changes the key only after the grant has gone back.

A hit is served on the caller's thread. Everything else takes one of a limited number of permits. The readers of a key
share one permit, and so do its writers, so a key that is blocked does not stop the others.
"""

from __future__ import annotations

import collections
import contextlib
import functools
import math
import time
import weakref
from typing import AsyncIterator, Callable, NamedTuple

from . import _native, _reading, _transactions, txn
from ._calls import on_worker
from ._connection import WAITS_MAX, Link
from ._errors import Busy, Error, Unavailable, UnknownOutcome
from ._grants import Terms, Token
from ._kept import KeptGrant
from ._semaphore import Semaphore
from ._values import Key, Value, deadline_of, encode_text, to_ms
from ._worker import Task, until, worker

CACHED_MAX = 2048  # keys. The library has room for many more locks


class Entry(NamedTuple):
    key: Key | None
    ttl: float
    lease: int
    token: int
    kept_token: Callable[[], int]


Outcome = tuple[Key | None, bool]  # of a read: the key, and whether the lock was held until its end


class _NotCacheable(Exception):
    """A writer waits, the grant has just ended, or the cluster's feature level is too low."""


class _Read(Task[Outcome]):
    readers = 0


class _Cache:
    def __init__(self) -> None:
        self.entries: collections.OrderedDict[str, Entry] = collections.OrderedDict()  # the last one read is last
        self.permits = Semaphore(WAITS_MAX // 2)
        self.reads: dict[tuple[str, float], _Read] = {}
        self.writers: weakref.WeakValueDictionary[str, Semaphore] = weakref.WeakValueDictionary()

    @staticmethod
    def of(link: Link, name: str, ttl: float) -> _Cache:
        """It refuses a wrong name or TTL."""
        encode_text(name)
        to_ms("ttl", ttl, 0.01)
        cache = link.cache = link.cache or _Cache()
        return cache


def look_up(link: Link | None, name: str, wait: float | None, ttl: float) -> Entry | None:
    """For any thread. Each step is atomic, and the library has the last word, also after close() and fork()."""
    cache: _Cache | None = link.cache if link and link.process == worker.process else None
    if not cache or not isinstance(name, str) or not (entry := cache.entries.get(name)):
        return None
    if entry.ttl != ttl or entry.kept_token() != entry.token:
        return None
    if wait is not None:
        to_ms("wait", wait)
    try:
        cache.entries.move_to_end(name)
    except KeyError:  # it has just made room for another key
        pass
    return entry


@contextlib.asynccontextmanager
async def _permit(semaphore: Semaphore, name: str, deadline: float | None) -> AsyncIterator[None]:
    permit = semaphore.take()
    try:
        if not await until(permit, deadline):
            raise Busy(f"'{name}' is not free. Other calls of the cache wait: pass a longer `wait`.", "wait_timeout")
        yield
    finally:
        semaphore.leave(permit)


@contextlib.asynccontextmanager
async def _locked(
    link: Link, name: str, kind: int, wait: float | None, deadline: float | None, ttl: float
) -> AsyncIterator[Token]:
    # The note gives the cache a lease of its own. Otherwise a lock of the program could share the marked grant.
    grant = KeptGrant(lambda: link, name, Terms(ttl, note="the cache of keys"), kind, math.inf)
    grant.finished = kind == _native.SHARED  # no reader of this client may get a writer's token
    async with _permit(_Cache.of(link, name, ttl).permits, name, deadline):
        try:
            grant.wait, grant.whole_wait = _left(wait, deadline), wait or 0
            yield await grant.begin()
        finally:
            grant.drop()


def _left(wait: float | None, deadline: float | None) -> float | None:
    return max(min(deadline - time.monotonic(), wait), 0.001) if wait and deadline else wait


async def _mark(link: Link, token: Token) -> None:
    grant = token._grant
    try:
        await link.read(_native.OP_CACHE, grant.name, lease=grant.id, token=token)
    except (Unavailable, UnknownOutcome):
        raise Unavailable(link.explained("No answer came in time.", grant.group), "timeout") from None
    except Error as error:
        if error.status == "denied":
            raise
        raise _NotCacheable from error


async def _read(link: Link, name: str, wait: float | None, deadline: float | None, ttl: float) -> Outcome:
    entries = _Cache.of(link, name, ttl).entries
    async with _locked(link, name, _native.SHARED, wait, deadline, ttl) as token:
        grant, lease, entry = token._grant, token._grant.id, entries.get(name)
        if entry and (entry.lease, entry.token) == (lease, token):
            return entry.key, token.held
        await _mark(link, token)
        key = await _reading.get(link, name)
        kept_token = functools.partial(_native.lock_kept, link.agent, grant.group, grant.name, lease)
        entries[name] = Entry(key, ttl, lease, int(token), kept_token)
        entries.move_to_end(name)
        if len(entries) > CACHED_MAX:
            entries.popitem(last=False)
        return key, token.held


async def _share_read(link: Link, name: str, ttl: float, deadline: float | None) -> Outcome | None:
    """None: the time is over. The read goes on for as long as anybody waits for it."""
    reads = _Cache.of(link, name, ttl).reads
    read = reads.get((name, ttl))
    if read is None or read.done:
        read = reads[name, ttl] = _Read(functools.partial(_read, link, name, None, None, ttl))
        read.start()
    read.readers += 1
    try:
        return read.result() if await until(read, deadline) else None
    finally:
        read.readers -= 1
        if not read.readers:
            read.cancel()
            if reads.get((name, ttl)) is read:
                del reads[name, ttl]


async def get_cached(link: Link, name: str, wait: float | None, ttl: float) -> Key | None:
    try:
        return await _get_through_cache(link, name, wait, ttl)
    except _NotCacheable:
        pass  # each reader asks for itself: the answer to another one's question may be older than its call
    return await _reading.get(link, name)


async def _get_through_cache(link: Link, name: str, wait: float | None, ttl: float) -> Key | None:
    deadline = deadline_of("wait", wait)
    while not (entry := look_up(link, name, wait, ttl)):
        # When the time is over, a try of its own tells a lock that is not free from a cluster that is silent.
        if wait == 0 or not (outcome := await _share_read(link, name, ttl, deadline)):
            return (await _read(link, name, wait, deadline, ttl))[0]
        key, held = outcome
        if held:  # otherwise the key may have changed between the read and this call
            return key
    return entry.key


async def put_cached(link: Link, name: str, value: Value | None, *, wait: float | None = None, ttl: float = 5) -> int:
    """Empties all caches of a key, and writes it. The value None deletes it. Returns the revision."""
    action = txn.delete(name) if value is None else txn.put(name, value)
    deadline = deadline_of("wait", wait)

    async def write() -> int:
        async with _permit(_Cache.of(link, name, ttl).writers.setdefault(name, Semaphore(1)), name, deadline):
            async with _locked(link, name, _native.EXCLUSIVE, wait, deadline, ttl) as token:
                return (await _transactions.commit(link, [token], [action])).revision

    return await on_worker(write)
