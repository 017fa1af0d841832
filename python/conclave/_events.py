"""The events of one watch, as a queue of futures."""
from __future__ import annotations

import collections
import contextlib
import ctypes
import os
import re
import threading
from concurrent.futures import Future
from typing import get_args

from . import _native
from ._connection import Connection, Flow, new_future, run
from ._errors import Error, InvalidArgument, error_of
from ._native import Message, mailbox
from ._values import Event, Space, choice, decode_text, encode_text, in_range

# With this many unread events, the watch pauses until they are read. So a slow reader needs little memory.
UNREAD_MAX = 10000


class Events:
    def __init__(self, connection: Connection, name: str, prefix: bool, space: Space, start: int | None) -> None:
        self._connection, self._name = connection, encode_text(name, least=0 if prefix else 1)
        self._options = _native.WatchOptions(
            space=choice("space", space, get_args(Space)),
            name=self._name,
            prefix=prefix,
            start=0 if start is None else in_range("start", start, 1, 2**64 - 1),
            on_event=_native.ON_EVENT,
            on_end=_native.ON_END,
        )
        self._mutex = threading.RLock()
        self._process = os.getpid()
        self._unread: collections.deque[Event] = collections.deque()
        self._changed: Future[None] | None = None
        self._watch = ctypes.c_uint64()
        self._group = 0
        self._paused = self.closed = False
        self._error: Error | None = None
        self.opened = run(self._open())

    def _open(self) -> Flow[None]:
        yield self._connection.connect()
        braces = re.match(rb"[^{]*{[^}]+}", self._name)
        if self._options.prefix and self._connection.groups > 1 and not braces:
            raise InvalidArgument(
                "This cluster has several groups, and a watch follows only one: "
                "begin the prefix with a part in braces, such as {job7}/.",
                "other_group",
            )
        self._group = self._connection.group_of(self._name)
        self._resume()

    def _resume(self) -> None:
        with self._mutex:
            if self.closed:
                return
            self._paused = False
            self._options.context = mailbox.register(self._receive)
            status = self._connection.call(
                _native.watch_open, self._group, ctypes.byref(self._options), ctypes.byref(self._watch)
            )
            if status != 0:
                self._stop()
                raise error_of(status)

    def _stop(self) -> None:
        mailbox.unregister(self._options.context)
        with contextlib.suppress(Error):
            self._connection.call(_native.watch_close, self._group, self._watch.value)
        self._watch.value = 0

    def _receive(self, message: Message) -> None:
        record = message[0]
        with self._mutex:
            if record.status != 0:
                self._error, self._watch.value = error_of(record.status), 0
                self.closed = self._error.status == "closed"
                self._stop()
            elif len(self._unread) >= UNREAD_MAX and record.revision != self._unread[-1].revision:
                self._paused, self._options.start = True, record.revision
                self._stop()
            else:
                self._unread.append(
                    Event(
                        _native.what_name(record.what).decode(),
                        decode_text(record.name),
                        record.value,
                        record.revision,
                        record.version,
                        record.token,
                    )
                )
        self._wake()

    def _wake(self) -> None:
        with self._mutex:
            changed, self._changed = self._changed, None
        if changed:
            changed.set_result(None)

    def take(self) -> Event | Future[None] | None:
        """The next event; or a future, after which to ask again; or None if the watch is closed."""
        if self._process != os.getpid():
            raise Error("This watch belongs to the parent process: open another one.", "closed")
        if not self.opened.done() or self.opened.exception():
            return self.opened
        with self._mutex:
            if self.closed:
                return None
            if self._unread:
                return self._unread.popleft()
            if self._error:
                raise self._error
            if self._paused:
                self._resume()
            self._changed = self._changed or new_future()
            return self._changed

    def close(self) -> None:
        if self._process == os.getpid():
            with self._mutex:
                self.closed = True
                self._stop()
            self._wake()
