"""Leases that the library renews, and the locks and leaderships under them.

Methods that are not part of the manual run on the worker, unless they say otherwise.
"""
from __future__ import annotations

import asyncio
import contextlib
import ctypes
import functools
import os
import sys
import time
from typing import Any, Awaitable, Callable, Iterator, NamedTuple, Sequence

from . import _native
from ._connection import Link
from ._errors import Busy, Conflict, Error, Full, InvalidArgument, LockLost, Unavailable, UnknownOutcome
from ._errors import error_of, invalid
from ._native import Answer
from ._values import LeaseId, deadline_of, decode_text, encode_text, in_range, is_over, to_ms
from ._waiting import Origin, block, suspend
from ._watchdog import Loop
from ._worker import NO_MEMORY, RETRY_S, Pending, Task, until, worker

OnLost = Callable[[LockLost], Any]
OnWanted = Callable[["Token"], Any]
_EXPIRED = LockLost("Its lease has ended, or could not be renewed in time.", "lease_expired")
_BUSY = ("would_block", "wait_timeout")
_PASSING = ("timeout", "unknown", "lease_expired", "no_lease")  # an acquire outlasts these


class Terms(NamedTuple):
    """What locks, leaderships and leases have in common."""

    ttl: float
    delay: float = 0
    margin: float | None = None
    note: str = ""
    on_lost: OnLost | None = None

    def options(self) -> _native.LeaseOptions:
        if self.on_lost is not None and not callable(self.on_lost):
            raise TypeError(f"on_lost must be a function, not {type(self.on_lost).__name__}.")
        return _native.LeaseOptions(
            ttl_ms=(ttl_ms := to_ms("ttl", self.ttl, 0.01)),
            delay_ms=to_ms("delay", self.delay, 0, 60),
            margin_ms=0 if self.margin is None else min(to_ms("margin", self.margin, 0.001, self.ttl / 2), ttl_ms // 2),
            on_lost=_native.ON_LEASE_LOST,
            note=encode_text(self.note, "note", 0),
            program=os.fsencode(os.path.basename(sys.argv[0] if sys.argv else "")) or None,
        )


class Lease:
    """A lease that the library renews. It belongs to the group of `name`."""

    finished = False  # the program has left its block without an exception
    loop: Loop | None = None  # where the program's block runs. None: in a thread of the system
    _asks_to_end = True  # its end needs the cluster's answer

    def __init__(self, link: Callable[[], Link], name: str, terms: Terms, adopt: int | None = None) -> None:
        """Runs in the thread of the program."""
        self.name = encode_text(name)
        self.number = self.group = 0
        self._get_link, self._adopted = link, adopt
        self._options = terms.options()
        self._on_lost = [terms.on_lost] if terms.on_lost else []  # for Origin.call()
        self._origin = Origin() if terms.on_lost else None
        self._process = os.getpid()
        self._link: Link
        self._beginning: Task[Any] | None = None
        self._ending: Task[bool] | None = None
        self._over: Pending[None] = Pending()  # it is lost or given back
        self._lost: Error | None = None
        self._lost_name = self.name
        self._in_use = self._has_keys = self._detached = False

    # For the program.

    @property
    def id(self) -> LeaseId:
        return LeaseId(self.number, self.group)

    @property
    def remaining(self) -> float:
        """For how long it is certainly still ours, even if no renewal succeeds. 0: it is lost or has ended."""
        number = self.number
        return self._link.remaining_ms(self.group, number) / 1000 if number and not self._lost else 0.0

    @property
    def alive(self) -> bool:
        """False once the lease is lost, or the program has ended it."""
        return self._ending is None and self.remaining > 0

    @property
    def is_inherited(self) -> bool:
        """fork() has copied it, and it stays with the parent process."""
        return self._process != os.getpid()

    def check(self) -> None:
        """Raises LockLost unless it is still alive."""
        if not self.alive:
            raise self.loss()

    def loss(self) -> LockLost:
        error = self._lost if isinstance(self._lost, LockLost) else _EXPIRED
        return LockLost(f"'{decode_text(self._lost_name)}' was lost. {error}", error.status)

    async def lost(self) -> LockLost | None:
        """Waits until it is no longer ours, and returns the reason. None: the program has ended it."""
        while True:
            try:
                return await suspend(functools.partial(self._wait_for_loss, None))
            except NO_MEMORY:
                await asyncio.sleep(RETRY_S)

    def wait_lost(self, timeout: float | None = None) -> LockLost | None:
        """lost() for threads. It also returns None after the timeout."""
        end = deadline_of("timeout", timeout)
        while True:
            try:
                return block(functools.partial(self._wait_for_loss, end))
            except NO_MEMORY:
                time.sleep(RETRY_S)

    def detach(self) -> None:
        """The end of the block then only stops the renewals. The lease lasts until it expires or is adopted."""
        self._detached = True

    def note_keys(self) -> None:
        self._has_keys = True

    # Losses.

    async def _wait_for_loss(self, end: float | None) -> LockLost | None:
        if self.is_inherited:
            return self.loss()
        if self._in_use and self._ending is None and not self.alive:  # the library's notice is still on its way
            return self.loss()
        await until(self._over, end)
        return self.loss() if self._lost else None

    def _lose(self, error: Error) -> None:
        self._lost = self._lost or error
        if not self._in_use:
            return
        if self._origin and self._ending is None and not self._over.done:
            self._origin.call(self._on_lost, self.loss())
        self._over.resolve(None)

    def _on_close(self) -> None:
        self._lose(LockLost("The client is closed.", "closed"))
        self._close()

    # The lease itself.

    async def _open(self) -> None:
        link = self._link = self._get_link()
        await link.connect()
        self._lost, self.group = None, link.group_of(self.name)
        self._options.context = worker.register(lambda answer: self._lose(error_of(answer.status)))
        link.on_close.add(self._on_close)
        adopted = () if self._adopted is None else (lease_for(link, self._adopted, self.name),)
        function = _native.lease_adopt if adopted else _native.lease_open
        while not self.number:
            try:
                self.number = (await link.obtain(function, self.group, *adopted, ctypes.byref(self._options))).lease
            except Full:  # leases that only keep unused locks make room
                idle = [keeper for keeper in link.keepers.values() if keeper.group == self.group and keeper.is_idle]
                if not idle:
                    raise
                min(idle, key=lambda keeper: float(keeper.used_at)).close_if_unused()

    def _close(self) -> Pending[Answer] | None:
        number, closing = self.number, None
        if self._options.context:
            worker.unregister(self._options.context)
            self._link.on_close.discard(self._on_close)
        with contextlib.suppress(Error):  # the client is closed, so the lease expires
            if number and not self._detached:
                closing = self._link.start(_native.lease_close, self.group, number)
            if number and (closing is None or closing.done):  # done: the library has no room for the request
                self._link.call(_native.lease_forget, self.group, number)
        self.number = 0
        return closing

    # The beginning and the end.

    async def _take(self) -> Any:
        link = self._get_link()
        permit = link.waits.tries.take()
        try:
            if not await link.while_answering(permit, time.monotonic()):
                raise Unavailable(link.explained("No answer came in time; nothing was changed.", 0), "timeout")
            await self._open()
        finally:
            link.waits.tries.leave(permit)
        return self

    async def _begin(self) -> Any:
        try:
            taken = await self._take()
        except BaseException:
            self._close()
            raise
        self._in_use = True
        if self.loop and self._link.watchdog:
            self._link.watchdog.follow(self.loop, self._over)
        if self._lost:  # while the grant was in the worker's queue
            self._lose(self._lost)
        return taken

    async def begin(self) -> Any:
        """Returns what the block gets. Whoever calls this must make sure that end() follows."""
        self._beginning = Task(self._begin).start()
        return await self._beginning

    async def _give_back(self) -> None:
        pass

    async def _end(self, protected: bool) -> bool:
        if self._beginning:
            self._beginning.cancel()
            self._beginning = None
        if not protected or not self._asks_to_end:
            return await self._end_now(protected)
        permit = self._link.endings.take()
        try:
            await self._link.while_answering(permit, time.monotonic())
            return await self._end_now(protected)
        finally:
            self._link.endings.leave(permit)

    async def _end_now(self, protected: bool) -> bool:
        deadline = time.monotonic() + self._link.timeout if protected else None
        try:
            if protected and not self._detached:
                await self._give_back()
        except LockLost as error:
            protected, self._lost = False, self._lost or error
        except (Unavailable, UnknownOutcome, Full):
            pass  # then the lease expires
        finally:
            closing = self._close()
            if not protected:
                self._lost = self._lost or _EXPIRED
            self._over.resolve(None)
        if closing and protected:
            await until(closing, deadline)
        return protected

    def end(self) -> Pending[bool]:
        """Gives everything up, once, even during begin(). The outcome: the work was protected until now."""
        if self._ending is None:
            self._ending = Task(functools.partial(self._end, self.alive))
            self._ending.start()
        return self._ending

    async def ended(self) -> bool:
        return await self.end()


def _ms_until(end: float | None) -> int:
    return _native.FOREVER if end is None else max(0, round((end - time.monotonic()) * 1000))


class Grant(Lease):
    """A lock, a permit or a leadership, with a lease of its own."""

    token = 0
    wait: float | None = None
    whole_wait = 0.0  # for messages, if `wait` is only the rest of it
    wanted = gives_back = False
    _native_grant = _native.Grant()  # what the library has granted. Calls on an empty one change nothing
    _on_wanted: OnWanted | None = None
    _upgrades = False
    _last_timer = 0

    def __init__(self, link: Callable[[], Link], names: Sequence[str], terms: Terms, **options: Any) -> None:
        """options: fields of _native.GrantOptions."""
        super().__init__(link, names[0], terms)
        self.names = [encode_text(name) for name in names]
        self._request = _native.GrantOptions(on_lost=_native.ON_GRANT_LOST, **options)
        self.kind: int = self._request.kind
        if more := self.names[1:]:
            self._request.more_names, self._request.more_count = (ctypes.c_char_p * len(more))(*more), len(more)

    @property
    def election(self) -> bool:
        return self.kind == _native.LEADERSHIP

    def tell_when_wanted(self, on_wanted: OnWanted) -> None:
        """Runs in the thread of the program."""
        if not callable(on_wanted):
            raise TypeError(f"on_wanted must be a function, not {type(on_wanted).__name__}.")
        self._on_wanted, self._origin, self._request.on_wanted = on_wanted, Origin(), _native.ON_WANTED

    # The token.

    def _new_token(self) -> Token:
        token = Token(self.token)
        token._grant = self
        return token

    def _token_of(self, index: int) -> int:
        """0: this name is no longer held."""
        with contextlib.suppress(Error):  # the client is closed
            return int(self._link.call(_native.grant_token, self.group, self._native_grant, index))
        return 0

    def present_token(self) -> int:
        """An upgrade gives it a new one, even if nobody has waited for the result."""
        if self._upgrades and (token := self._token_of(0)) not in (0, self.token):
            self.token, self.kind, self.wanted = token, _native.EXCLUSIVE, False
        return self.token

    def fence_for(self, link: Link, name: bytes, token: int) -> _native.Grant | None:
        """What the library takes as a fence. It would not say which of several names is refused."""
        is_own = link is self._link and not self._ending
        return self._native_grant if is_own and (self.names, self.present_token()) == ([name], token) else None

    def allow_token_fence(self) -> bool:
        """Lets a write of the running task compare the token as a number. False: the lock has been released."""
        return not self._ending or self._detached

    # Notices.

    def _on_notice(self, answer: Answer) -> None:
        if answer.status == 0:
            self.present_token()
            self.wanted = True
            if self._origin and self._on_wanted and self._ending is None:
                self._origin.call([self._on_wanted], self._new_token())
            return
        error = error_of(answer.status)
        if not isinstance(error, LockLost):  # if the lease were the reason, its own notice would have come first
            error = LockLost(f"Its upgrade has failed. {error}", error.status)
        self.taken(next((name for i, name in enumerate(self.names) if not self._token_of(i)), self.name), error)

    def taken(self, name: bytes, error: Error) -> None:
        """The cluster has taken a name away. The lease must end too, or its keys would stay for ever."""
        if (self._lost and self._over.done) or self.is_inherited:
            return
        if not self._lost:
            self._lost_name = name
        self._lose(error)
        if self._ending:
            return
        if len(self.names) == 1:
            self._close()
        else:  # the program may still work under the other names, so it gets as long to stop as if it had died
            self._last_timer = worker.start_timer(time.monotonic() + self._options.ttl_ms / 1000, self._close)

    # Acquiring and releasing.

    async def _acquire(self, end: float | None) -> None:
        request = self._request
        request.lease, request.context = self.number, self._link.context
        request.wait_ms = _ms_until(end)
        answer = await self._link.obtain(_native.acquire, self.group, self.name, ctypes.byref(request))
        self.token, self._native_grant, self._in_use = answer.token, _native.Grant(*answer.grant, answer.token), True
        self._link.grants[answer.grant] = self._on_notice

    async def _try_until(self, end: float | None) -> None:
        """A waiter that cannot reach the cluster, or loses its lease, tries again until its time is over."""
        while True:
            try:
                await self._open()
                return await self._acquire(end)
            except Error as error:
                self._close()
                if error.status not in _PASSING or is_over(end):
                    raise

    async def _take(self) -> Token:
        link, end = self._get_link(), deadline_of("wait", self.wait)
        # Acquires share a line only if the cluster would serve them in their order.
        key = (self._request.priority if self.election else None, *self.names)
        if self.wait == 0:
            excludes = self.kind in (_native.EXCLUSIVE, _native.LEADERSHIP)
            work = functools.partial(link.waits.try_once, self._try_until, key if excludes else None)
        else:
            work = functools.partial(link.waits.wait, key, end, self._try_until, _BUSY + _PASSING)
        try:
            await link.within(self.wait, work, self.whole_wait)
        except Busy as error:
            name = decode_text(self.names[min(error._answer.total, len(self.names) - 1)])
            busy = error if self.wait == 0 else error_of(_native.WAIT_TIMEOUT)  # also after a last try
            raise Busy(f"'{name}' is not free. {busy}", busy.status) from None
        self._over.then(functools.partial(link.waits.note_release, key))
        return self._new_token()

    async def _give_back(self) -> None:
        link, index = self._link, 0
        try:
            if self._has_keys and not self._options.delay_ms:
                # The end of the lease then removes the keys and the grant in one step, so no successor finds the keys.
                check, token = _native.check[self.election], self.present_token()
                for index, request in enumerate([link.start(check, self.group, name, token) for name in self.names]):
                    await request
            else:
                await link.start(_native.grant_release, self.group, self._native_grant)
        except LockLost as error:  # a notice that came after the release began could not tell the name
            self._lost_name = self.names[index or error._answer.total]
            raise

    def _close(self) -> Pending[Answer] | None:
        worker.stop_timer(self._last_timer)
        if self._native_grant.id:
            self._link.grants.pop((self._native_grant.handle, self._native_grant.id), None)
        return super()._close()

    # Conversions.

    async def downgrade(self) -> None:
        self.present_token()
        self.wanted, self.kind = self.wanted and self.kind == _native.SHARED, _native.SHARED
        try:
            # request() puts the downgrade behind the writes that are still queued.
            await self._link.request(_native.downgrade, self.group, self._native_grant)
        except LockLost as error:
            self.taken(self.name, error)
            raise

    async def _upgrade_in_turn(self, wait: float | None) -> Answer:
        waits, key, end = self._link.waits, ("upgrade", self.name), deadline_of("wait", wait)

        def attempt(end: float | None) -> Awaitable[Answer]:
            return self._link.obtain(_native.upgrade, self.group, self._native_grant, _ms_until(end))

        if waits.has_waiters(key):  # behind that one, it would wait for ever
            raise Conflict("", "conflict")
        return await (waits.try_once(attempt) if wait == 0 else waits.wait(key, end, attempt, _BUSY))

    async def upgrade(self, wait: float | None) -> Token:
        self._upgrades = True
        try:
            token = (await self._upgrade_in_turn(wait)).token
        except (LockLost, UnknownOutcome) as error:
            if self._ending is None:
                self.taken(self.name, LockLost(f"Its upgrade has failed. {error}", error.status))
            raise (error if isinstance(error, LockLost) else self.loss()) from None
        except Conflict:
            sentence = "Another holder is upgrading the lock, and waits for this one: release it, and lock it again."
            raise Conflict(sentence, "conflict") from None
        self.token, self.kind, self.wanted = token, _native.EXCLUSIVE, False
        return self._new_token()


class Token(int):
    """A fencing token: a number that rises with every grant. Send it with every write."""

    _grant: Grant

    @property
    def held(self) -> bool:
        """True while the lock or leadership is certainly still ours."""
        return self._grant.alive

    @property
    def wanted(self) -> bool:
        """Another client has asked for the lock. Only a lock with `keep` or `on_wanted` learns of that."""
        return self._grant.wanted

    @property
    def lease(self) -> Lease:
        """Keys under this lease end with the lock or leadership."""
        return self._grant

    def check(self) -> None:
        """Raises LockLost unless it is still held."""
        self._grant.check()

    async def lost(self) -> LockLost | None:
        """Waits until it is no longer held, and returns the reason. None: the program has released it."""
        return await self._grant.lost()

    def wait_lost(self, timeout: float | None = None) -> LockLost | None:
        """lost() for threads. It also returns None after the timeout."""
        return self._grant.wait_lost(timeout)

    def give_back(self) -> None:
        """With `keep`: the lock goes back at the end of this block, so the next block gets a new token."""
        self._grant.gives_back = True

    def __reduce__(self) -> tuple[type[int], tuple[int]]:
        return int, (int(self),)  # another process gets only the number


def own_token(token: int) -> int:
    """The number with which a call may change or end a grant."""
    if isinstance(token, Token) and token._grant.is_inherited:
        raise LockLost("The token belongs to the parent process, so nothing was changed.", "not_holder")
    return in_range("token", token, 1)


def _convertible(token: Token) -> Grant:
    grant = token.lease if isinstance(token, Token) else None
    if not isinstance(grant, Grant) or grant.kind not in (_native.EXCLUSIVE, _native.SHARED) or len(grant.names) > 1:
        raise invalid("Pass the Token of a single lock that this process holds.")
    if grant._ending:
        raise LockLost("The lock was released: convert it inside its block.", "not_holder")
    grant.check()
    return grant


async def upgrade(link: Link, token: Token, *, wait: float | None = None) -> Token:
    """Makes a shared lock exclusive, and returns its new token. No writer gets it in between.

    After Busy and Conflict it is still shared. Conflict: another holder is upgrading, so leave the block.
    """
    return await _convertible(token).upgrade(wait)


async def downgrade(link: Link, token: Token) -> None:
    """Makes an exclusive lock shared. It keeps its token. From this call on, the program may only read."""
    await _convertible(token).downgrade()


AnyLease = Lease | Token | int


def grant_of(lease: object) -> Grant | None:
    """The lock or leadership to which a lease belongs."""
    kept = lease.lease if isinstance(lease, Token) else lease
    return kept if isinstance(kept, Grant) else None


@contextlib.contextmanager
def plain_numbers_explained(*leases: object) -> Iterator[None]:
    try:
        yield
    except LockLost as error:
        if error.status == "no_lease" and int in map(type, leases):
            error.args = (f"{error} A token from another process is no lease: send token.lease.id along with it.",)
        raise


def locate_lease(link: Link, lease: AnyLease) -> tuple[int | None, int]:
    """Its group, if that is known, and its number."""
    kept = lease.lease if isinstance(lease, Token) else lease
    if isinstance(kept, Lease):
        kept.check()
        return kept.group, kept.number
    if isinstance(kept, LeaseId):
        return in_range("The group of a lease", kept.group, 0, link.groups - 1), in_range("lease", kept, 1)
    return None, in_range("lease", kept, 1)


def lease_for(link: Link, lease: AnyLease | None, name: bytes) -> int:
    """The number of a lease for this key. The link is connected."""
    if lease is None:
        return 0
    group, number = locate_lease(link, lease)
    if group not in (None, link.group_of(name)):
        raise InvalidArgument(
            f"The lease belongs to another group than '{decode_text(name)}': open it for this name, "
            "or give both names the same part in braces, such as {job7}/lock and {job7}/state.",
            "other_group",
        )
    kept = lease.lease if isinstance(lease, Token) else lease
    if isinstance(kept, Lease):
        kept.note_keys()
    return number
