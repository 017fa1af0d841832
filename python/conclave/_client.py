"""The client whose calls block."""
from __future__ import annotations

import functools
from concurrent.futures import Future, wait

from . import _hold, _keys
from ._base import BaseClient, Hold, Lease
from ._connection import run
from ._events import Events
from ._hold import OnLost, Token
from ._values import Event, Key, Leader, Policy, Space, Value, Written


class Watch:
    """An iterator over changes: each one once, and in order. It ends when it is closed."""

    def __init__(self, events: Events) -> None:
        self._events = events
        events.opened.result()

    def next(self, timeout: float | None = None) -> Event | None:
        """The next event. None: there was none within the timeout, or the watch is closed."""
        while isinstance(taken := self._events.take(), Future):
            if not wait([taken], timeout).done:
                return None
        return taken

    def __next__(self) -> Event:
        if (event := self.next()) is None:
            raise StopIteration
        return event

    def __iter__(self) -> Watch:
        return self

    def close(self) -> None:
        self._events.close()

    def __enter__(self) -> Watch:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __del__(self) -> None:
        self.close()


class Client(BaseClient):
    """A connection to a cluster. Threads can share it, and a child process can use it after fork()."""

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def watch(self, name: str, *, prefix: bool = False, space: Space = "key", start: int | None = None) -> Watch:
        """Follows the changes after this call, or those from the revision `start` on."""
        return Watch(Events(self._connection, name, prefix, space, start))

    def get(self, name: str) -> Key | None:
        """Reads a key. None: it does not exist."""
        return run(_keys.get(self._connection, name)).result()

    def keys(self, prefix: str = "") -> list[Key]:
        """Reads all keys with a prefix, sorted by name. A long list is not read atomically."""
        return run(_keys.keys(self._connection, prefix)).result()

    def put(self, name: str, value: Value, *, if_version: int | None = None, lease: Lease | None = None) -> Written:
        """Writes a key. if_version: raise Conflict unless it has this version; 0: unless it is new."""
        return run(_keys.put(self._connection, name, value, if_version, _hold.lease_for(lease, name))).result()

    def delete(self, name: str, *, if_version: int | None = None) -> bool:
        """Deletes a key. False: it did not exist."""
        return run(_keys.delete(self._connection, name, if_version)).result()

    def add(self, name: str, number: int = 1) -> int:
        """Adds to a counter, and returns the sum."""
        return run(_keys.add(self._connection, name, number)).result()

    def decide(self, name: str, value: Value) -> bytes:
        """Proposes a value, and returns the decision: the first value that anybody has proposed."""
        return run(_keys.decide(self._connection, name, value)).result()

    def leader(self, name: str) -> Leader | None:
        """Reads the leader of an election. None: nobody leads."""
        return run(_keys.leader(self._connection, name)).result()

    def proclaim(self, name: str, token: int, value: Value) -> None:
        """Changes the leader's value."""
        run(_hold.proclaim(self._connection, name, token, value)).result()


@functools.lru_cache(maxsize=None)
def _default() -> Client:
    return Client()


def lock(
    name: str,
    *,
    wait: float | None = None,
    ttl: float = 5,
    shared: bool = False,
    permits: int = 0,
    delay: float = 0,
    note: str = "",
    on_lost: OnLost | None = None,
) -> Hold[Token]:
    """Client.lock() with a client for the default endpoints. It also works with `async with`."""
    return _default().lock(
        name, wait=wait, ttl=ttl, shared=shared, permits=permits, delay=delay, note=note, on_lost=on_lost
    )


def elect(
    name: str,
    value: Value = b"",
    *,
    wait: float | None = None,
    ttl: float = 5,
    policy: Policy = "fifo",
    priority: int = 0,
    delay: float = 0,
    note: str = "",
    on_lost: OnLost | None = None,
) -> Hold[Token]:
    """Client.elect() with a client for the default endpoints. It also works with `async with`."""
    return _default().elect(
        name, value, wait=wait, ttl=ttl, policy=policy, priority=priority, delay=delay, note=note, on_lost=on_lost
    )


def watch(name: str, *, prefix: bool = False, space: Space = "key", start: int | None = None) -> Watch:
    """Client.watch() with a client for the default endpoints."""
    return _default().watch(name, prefix=prefix, space=space, start=start)
