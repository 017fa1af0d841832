"""The agent for one cluster, and the requests that operations await."""

from __future__ import annotations

import ctypes
import functools
import os
import sys
import time
from typing import Any, Callable, Iterable, NamedTuple

from . import _native
from ._calls import Call, on_worker
from ._errors import Error, InvalidArgument, Unanswered, Unavailable, UnknownOutcome, error_of, invalid
from ._native import Answer
from ._values import LeaseId, in_range, to_ms
from ._watchdog import Watchdog
from ._worker import Pending, T, Task, Work, start_thread, until, worker

Endpoints = str | bytes | Iterable[str | bytes | tuple[str, int]]
Path = str | bytes | os.PathLike[str]

DEFAULT_ENDPOINTS = b"127.0.0.1:7100,127.0.0.1:7101,127.0.0.1:7102"
# The limits of each group.
LEASES_MAX = 8192  # each lock has its own, unless it is kept
WAITS_MAX = 1024  # acquires that wait at the cluster; more of them wait in a queue
IN_FLIGHT_MAX = 512  # other operations; more of them wait in a queue
# The library ends an operation after the timeout, and knows best why. It gets this much longer to say so.
_REPORT_S = 0.25
_ANSWER_S = 1.0  # after the time to wait, the cluster gets this long to answer
_TRIM_S = 0.5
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


_pooling: set[Link] = set()  # the open links that have had a lock


def lease_id(number: int, group: int) -> LeaseId:
    """For each lease that the program sees. If a lock of this process has it, no later lock gets it."""
    for link in tuple(_pooling):
        _native.separate(link.agent, group, number)
    return LeaseId(number, group)


def _closed() -> Error:
    return Error("The client is closed.", "closed")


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
        self._links: dict[tuple[int, Link | None], Link] = {}  # by their process and their predecessor
        self._alive_in: set[int] = set()

    def link(self) -> Link:
        link, process = self.present, os.getpid()
        if not self.closed and (link is None or link.process != process):
            fresh = Link(self._settings, self._alive_in)
            worker.when_collected(self, fresh.close)
            link = self.present = self._links.setdefault((process, link), fresh)  # threads may race
        if self.closed or link is None:
            raise _closed()
        return link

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
    """The agent of one process. It opens when it is first needed, and only the worker opens and closes it."""

    def __init__(self, settings: Settings, alive_in: set[int]) -> None:
        self.process = os.getpid()
        self.timeout = settings.timeout_ms / 1000
        self.groups = 0  # 0: not open
        self.agent = ctypes.c_void_p()  # it stays valid after the close, for as long as this object exists
        self.leaving: dict[str, Pending[None]] = {}  # members that are giving up a double barrier, by their key
        self.on_close: set[Callable[[], None]] = set()
        self.kept: set[Any] = set()  # _kept.py
        self.cache: Any = None  # _cache.py
        self.watchdog: Watchdog | None = None
        self._settings, self._alive_in = settings, alive_in
        self._opening: Pending[tuple[int, str]] | None = None
        self._closed = self._pools = False
        self._trim_timer = 0

    # Opening and closing.

    async def connect(self) -> float | None:
        """Waits for at most the timeout, even if a name server is silent. Returns when it began, if it had to wait."""
        if self.groups:
            return None
        began = time.monotonic()
        await on_worker(functools.partial(self._connect, began))
        return began

    async def _connect(self, began: float) -> None:
        if not self.groups and not self._closed:
            opening = self._opening or self._begin_opening()
            if not await until(opening, began + self.timeout + _REPORT_S):
                raise Unavailable(self._cannot_connect("No node or name server has answered in time."), "timeout")
            status, sentence = opening.result()
            if status != 0:
                raise error_of(status, self._cannot_connect(sentence))
        self._check_open()

    def _cannot_connect(self, sentence: str) -> str:
        return f"Cannot connect to {os.fsdecode(self._settings.endpoints)}. {sentence}"

    def _begin_opening(self) -> Pending[tuple[int, str]]:
        options = _native.Options(
            operations=IN_FLIGHT_MAX,
            waits=WAITS_MAX,
            locks=LEASES_MAX + LEASES_MAX // 2,
            **{name: value for name, value in self._settings._asdict().items() if hasattr(_native.Options, name)},
        )
        worker.at_stop.add(self._close_agent)
        start_thread(self._open, (options, os.fsencode(os.path.basename(sys.argv[0] if sys.argv else ""))))
        worker.awaited_threads.add(self)
        self._opening = Pending()
        return self._opening

    def _open(self, options: _native.Options, program: bytes) -> None:
        """Runs on a thread of its own, because the library waits for the cluster."""
        agent, sentence = ctypes.c_void_p(), ctypes.create_string_buffer(_native.ERROR_BYTES)
        status = _native.agent_open(options, _native.queue_of_all, program, ctypes.byref(agent), sentence)
        worker.post(functools.partial(self._opened, agent, status, sentence.value.decode(errors="replace")))

    def _opened(self, agent: ctypes.c_void_p, status: int, sentence: str) -> None:
        worker.awaited_threads.discard(self)
        if status == 0 and not self.agent:
            self.agent = agent
            worker.when_collected(agent, functools.partial(_native.agent_free, agent.value))
        if self._closed:
            self._close_agent()
        elif status == 0:
            if self._settings.watchdog_ms and not self.watchdog:
                self.watchdog = Watchdog(agent, self._settings.watchdog_ms, self._alive_in)
            self.groups = _native.groups(agent)
        self._end_opening(status, sentence)

    def _end_opening(self, status: int, sentence: str) -> None:
        opening, self._opening = self._opening, None
        if opening:
            opening.resolve((status, sentence))

    def _close_agent(self) -> None:
        self._closed, self.groups, self.cache = True, 0, None
        if self.agent:
            _native.agent_close(self.agent)
        worker.at_stop.discard(self._close_agent)

    def close(self) -> None:
        self._close_agent()
        self._trim()
        if self.watchdog:
            self.watchdog.stop()
        self._end_opening(0, "")
        for tell in list(self.on_close):
            tell()

    def _check_open(self) -> None:
        if not self.groups:
            raise _closed()

    # The agent's pool of leases.

    def use_pool(self) -> None:
        """Call it before each acquire, when the link is connected."""
        if not self._pools:
            _pooling.add(self)
            worker.post(self._trim)
            self._pools = True

    def _trim(self) -> None:
        worker.stop_timer(self._trim_timer)
        if self._closed:
            _pooling.discard(self)
            worker.at_exit.discard(self._revoke_idle)
        else:
            worker.at_exit.add(self._revoke_idle)
            _native.trim(self.agent)
            self._trim_timer = worker.start_timer(time.monotonic() + _TRIM_S, self._trim)

    def _revoke_idle(self) -> None:
        _native.revoke_idle(self.agent)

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

    # Errors.

    def explained(self, sentence: str, group: int) -> str:
        problem = ctypes.create_string_buffer(_native.MESSAGE_BYTES)
        if self.groups:
            _native.problem(self.agent, group, problem)
        return f"{sentence} {problem.value.decode(errors='replace')}" if problem.value else sentence

    def unanswered(self, wait: float | None, status: str = "timeout", group: int = 0) -> Error:
        sentence = f"The cluster has not answered within wait={wait}."
        if not self.groups:
            return Unavailable(self._cannot_connect(sentence), status)
        return Unanswered(self.explained(sentence, group), status)

    def watch_error(self, status: int, group: int) -> Error:
        error = error_of(status)
        cause = _WATCH_ENDS.get(error.status)
        return error_of(status, self.explained(f"The watch has ended: {cause}", group)) if cause else error

    # Requests.

    def call(self, operation: int, group: int, name: bytes = b"", value: bytes = b"", **fields: Any) -> Call:
        """fields: of _native.Call. The link is connected."""
        if operation > _native.OP:
            operation, fields["kind"] = _native.REQUEST, operation - _native.OP
        native = _native.Call(operation=operation, **fields)
        if name:  # each field that is set takes time
            native.name, native.name_length = name, len(name)
        if value:
            native.value, native.value_length = value, len(value)
        if group:
            native.group = group
        return Call(self.agent, native)

    def deadline(self, began: float | None) -> float | None:
        """For a request that has had to connect first, so that the library's own timeout would end too late."""
        return None if began is None else began + self.timeout + _REPORT_S

    def checked(self, call: Call, answer: Answer | None, reads: bool = False) -> Answer:
        """Statuses other than OK become exceptions, and so does the end of the call's deadline."""
        if answer and not answer.status:
            return answer
        if answer:
            raise _closed() if call.refused and answer.status == _native.CLOSED else _refusal(answer)
        if reads:
            raise Unavailable(self.explained("No answer came in time.", call.fields.group), "timeout")
        sentence = "No answer came in time: the change may still happen."
        raise UnknownOutcome(self.explained(sentence, call.fields.group), "unknown")

    async def request(
        self,
        operation: int,
        where: bytes | int,
        *texts: bytes,
        reads: bool = False,
        takes: bool = False,
        began: float | None = None,
        **fields: Any,
    ) -> Answer:
        """One request, for the group with this name or number. texts, fields: as for call().

        began: what an earlier connect() of the same call has returned. That wait counts towards the timeout.
        takes: giving up could lose a value that it has removed, so only the library decides when it ends.
        """
        if not self.groups:
            began = await self.connect() or began
        call = self.call(operation, where if isinstance(where, int) else self.group_of(where), *texts, **fields)
        if began and not takes:
            call.deadline = self.deadline(began)
        return self.checked(call, await call, reads)

    async def read(self, operation: int, name: bytes, **fields: Any) -> Answer:
        return await self.request(operation, name, name, reads=True, **fields)

    async def change(self, operation: int, name: bytes, value: bytes = b"", **fields: Any) -> Answer:
        return await self.request(operation, name, name, value, **fields)

    # Calls with `wait`.

    def deadline_of_wait(self, wait: float | None) -> float | None:
        """When a call that begins now gives up on a silent cluster."""
        if wait is None:
            return None
        request = self.timeout + _REPORT_S
        return time.monotonic() + (wait + min(request, _ANSWER_S) if wait else request)

    async def within(self, wait: float | None, work: Work[T], whole: float = 0) -> T:
        """Runs a coroutine on the worker that waits for `wait` seconds. A silent cluster can't keep it much longer.

        whole: the time that the program has passed, if `wait` is only the rest of it.
        """
        return await on_worker(work if wait is None else functools.partial(self._within, wait, work, whole or wait))

    async def _within(self, wait: float, work: Work[T], whole: float) -> T:
        deadline, task = self.deadline_of_wait(wait), Task(work).start()
        try:
            if await until(task, deadline):
                return task.result()
        except UnknownOutcome as error:
            if error.status != "unknown":
                raise
            raise self.unanswered(whole, error.status) from None
        finally:
            task.cancel()
        raise self.unanswered(whole)


async def counters(link: Link) -> dict[str, int]:
    """The counters of the library, such as requests_resent, summed over all groups."""
    await link.connect()
    found: dict[str, int] = {}
    while name := _native.counter_name(index := len(found)):
        found[name.decode()] = _native.counter(link.agent, index)
    return found
