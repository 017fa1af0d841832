"""The handles of one cluster, and requests that coroutines of the worker can await."""
from __future__ import annotations

import ctypes
import functools
import os
import time
from typing import Any, Callable, Coroutine, Iterable, NamedTuple

from . import _native
from ._errors import Error, InvalidArgument, Unanswered, Unavailable, UnknownOutcome, error_of, invalid
from ._native import Answer
from ._semaphore import Semaphore, Waits
from ._values import in_range, to_ms
from ._watchdog import Watchdog
from ._worker import Cancelled, Pending, T, Task, start_thread, until, worker

Endpoints = str | bytes | Iterable[str | bytes | tuple[str, int]]
Path = str | bytes | os.PathLike[str]

DEFAULT_ENDPOINTS = b"127.0.0.1:7100,127.0.0.1:7101,127.0.0.1:7102"
LEASES_MAX = 8192  # each lock has its own, unless it is kept
WAITS_MAX = 1024  # acquires that wait at the cluster; more of them wait in a queue
IN_FLIGHT_MAX = 512  # other operations; more of them wait in a queue
# The library ends an operation after the timeout, and knows best why. It gets this much longer to say so.
_REPORT_S = 0.25
_ANSWER_S = 1.0  # after the time to wait, the cluster gets this long to answer
_WATCH_ENDS = {
    "denied": "the client's credentials were revoked, or its roles do not allow it.",
    "timeout": "no majority of this cluster has answered in time. Watch again when it does.",
}


def _encode_endpoint(endpoint: object) -> bytes:
    if isinstance(endpoint, (tuple, list)) and len(endpoint) == 2:
        host, port = endpoint
        endpoint = f"[{host}]:{port}" if ":" in host and "[" not in host else f"{host}:{port}"
    if not isinstance(endpoint, (str, bytes)):
        raise TypeError(f'An endpoint is "HOST:PORT" or (HOST, PORT), not {endpoint!r}.')
    return os.fsencode(endpoint)


def _encode_endpoints(endpoints: Endpoints | None) -> bytes:
    if endpoints is None or isinstance(endpoints, (str, bytes)):
        return os.fsencode(endpoints or os.environ.get("CONCLAVE_ENDPOINTS") or DEFAULT_ENDPOINTS)
    if not isinstance(endpoints, Iterable):
        raise TypeError(f'endpoints must be "HOST:PORT,..." or a list, not {type(endpoints).__name__}.')
    return b",".join(map(_encode_endpoint, endpoints)) or _encode_endpoints(None)


class Settings(NamedTuple):
    endpoints: bytes
    timeout_ms: int
    credentials: bytes | None
    cluster: int
    accept_open: bool
    revoke_on_exit: bool = False
    watchdog_ms: int = 0

    @staticmethod
    def of(
        endpoints: Endpoints | None, timeout: float, credentials: Path | None, cluster: int, accept_open: bool
    ) -> Settings:
        nodes, path = _encode_endpoints(endpoints), None if credentials is None else os.fsencode(credentials)
        if b"\0" in nodes + (path or b""):
            raise invalid("endpoints and credentials cannot contain a zero byte.")
        return Settings(nodes, to_ms("timeout", timeout, 0.001), path, in_range("cluster", cluster, 0), accept_open)


class Operation(Pending[Answer]):
    context = 0  # of its callback


def _refusal(answer: Answer) -> Error:
    error = error_of(answer.status)
    if answer.reason:
        # The general sentences of these two name a cause, which may be the wrong one.
        outcome = "Nothing was changed." if error.status in ("bad_request", "full") else error
        error.args = (f"{outcome} {answer.reason.decode(errors='replace')}",)
    error._answer = answer
    return error


class Connection:
    """Has a link in each process that uses it, and closes it when the last user is gone."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self.present: Link | None = None  # it may belong to the parent process
        self.closed = False
        self._alive_in: set[int] = set()

    def link(self) -> Link:
        if self.closed:
            raise Error("The client is closed.", "closed")
        if self.present is None or self.present.process != worker.process:
            self.present = Link(self._settings, self._alive_in)
            worker.when_collected(self, self.present.close)
        return self.present

    def alive(self) -> None:
        """For the program's threads."""
        self._alive_in.add(process := os.getpid())
        if (link := self.present) and link.process == process and link.watchdog:
            link.watchdog.give_sign()

    def close(self) -> bool:
        """For the program's threads. Operations that were started before still start. True: await closing()."""
        if not worker.started:
            self.closed = True
            return False
        worker.post(self._close)
        return True

    def _close(self) -> None:
        self.closed = True
        if self.present and self.present.process == worker.process:
            self.present.close()

    async def closing(self) -> None:
        self._close()


class Link:
    """The handles of all groups. It opens them when they are first needed."""

    def __init__(self, settings: Settings, alive_in: set[int]) -> None:
        self.process = worker.process
        self.timeout = settings.timeout_ms / 1000
        self.groups = 0  # 0: not open
        self.grants: dict[tuple[int, int], Callable[[Answer], None]] = {}  # who gets the notices of each one
        self.leaving: dict[str, Pending[None]] = {}  # members that are giving up a double barrier, by their key
        self.on_close: set[Callable[[], None]] = set()
        self.keepers: dict[object, Any] = {}  # _kept.py
        self.cache: Any = None  # _cache.py
        self.waits = Waits(WAITS_MAX, self.timeout)
        self.endings = Semaphore(WAITS_MAX // 2)  # of locks and leases, so that they never wait behind other work
        self._settings = settings
        self._handles = ctypes.c_void_p()
        self.watchdog = Watchdog(self._handles, settings.watchdog_ms, alive_in) if settings.watchdog_ms else None
        self._opening: Pending[tuple[int, str]] | None = None
        self.context = 0  # of the notices that a grant is taken, or wanted (status 0)
        self._closed = False
        self._in_flight = Semaphore(IN_FLIGHT_MAX)
        self._answered = 0.0  # when the cluster last did

    # Opening and closing.

    async def connect(self) -> float | None:
        """Waits for at most the timeout, even if a name server is silent. Returns when it began, if it had to wait."""
        began = None
        if not self.groups and not self._closed:
            began = time.monotonic()
            opening = self._opening or self._begin_opening()
            if not await until(opening, began + self.timeout + _REPORT_S):
                raise Unavailable(self._cannot_connect("No node or name server has answered in time."), "timeout")
            status, sentence = opening.result()
            if status != 0:
                raise error_of(status, self._cannot_connect(sentence))
        self._check_open()
        return began

    def _cannot_connect(self, sentence: str) -> str:
        return f"Cannot connect to {os.fsdecode(self._settings.endpoints)}. {sentence}"

    def _begin_opening(self) -> Pending[tuple[int, str]]:
        self.context = self.context or worker.register(self.tell_taken)
        options = _native.Options(
            operations=2 * WAITS_MAX + WAITS_MAX // 2 + IN_FLIGHT_MAX,  # also for leases that nobody waits to close
            leases=LEASES_MAX,
            locks=LEASES_MAX + LEASES_MAX // 2,
            watches=1024,
            background=True,
            **{name: value for name, value in self._settings._asdict().items() if hasattr(_native.Options, name)},
        )
        worker.at_stop.add(self._close_handles)
        start_thread(self._open, (options,))
        worker.awaited_threads.add(self)
        self._opening = Pending()
        return self._opening

    def _open(self, options: _native.Options) -> None:
        """Runs on a thread of its own, because the library waits for the cluster."""
        handles, sentence = ctypes.c_void_p(), ctypes.create_string_buffer(_native.ERROR_BYTES)
        status = _native.handles_open(ctypes.byref(options), ctypes.byref(handles), sentence)
        worker.post(functools.partial(self._opened, handles, status, sentence.value.decode(errors="replace")))

    def _opened(self, handles: ctypes.c_void_p, status: int, sentence: str) -> None:
        worker.awaited_threads.discard(self)
        if self._closed:
            _native.handles_close(ctypes.byref(handles))
        elif status == 0:
            self._handles.value, self.groups = handles.value, _native.handles_count(handles)
            _native.use_queue(_native.handles_at(handles, 0), _native.queue_of_all)
            if self.watchdog:
                self.watchdog.start()
        self._end_opening(status, sentence)

    def _end_opening(self, status: int, sentence: str) -> None:
        opening, self._opening = self._opening, None
        if opening:
            opening.resolve((status, sentence))

    def _close_handles(self) -> None:
        self._closed, self.groups, self.cache = True, 0, None
        _native.handles_close(ctypes.byref(self._handles))
        worker.at_stop.discard(self._close_handles)

    def close(self) -> None:
        for keeper in list(self.keepers.values()):
            keeper.close_if_unused()
        self._close_handles()
        worker.unregister(self.context)
        if self.watchdog:
            self.watchdog.stop()
        self._end_opening(0, "")
        for tell in list(self.on_close):
            tell()

    def _check_open(self) -> None:
        if not self.groups or self.process != os.getpid():
            raise Error("The client is closed.", "closed")

    def tell_taken(self, answer: Answer) -> None:
        if tell := self.grants.get(answer.grant):
            tell(answer)

    # Groups.

    def group_of(self, name: bytes) -> int:
        self._check_open()
        return int(_native.group_of(name, len(name), self.groups)) if self.groups > 1 else 0

    def groups_of_prefix(self, prefix: bytes) -> list[int]:
        """A part in braces decides the group of all names that begin with it."""
        _, _, rest = prefix.partition(b"{")
        return [self.group_of(prefix)] if rest.find(b"}") > 0 else list(range(self.groups))

    def group_of_prefix(self, prefix: bytes) -> int:
        self._check_open()
        group, *others = self.groups_of_prefix(prefix)
        if others:
            raise InvalidArgument(
                "This cluster has several groups, and this call works with only one: "
                "begin the name or prefix with a part in braces, such as {job7}/.",
                "other_group",
            )
        return group

    # Calls of the library.

    def remaining_ms(self, group: int, lease: int) -> int:
        """Any thread may ask."""
        ours = self.process == os.getpid()
        return int(_native.lease_remaining_ms(ctypes.byref(self._handles), group, lease)) if ours else 0

    def kept_token(self, group: int, name: bytes, lease: int) -> Callable[[], int]:
        """conclave_lock_kept() for this lock. Any thread may call the result."""
        return functools.partial(_native.lock_kept, ctypes.byref(self._handles), group, name, lease)

    def call(self, function: Any, group: int, *arguments: Any) -> Any:
        """Calls the library with the handle of a group."""
        self._check_open()
        return function(_native.handles_at(self._handles, group), *arguments)

    def explained(self, sentence: str, group: int) -> str:
        problem = self.call(_native.problem, group) if self.groups else None
        return f"{sentence} {problem.decode()}" if problem else sentence

    def watch_error(self, status: int, group: int) -> Error:
        error = error_of(status)
        cause = _WATCH_ENDS.get(error.status)
        return error_of(status, self.explained(f"The watch has ended: {cause}", group)) if cause else error

    def start(self, function: Any, group: int, *arguments: Any) -> Operation:
        """Calls a function of the library that ends in _start. Statuses other than OK become exceptions."""
        pending = Operation()

        def finish(answer: Answer) -> None:
            worker.unregister(context)
            if answer.read_at:
                self._answered = time.monotonic()
            if answer.status != 0:
                pending.fail(_refusal(answer))
            else:
                pending.resolve(answer._replace(group=group) if group else answer)

        context = pending.context = worker.register(finish)
        try:
            status = self.call(function, group, *arguments, _native.ON_DONE, context)
        except BaseException:
            worker.unregister(context)
            raise
        if status != 0:
            finish(Answer([], status=status))
        return pending

    async def obtain(self, function: Any, group: int, *arguments: Any) -> Answer:
        """Waits for a lease or a grant. After a cancellation, the library ends what the operation still gets."""
        operation = self.start(function, group, *arguments)
        try:
            return await operation
        except Cancelled:
            self._abandon(group, operation)
            raise

    def _abandon(self, group: int, operation: Operation) -> None:
        worker.unregister(operation.context)
        if self.groups:
            self.call(_native.abandon, group, operation.context)
        operation.fail(Cancelled())

    # Requests.

    async def while_answering(self, pending: Pending[Any], began: float) -> bool:
        """Waits for an outcome. False: the timeout is over, and the cluster has answered nothing for as long."""
        while not pending.done:
            deadline = max(began, self._answered) + self.timeout + _REPORT_S
            if time.monotonic() >= deadline:
                return False
            await until(pending, deadline)
        return True

    async def request(
        self,
        function: Any,
        where: bytes | int,
        *arguments: Any,
        reads: bool = False,
        takes: bool = False,
        began: float | None = None,
    ) -> Answer:
        """One request, for the group with this name or number. It waits while too many others are open.

        began: what an earlier connect() of the same call has returned. All waits count towards the timeout.
        takes: giving up could lose a value that it has removed, so only the library decides when it ends.
        """
        began = await self.connect() or began
        group = where if isinstance(where, int) else self.group_of(where)
        permit = self._in_flight.take()
        try:
            if not permit.done and not await self.while_answering(permit, began := began or time.monotonic()):
                raise Unavailable(self.explained("No answer came in time; nothing was changed.", 0), "timeout")
            pending = self.start(function, group, *arguments)
        except BaseException:
            self._in_flight.leave(permit)
            raise
        pending.then(functools.partial(self._in_flight.leave, permit))
        try:
            if began is None or takes or await self.while_answering(pending, began):
                return await pending
        finally:
            # The library would send a change again, perhaps after a later one. A downgrade must arrive.
            if not pending.done and not reads and function is not _native.downgrade:
                self._abandon(group, pending)
        if reads:
            raise Unavailable(self.explained("No answer came in time.", group), "timeout")
        raise UnknownOutcome(self.explained("No answer came in time: the change may still happen.", group), "unknown")

    async def read(self, function: Any, name: bytes, *arguments: Any) -> Answer:
        return await self.request(function, name, name, *arguments, reads=True)

    async def change(self, function: Any, name: bytes, *arguments: Any) -> Answer:
        return await self.request(function, name, name, *arguments)

    async def within(self, wait: float | None, work: Callable[[], Coroutine[Any, Any, T]], whole: float = 0) -> T:
        """Runs a coroutine that waits for `wait` seconds, and cancels it if a silent cluster keeps it longer.

        whole: the time that the program has passed, if `wait` is only the rest of it.
        """
        if wait is None:
            return await work()
        limit = wait + min(self.timeout + _REPORT_S, _ANSWER_S) if wait else self.timeout + _REPORT_S
        deadline, task = time.monotonic() + limit, Task(work).start()
        sentence = f"The cluster has not answered within wait={whole or wait}."
        try:
            if await until(task, deadline):
                return task.result()
        except UnknownOutcome as error:
            if error.status != "unknown":
                raise
            raise Unanswered(self.explained(sentence, 0), error.status) from None
        finally:
            task.cancel()
        if not self.groups:
            raise Unavailable(self._cannot_connect(sentence), "timeout")
        raise Unanswered(self.explained(sentence, 0), "timeout")


async def counters(link: Link) -> dict[str, int]:
    """The counters of the library, such as requests_resent, summed over all groups."""
    await link.connect()
    found: dict[str, int] = {}
    while name := _native.counter_name(index := len(found)):
        found[name.decode()] = sum(link.call(_native.counter, group, index) for group in range(link.groups))
    return found
