"""The client for asyncio. No call blocks the event loop.

    async with conclave.aio.Client() as client:
        async with client.lock("backup") as token:
            await client.put("last-backup", str(token))

Cancelling a task gives up its locks and its place in a queue. A write that was sent may still happen.
"""
from __future__ import annotations

import asyncio
from concurrent.futures import Future

from . import _hold, _keys
from ._base import BaseClient, Lease
from ._connection import Flow, T, run
from ._events import Events
from ._values import Event, Key, Leader, Space, Value, Written

__all__ = ["Client", "Watch"]


async def _run(flow: Flow[T]) -> T:
    return await asyncio.wrap_future(run(flow))


class Watch:
    """An iterator over changes: each one once, and in order. `async with` waits until it has begun."""

    def __init__(self, events: Events) -> None:
        self._events = events

    async def __anext__(self) -> Event:
        while isinstance(taken := self._events.take(), Future):
            await asyncio.wrap_future(taken)
        if taken is None:
            raise StopAsyncIteration
        return taken

    def __aiter__(self) -> Watch:
        return self

    def close(self) -> None:
        self._events.close()

    async def __aenter__(self) -> Watch:
        await asyncio.wrap_future(self._events.opened)
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def __del__(self) -> None:
        self.close()


class Client(BaseClient):
    """A connection to a cluster. Tasks can share it."""

    async def __aenter__(self) -> Client:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def watch(self, name: str, *, prefix: bool = False, space: Space = "key", start: int | None = None) -> Watch:
        """Follows new changes, or those from the revision `start` on."""
        return Watch(Events(self._connection, name, prefix, space, start))

    async def get(self, name: str) -> Key | None:
        """Reads a key. None: it does not exist."""
        return await _run(_keys.get(self._connection, name))

    async def keys(self, prefix: str = "") -> list[Key]:
        """Reads all keys with a prefix, sorted by name. A long list is not read atomically."""
        return await _run(_keys.keys(self._connection, prefix))

    async def put(
        self, name: str, value: Value, *, if_version: int | None = None, lease: Lease | None = None
    ) -> Written:
        """Writes a key. if_version: raise Conflict unless it has this version; 0: unless it is new."""
        return await _run(_keys.put(self._connection, name, value, if_version, _hold.lease_for(lease, name)))

    async def delete(self, name: str, *, if_version: int | None = None) -> bool:
        """Deletes a key. False: it did not exist."""
        return await _run(_keys.delete(self._connection, name, if_version))

    async def add(self, name: str, number: int = 1) -> int:
        """Adds to a counter, and returns the sum."""
        return await _run(_keys.add(self._connection, name, number))

    async def decide(self, name: str, value: Value) -> bytes:
        """Proposes a value, and returns the decision: the first value that anybody has proposed."""
        return await _run(_keys.decide(self._connection, name, value))

    async def leader(self, name: str) -> Leader | None:
        """Reads the leader of an election. None: nobody leads."""
        return await _run(_keys.leader(self._connection, name))

    async def proclaim(self, name: str, token: int, value: Value) -> None:
        """Changes the leader's value."""
        await _run(_hold.proclaim(self._connection, name, token, value))
