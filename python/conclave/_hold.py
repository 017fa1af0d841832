"""Leases, and the locks and leaderships under them, as flows (see _connection.py)."""
from __future__ import annotations

import contextlib
import ctypes
import os
import sys
import threading
import time
from concurrent.futures import Future
from typing import Any, Callable, get_args

from . import _native
from ._connection import Connection, Flow
from ._errors import Error, InvalidArgument, LockLost, Unavailable, UnknownOutcome, error_of
from ._native import Message, mailbox
from ._values import Policy, Value, choice, decode_text, encode_text, encode_value, in_range, to_ms

OnLost = Callable[[LockLost], Any]


class Token(int):
    """A fencing token: a number that rises with every grant. Send it with every write."""

    _grant: Grant

    @property
    def held(self) -> bool:
        """True while the lock or leadership is certainly still ours."""
        return self._grant.alive

    def check(self) -> None:
        """Raises LockLost unless it is still held."""
        if not self.held:
            raise self._grant.loss()

    def __reduce__(self) -> tuple[type[int], tuple[int]]:
        return int, (int(self),)  # another process gets only the number


class KeptLease:
    """A lease that the library renews. It belongs to the group of `name`."""

    def __init__(
        self, connection: Connection, name: str, ttl: float, delay: float, note: str, on_lost: OnLost | None
    ) -> None:
        self.connection, self.name = connection, encode_text(name)
        self.number = self.group = 0
        self._options = _native.LeaseOptions(
            ttl_ms=to_ms("ttl", ttl, 0.01),
            delay_ms=to_ms("delay", delay, 0, 60),
            on_lost=_native.ON_LOST,
            note=encode_text(note, "note", 0),
            program=os.fsencode(os.path.basename(sys.argv[0] if sys.argv else "")) or None,
        )
        self._on_lost = on_lost
        self._process = os.getpid()
        self._lost = 0  # a status
        self._in_use = self._ended = False

    @property
    def alive(self) -> bool:
        with contextlib.suppress(Error):
            ours = self.number != 0 and not self._lost and self._process == os.getpid()
            return ours and self.connection.call(_native.lease_remaining_ms, self.group, self.number) > 0
        return False

    def loss(self) -> LockLost:
        error = error_of(self._lost) if self._lost else None
        if not isinstance(error, LockLost):
            error = LockLost("Its lease has ended, or could not be renewed in time.", "lease_expired")
        return LockLost(f"'{decode_text(self.name)}' was lost. {error}", error.status)

    def _lose(self, status: int) -> None:
        first, self._lost = not self._lost, status
        if (
            first and self._on_lost and self._in_use and not self._ended
        ):  # on its own thread, so that it may wait for answers
            threading.Thread(target=self._on_lost, args=[self.loss()], daemon=True).start()

    def _open(self) -> Flow[None]:
        yield self.connection.connect()
        self._lost = 0
        self.group = self.connection.group_of(self.name)
        self._options.context = mailbox.register(lambda message: self._lose(message[0].status))
        try:
            opened = yield self.connection.start(_native.lease_open, self.group, ctypes.byref(self._options))
            self.number = opened[0].lease
        finally:
            if self._ended or not self.number:
                self._close()

    def _close(self) -> Future[Message] | None:
        number, self.number = self.number, 0
        mailbox.unregister(self._options.context)
        with contextlib.suppress(Error):  # the client is closed, so the lease expires
            return self.connection.start(_native.lease_close, self.group, number) if number else None
        return None

    def begin(self) -> Flow[Any]:
        yield from self._open()
        self._in_use = True
        return self

    def abandon(self) -> None:
        """Gives everything up without waiting, even while begin() is on its way."""
        self._ended = True
        self._close()

    def _give_back(self) -> Flow[None]:
        yield from ()

    def end(self, failed: bool) -> Flow[None]:
        """Raises LockLost if the work was not protected until now, unless it has `failed` anyway."""
        if self._process != os.getpid():  # the parent process still holds it
            return
        protected, self._ended = self.alive, True
        try:
            if protected:
                yield from self._give_back()
        except LockLost:
            protected = False
        except (Unavailable, UnknownOutcome):
            pass  # then the lease expires
        finally:
            closing = self._close()
        if closing and protected:
            with contextlib.suppress(Error):
                yield closing
        if not protected and not failed:
            raise self.loss()


class Grant(KeptLease):
    """A lock or a leadership, with a lease of its own."""

    token = 0
    wait: float | None = None

    def _acquire(self, wait_ms: int) -> Future[Message]:
        raise NotImplementedError

    def _on_taken(self, token: int, status: int) -> None:
        if token == self.token:
            self._lose(status)

    def _close(self) -> Future[Message] | None:
        others = self.connection.on_taken.get(self.name, set())
        others.discard(self._on_taken)
        if not others:
            self.connection.on_taken.pop(self.name, None)
        return super()._close()

    def begin(self) -> Flow[Token]:
        """A waiter that cannot reach the cluster, or loses its lease, tries again until its time is over."""
        end = None if self.wait is None else time.monotonic() + to_ms("wait", self.wait) / 1000
        while True:
            try:
                yield from self._open()
                self.connection.on_taken.setdefault(self.name, set()).add(self._on_taken)
                wait_ms = _native.FOREVER if end is None else max(0, round((end - time.monotonic()) * 1000))
                self.token = (yield self._acquire(wait_ms))[0].token
                break
            except Error as error:
                self._close()
                passing = error.status in ("timeout", "unknown", "lease_expired", "no_lease")
                if self._ended or not passing or (end is not None and time.monotonic() >= end):
                    raise
        self._in_use = True
        token = Token(self.token)
        token._grant = self
        return token


class LockGrant(Grant):
    shared = False
    permits = 0

    def _acquire(self, wait_ms: int) -> Future[Message]:
        if self.permits and self.shared:
            raise InvalidArgument("A name is either a lock or a semaphore: use shared or permits.", "bad_request")
        permits = [in_range("permits", self.permits, 1, 65535)] if self.permits else []
        function = _native.take_permit if permits else _native.share if self.shared else _native.acquire
        return self.connection.start(function, self.group, self.name, *permits, self.number, wait_ms)

    def _give_back(self) -> Flow[None]:
        yield self.connection.start(_native.release, self.group, self.name, self.token, self.number)


class Leadership(Grant):
    value: Value = b""
    policy: Policy = "fifo"
    priority = 0

    def _acquire(self, wait_ms: int) -> Future[Message]:
        if self.priority and self.policy == "fifo":
            raise InvalidArgument('The policy "fifo" ignores priorities: use "priority" or "preempt".', "bad_request")
        data = encode_value(self.value)
        options = _native.CampaignOptions(
            policy=choice("policy", self.policy, get_args(Policy)),
            priority=in_range("priority", self.priority, 0, 2**32 - 1),
            wait_ms=wait_ms,
            value=data,
            value_length=len(data),
        )
        return self.connection.start(_native.campaign, self.group, self.name, self.number, ctypes.byref(options))

    def _give_back(self) -> Flow[None]:
        yield self.connection.start(_native.resign, self.group, self.name, self.token)


def proclaim(connection: Connection, name: str, token: int, value: Value) -> Flow[None]:
    data = encode_value(value)
    yield from connection.request(
        _native.proclaim, encode_text(name), in_range("token", token, 1, 2**64 - 1), data, len(data)
    )


def lease_for(lease: KeptLease | None, name: str) -> int:
    """The number of a lease for this key. Such a number means something else in another group."""
    if lease is None:
        return 0
    if not lease.alive:
        raise lease.loss()
    if lease.connection.group_of(encode_text(name)) != lease.group:
        raise InvalidArgument(
            f"The lease belongs to another group than '{name}': open it for this name.", "other_group"
        )
    return lease.number
