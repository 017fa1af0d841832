"""Watches and observers. The worker appends to their queue, and the program takes from it."""

from __future__ import annotations

import collections
import functools
import os
from typing import Callable, Generic, NamedTuple, get_args

from . import _native, _reading
from ._claims import leader_of
from ._connection import Link, lease_id
from ._errors import Error, Unavailable, invalid
from ._native import Answer
from ._values import VALUE_BYTES_MAX, Event, Leader, Name, Space
from ._values import choice, decode_text, encode_name, encode_text, in_range
from ._worker import Pending, T, Task, until, worker

# With this many unread events, the watch pauses until they are read. So a slow reader needs little memory.
UNREAD_MAX = 10000
UNREAD_BYTES_MAX = 64 << 20  # the same for the values since the reader was last up to date
_UNREPORTED_BYTES_MAX = 64 << 10  # see conclave_agent_read()


class Subscription:
    """One watch of the agent. `receive` gets its events, and its end, which has a status."""

    held_back = False  # the reader lags, so the agent may pause the watch until resume()

    def __init__(
        self,
        link: Link,
        space: Space,
        name: bytes,
        prefix: bool,
        receive: Callable[[Answer], None],
        operation: int = _native.WATCH,
        start: int = 0,
        require_quorum: bool = False,
    ) -> None:
        self.group = link.group_of_prefix(name) if prefix else link.group_of(name)
        self._receive, self._unreported = receive, 0
        flags = (_native.PREFIX if prefix else 0) | (_native.REQUIRE_QUORUM if require_quorum else 0)
        number = get_args(Space).index(space)
        call = self._call = link.call(operation, self.group, name, flags=flags, space=number, revision=start)
        call.on_notice = self._on_notice
        call.start()
        if call.refused:
            call.close()
            link.checked(call, call.answer)

    def _on_notice(self, answer: Answer) -> None:
        self._unreported += answer.total
        if self._unreported >= _UNREPORTED_BYTES_MAX and not self.held_back:
            self.resume()
        self._receive(answer)  # last, because the worker may repeat this call

    def resume(self) -> None:
        _native.read(self._call.agent, self._call.fields.started, self._unreported)
        self._unreported, self.held_back = 0, False

    def close(self) -> None:
        self._call.close()


class Stream(Generic[T]):
    _operation = _native.WATCH

    def __init__(self, link: Callable[[], Link], space: Space, name: bytes, prefix: bool, require_quorum: bool) -> None:
        self.closed = False
        self._requires_quorum = require_quorum
        self._get_link, self._space, self._name, self._prefix = link, space, name, prefix
        self._process = os.getpid()
        self._unread: collections.deque[T] = collections.deque()
        self._changed: Pending[None] = Pending()
        self._opening = Task(self._open)
        self._opening.then(self._wake)
        self._subscription: Subscription | None = None
        self._group = self._newest = self._unread_bytes = 0
        self._paused_at = 0  # a revision
        self._error: Error | None = None

    # For the program's threads.

    def start(self, owner: object) -> None:
        """The stream ends when its owner is gone."""
        worker.when_collected(owner, self._close)
        worker.post(self._opening.start)

    def take(self) -> tuple[T] | None:
        """The next item. None: call wait(), unless the stream is closed."""
        if self._process != os.getpid():
            raise Error("This watch belongs to the parent process: open another one.", "closed")
        try:
            return None if self.closed else (self._unread.popleft(),)
        except IndexError:
            return None

    def close(self) -> None:
        self.closed = True
        if self._process == os.getpid():
            worker.post(self._close)

    # For the worker.

    async def opened(self) -> None:
        await until(self._opening, None)
        if not self.closed:
            self._opening.result()

    async def wait(self, deadline: float | None) -> bool:
        """Waits until take() has something to return, or the stream is closed. False: the time is over."""
        while not self._unread and not self.closed:
            if self._opening.done:
                self._opening.result()
            if self._error:
                raise self._error
            if self._paused_at:
                self._subscribe(self._paused_at)
            elif self._subscription and self._subscription.held_back:
                self._subscription.resume()
            if not await until(self._changed, deadline):
                return False
        return True

    async def _open(self) -> None:
        raise NotImplementedError

    def _on_event(self, answer: Answer) -> None:
        raise NotImplementedError

    def _on_end(self, error: Error) -> None:
        self._error = error

    def _subscribe(self, start: int) -> None:
        self._link = self._get_link()
        watched = self._link, self._space, self._name, self._prefix
        self._subscription = Subscription(*watched, self._receive, self._operation, start, self._requires_quorum)
        self._group, self._paused_at = self._subscription.group, 0
        self._link.on_close.add(self._close)

    def _unsubscribe(self) -> None:
        subscription, self._subscription = self._subscription, None
        if subscription:
            subscription.close()

    def _receive(self, answer: Answer) -> None:
        self._wake()  # first, because nothing may fail after an event has been added
        self._unread_bytes = self._unread_bytes + len(answer.value) if self._unread else 0
        full = len(self._unread) >= UNREAD_MAX or self._unread_bytes >= UNREAD_BYTES_MAX
        if answer.status != 0:
            self._unsubscribe()
            self._on_end(self._link.watch_error(answer.status, self._group))
        elif full and answer.revision != self._newest:  # the states of an observer have none
            self._unsubscribe()
            has_parts = len(answer.value) > VALUE_BYTES_MAX and self._newest  # they come before its revision
            self._paused_at = self._newest + 1 if has_parts else answer.revision
        else:
            self._newest = answer.revision
            self._on_event(answer)

    def _wake(self) -> None:
        self._changed.resolve(None)
        self._changed = Pending()

    def _close(self) -> None:
        self.closed = True
        self._opening.cancel()
        self._unsubscribe()
        if hasattr(self, "_link"):
            self._link.on_close.discard(self._close)
        self._wake()


class Events(Stream[Event]):
    def __init__(
        self,
        link: Callable[[], Link],
        name: Name,
        prefix: bool,
        space: Space,
        start: int | None,
        present: bool,
        require_quorum: bool,
    ) -> None:
        choice("space", space, get_args(Space))
        if present and (start is not None or space not in ("key", "decision")):
            raise invalid("present=True is for keys and decisions, and without start. For a leader, use observe().")
        self._start = 0 if start is None else in_range("start", start, 1)
        self._present = present
        super().__init__(link, space, encode_name(name, least=0 if prefix else 1), bool(prefix), require_quorum)
        if space != "key" and b"\0" in self._name:
            raise invalid("Only the name of a key can contain a zero byte.")

    async def _open(self) -> None:
        link = self._get_link()
        await link.connect()
        self._subscribe(await self._read_present(link) + 1 if self._present else self._start)

    async def _read_present(self, link: Link) -> int:
        """Returns the revision of the read. Keys that have changed since then are left to the watch.

        The library could list them too, but watch() returns only when that is done.
        """
        group = link.group_of_prefix(self._name) if self._prefix else link.group_of(self._name)
        what = "put" if self._space == "key" else "decided"
        query = _reading.Query(self._name, limit=None if self._prefix else 1, of_decisions=what == "decided")
        keys = await _reading.list_group(link, group, query)
        revision = keys.revision or 0
        for key in keys:
            if key.revision <= revision and (self._prefix or key.name == decode_text(self._name)):
                event = Event(what, key.name, key.value, key.revision, key.version if what == "put" else 0, 0)
                event.lease = key.lease
                self._unread.append(event)
        return revision

    def _on_event(self, answer: Answer) -> None:
        event = Event(
            _what(answer.detail), decode_text(answer.name), answer.value, answer.revision, answer.version, answer.token
        )
        if answer.lease:
            event.lease = lease_id(answer.lease, answer.group)
        self._unread.append(event)


@functools.lru_cache(maxsize=None)
def _what(number: int) -> str:
    return decode_text(_native.what_name(number))


class State(NamedTuple):
    """Of an election."""

    leader: Leader | None
    known: bool = True


class Leaders(Stream[State]):
    _operation = _native.OBSERVE

    def __init__(self, link: Callable[[], Link], name: str, require_quorum: bool) -> None:
        super().__init__(link, "election", encode_text(name), False, require_quorum)
        self._first: Pending[None] = Pending()

    async def _open(self) -> None:
        """It is open when it knows the present leader."""
        await self._get_link().connect()
        self._subscribe(0)
        await self._first

    def _on_event(self, answer: Answer) -> None:
        state = State(leader_of(answer) if answer.token else None, _what(answer.detail) != "leader_unknown")
        if not state.known and not self._first.done:
            self._on_end(Unavailable(self._link.explained("No answer came in time.", self._group), "timeout"))
            self._unsubscribe()
            return
        self._first.resolve(None)
        if self._subscription:
            self._subscription.held_back = len(self._unread) >= UNREAD_MAX
        self._unread.append(state)

    def _on_end(self, error: Error) -> None:
        self._first.fail(error)
        super()._on_end(error)
