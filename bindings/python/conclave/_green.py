"""gevent and eventlet: a call waits without stopping the other green threads.

Their events cannot be set from another thread of the system. So the worker queues a callback, and wakes the hub
through an eventfd.
"""
from __future__ import annotations

import collections
import ctypes
import functools
import importlib
import os
import sys
import threading
from typing import Any, Callable

from . import _native
from ._worker import Callback


class Hub:
    """The green threads of one thread of the system."""

    def __init__(self, library: Any, hub: Any) -> None:
        self.process = os.getpid()
        self._library, self._hub = library, hub
        self._callbacks: collections.deque[Callback] = collections.deque()
        self._listener: Any = None
        self._descriptor: int = _native.eventfd(0, os.O_CLOEXEC | os.O_NONBLOCK)
        if self._descriptor < 0:
            raise OSError("Cannot create an eventfd: raise the limit of open files.")

    def call(self, callback: Callback) -> None:
        """Lets the hub call this. Any thread may ask."""
        self._callbacks.append(callback)
        _native.eventfd_write(self._descriptor, 1)

    def spawn(self, callback: Callback) -> None:
        self.call(functools.partial(self._library.spawn, callback))

    def _on_readable(self, *_: object) -> None:
        if self.process != os.getpid():  # these wake-ups are for the parent process
            self._stop_listening()
            return
        _native.eventfd_read(self._descriptor, ctypes.byref(ctypes.c_uint64()))
        while self._callbacks:
            self._callbacks.popleft()()

    def listen(self) -> None:
        """Call it before each wait: a hub drops its listener if a signal handler raises an exception in it."""
        raise NotImplementedError

    def _stop_listening(self) -> None:
        raise NotImplementedError

    def event(self) -> tuple[Callback, Callable[[float], object]]:
        """A function for any thread that sets a new event, and one that waits for it for some seconds.

        The wait uses no Timeout: if a signal handler left one behind, it would later be raised in the program.
        """
        raise NotImplementedError


class GeventHub(Hub):
    def listen(self) -> None:
        if self._listener is None:
            self._listener = self._hub.loop.io(self._descriptor, 1, ref=False)
        if not self._listener.active:
            self._listener.start(self._on_readable)

    def _stop_listening(self) -> None:
        self._listener.stop()

    def event(self) -> tuple[Callback, Callable[[float], object]]:
        event = importlib.import_module("gevent.event").Event()

        def wait(seconds: float) -> None:
            self.listen()
            timer = self._hub.loop.timer(seconds)
            try:
                timer.start(event.set, update=True)
                event.wait()
                event.clear()
            finally:
                timer.close()

        return functools.partial(self.call, event.set), wait


class EventletHub(Hub):
    def listen(self) -> None:
        if self._descriptor not in self._hub.listeners[self._hub.READ]:
            self._listener = self._hub.add(self._hub.READ, self._descriptor, self._on_readable, None, None)

    def _stop_listening(self) -> None:
        self._hub.remove(self._listener)

    def event(self) -> tuple[Callback, Callable[[float], object]]:
        event = self._library.Semaphore(0)

        def wait(seconds: float) -> None:
            self.listen()
            timer = self._hub.schedule_call_global(seconds, event.release)
            try:
                event.acquire()
            finally:
                timer.cancel()

        return functools.partial(self.call, event.release), wait


def _hub_of(kind: type[Hub], library: Any, hub: Any) -> Hub:
    found: Hub | None = getattr(hub, "_conclave", None)
    if found is None or found.process != os.getpid():
        found = hub._conclave = kind(library, hub)
    return found


def _imported(name: str) -> Any:
    """None also while the module is just being imported."""
    module = sys.modules.get(name)
    return None if getattr(getattr(module, "__spec__", None), "_initializing", False) else module


def current_hub() -> Hub | None:
    """None: the caller is no green thread. That includes the hub itself, which cannot switch to another one."""
    if "greenlet" not in sys.modules:
        return None
    gevent, monkey, eventlet = map(_imported, ("gevent", "gevent.monkey", "eventlet"))
    if not gevent and not eventlet:
        return None
    current = sys.modules["greenlet"].getcurrent()
    # Other threads of the system, such as those of a pool, may block.
    cooperates = current.parent is not None or threading.get_native_id() == os.getpid()
    if gevent and (isinstance(current, gevent.Greenlet) or cooperates and monkey and monkey.is_anything_patched()):
        hub = gevent.get_hub()
        return None if current is hub else _hub_of(GeventHub, gevent, hub)
    if eventlet and (
        isinstance(current, eventlet.greenthread.GreenThread) or cooperates and eventlet.patcher.already_patched
    ):
        hub = eventlet.hubs.get_hub()
        return None if current is hub.greenlet else _hub_of(EventletHub, eventlet, hub)
    return None
