"""The handles of one cluster, and operations as futures. The blocking client and that for asyncio share them."""
from __future__ import annotations

import collections
import ctypes
import functools
import os
import threading
import weakref
from concurrent.futures import Future
from typing import Any, Callable, Generator, TypeVar

from . import _native
from ._errors import Denied, Error, Unavailable, UnknownOutcome, error_of
from ._native import Message, mailbox
from ._values import to_ms

T = TypeVar("T")
Flow = Generator["Future[Any]", Any, T]  # yields futures, and gets their results

DEFAULT_ENDPOINTS = "127.0.0.1:7100,127.0.0.1:7101,127.0.0.1:7102"
LEASES_MAX = 1024  # each lock has its own, and needs at most two operations at a time
IN_FLIGHT_MAX = 512  # other operations; more of them wait in a queue


def new_future() -> Future[Any]:
    future: Future[Any] = Future()
    future.set_running_or_notify_cancel()  # a request that is on its way cannot be cancelled
    return future


def run(flow: Flow[T]) -> Future[T]:
    """Runs a flow. It continues on the thread that completes the future for which it waits."""
    outcome = new_future()

    def step(done: Future[Any] | None) -> None:
        try:
            while done is None or done.done():
                error = done.exception() if done else None
                done = flow.throw(error) if error else flow.send(done.result() if done else None)
            done.add_done_callback(step)
        except StopIteration as stop:
            outcome.set_result(stop.value)
        except Exception as error:
            outcome.set_exception(error)

    step(None)
    return outcome


class Connection:
    """Opens the handles when they are first needed. Any thread may use it."""

    def __init__(self, endpoints: str | None, timeout: float, credentials: str | None) -> None:
        self._credentials = None if credentials is None else os.fsencode(credentials)
        self._endpoints = endpoints or os.environ.get("CONCLAVE_ENDPOINTS") or DEFAULT_ENDPOINTS
        self._timeout_ms = to_ms("timeout", timeout, 0.001)
        self._closed = False
        self._begin()
        _connections.add(self)

    def _begin(self) -> None:
        """In a child process, this leaves the parent's handles alone."""
        self._mutex = threading.RLock()
        self._opening: Future[None] | None = None
        self._handles = ctypes.c_void_p()
        self._in_flight = 0
        self._queued: collections.deque[Future[None]] = collections.deque()
        self.on_taken: dict[bytes, set[Callable[[int, int], None]]] = {}  # by name; gets token and status
        self._context = 0

    def connect(self) -> Future[None]:
        with self._mutex:
            if self._opening is None:
                mailbox.start()
                self._opening = new_future()
                threading.Thread(target=self._open, args=[self._opening], daemon=True).start()
            return self._opening

    def _open(self, opening: Future[None]) -> None:
        context = mailbox.register(functools.partial(_tell_taken, self.on_taken))
        options = _native.Options(
            endpoints=self._endpoints.encode(),
            timeout_ms=self._timeout_ms,
            operations=2 * LEASES_MAX + IN_FLIGHT_MAX,
            leases=LEASES_MAX,
            locks=2 * LEASES_MAX,
            watches=1024,
            on_taken=_native.ON_TAKEN,
            context=context,
            background=True,
            credentials=self._credentials,
        )
        handles, sentence = ctypes.c_void_p(), ctypes.create_string_buffer(_native.ERROR_BYTES)
        status = _native.handles_open(ctypes.byref(options), ctypes.byref(handles), sentence)
        with self._mutex:
            self._handles, self._context = handles, context
            if status != 0 or self._closed:
                self._opening = None
                self._free()
        if status != 0:
            opening.set_exception(
                error_of(status, f"Cannot connect to {self._endpoints}. {sentence.value.decode(errors='replace')}")
            )
        else:
            opening.set_result(None)

    def _free(self) -> None:
        handles, self._handles = self._handles, ctypes.c_void_p()
        _native.handles_close(handles)
        mailbox.unregister(self._context)

    def close(self) -> None:
        with self._mutex:
            self._closed = True
            self._free()

    def __del__(self) -> None:
        if getattr(self, "_handles", None):
            self.close()

    def _check_open(self) -> None:
        if not self._handles:
            raise Error("The client is closed.", "closed")

    @property
    def groups(self) -> int:
        with self._mutex:
            self._check_open()
            return int(_native.handles_count(self._handles))

    def group_of(self, name: bytes) -> int:
        return int(_native.group_of(name, self.groups))

    def call(self, function: Any, group: int, *arguments: Any) -> Any:
        """Calls the library with the handle of a group."""
        with self._mutex:
            self._check_open()
            return function(_native.handles_at(self._handles, group), *arguments)

    def _error(self, status: int, group: int) -> Error:
        error = error_of(status)
        with self._mutex:
            explained = isinstance(error, (Unavailable, UnknownOutcome, Denied)) or error.status == "full"
            known = self._handles and explained
            problem = self.call(_native.problem, group) if known else None
        return error_of(status, f"{error} {problem.decode()}") if problem else error

    def start(self, function: Any, group: int, *arguments: Any) -> Future[Message]:
        """Calls a function of the library that ends in _start. Statuses other than OK become exceptions."""
        future = new_future()

        def finish(status: int, message: Message) -> None:
            mailbox.unregister(context)
            if status != 0:
                future.set_exception(self._error(status, group))
            else:
                future.set_result(message)

        context = mailbox.register(lambda message: finish(message[0].status, message))
        status = self.call(function, group, *arguments, _native.ON_DONE, context)
        if status != 0:
            finish(status, [])
        return future

    def request(self, function: Any, name: bytes, *arguments: Any, group: int | None = None) -> Flow[Message]:
        """One request about a name, which waits while too many others are open."""
        yield self.connect()
        turn = new_future()
        with self._mutex:
            self._in_flight += 1
            if self._in_flight > IN_FLIGHT_MAX:
                self._queued.append(turn)
            else:
                turn.set_result(None)
        yield turn
        try:
            message: Message = yield self.start(
                function, self.group_of(name) if group is None else group, name, *arguments
            )
            return message
        finally:
            self._next_turn()

    def _next_turn(self) -> None:
        with self._mutex:
            self._in_flight -= 1
            turns = [self._queued.popleft()] if self._queued else []
            if self._closed:  # all at once, because each of them fails without waiting
                turns, self._queued = turns + list(self._queued), collections.deque()
        for turn in turns:
            turn.set_result(None)


def _tell_taken(on_taken: dict[bytes, set[Callable[[int, int], None]]], message: Message) -> None:
    for tell in list(on_taken.get(message[0].name, ())):
        tell(message[0].token, message[0].status)


def _forked() -> None:
    for connection in list(_connections):
        connection._begin()


_connections: weakref.WeakSet[Connection] = weakref.WeakSet()
os.register_at_fork(after_in_child=_forked)
