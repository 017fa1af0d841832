"""Leases that the library renews, and the locks and leaderships under them.

The agent has their state. Any thread may call these methods, unless they say otherwise. No mutex protects them, so
each step can be repeated, and whoever ends a lease sets `_ending` first.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import math
import os
import time
from typing import Any, Callable, Iterator, NamedTuple, Sequence

from . import _native
from ._calls import Call
from ._connection import Link, lease_id
from ._errors import Busy, Conflict, Error, Full, InvalidArgument, LockLost, Unanswered, Unavailable, UnknownOutcome
from ._errors import error_of, invalid
from ._native import Answer
from ._values import LeaseId, deadline_of, decode_text, encode_text, in_range, is_over, to_ms
from ._waiting import Origin, block, suspend
from ._watchdog import Loop
from ._worker import NO_MEMORY, RETRY_S, Pending, until, worker

OnLost = Callable[[LockLost], Any]
OnWanted = Callable[["Token"], Any]
_EXPIRED = LockLost("Its lease has ended, or could not be renewed in time.", "lease_expired")


class Terms(NamedTuple):
    """What locks, leaderships and leases have in common."""

    ttl: float
    delay: float = 0
    margin: float | None = None
    note: str = ""
    on_lost: OnLost | None = None

    def fields(self) -> dict[str, Any]:
        """Of _native.Call."""
        if self.on_lost is not None and not callable(self.on_lost):
            raise TypeError(f"on_lost must be a function, not {type(self.on_lost).__name__}.")
        fields: dict[str, Any] = {"ttl_ms": (ttl_ms := to_ms("ttl", self.ttl, 0.01))}
        if self.delay != 0:
            fields["delay_ms"] = to_ms("delay", self.delay, 0, 60)
        if self.margin is not None:
            fields["margin_ms"] = min(to_ms("margin", self.margin, 0.001, self.ttl / 2), ttl_ms // 2)
        if self.note != "":
            fields.update(note=(note := encode_text(self.note, "note", 0)), note_length=len(note))
        return fields


def loss_of(status: int) -> LockLost:
    if status == _native.CLOSED:
        return LockLost("The client is closed.", "closed")
    error = error_of(status)
    return error if isinstance(error, LockLost) and status != _native.LEASE_EXPIRED else _EXPIRED


class Lease:
    """A lease that the library renews. It belongs to the group of `name`."""

    group = 0
    finished = False  # the program has left its block without an exception
    loop: Loop | None = None  # where the program's block runs. None: in a thread of the system
    backstop = 0  # the worker's number for a drop() that is planned
    _link: Link
    _call: Call | None = None
    _number = 0
    _lost: tuple[bytes, LockLost] | None = None  # the name, and the reason
    _over: Pending[None] | None = None  # it is lost or given back. Only the worker creates and resolves it
    _ending = _dropped = _has_keys = _detached = False

    def __init__(self, link: Callable[[], Link], name: str, terms: Terms, adopt: int | None = None) -> None:
        """Runs in the thread of the program."""
        self.name = encode_text(name)
        self.names = [self.name]
        self._get_link, self._adopted = link, adopt
        self._fields = terms.fields()
        self._on_lost = [terms.on_lost] if terms.on_lost else []  # for Origin.call()
        self._origin = Origin() if terms.on_lost else None
        self._process = os.getpid()

    # For the program.

    @property
    def id(self) -> LeaseId:
        """Once you have read it, the lease of a lock ends with that lock, and serves no later one."""
        return LeaseId(self._separate(), self.group)

    @property
    def remaining(self) -> float:
        """For how long it is certainly still ours, even if no renewal succeeds. 0: it is lost or has ended."""
        return 0.0 if self._lost else self._ask(_native.remaining_ms) / 1000

    @property
    def alive(self) -> bool:
        """False once the lease is lost, or the program has ended it."""
        return not self._ending and self.remaining > 0

    @property
    def is_inherited(self) -> bool:
        """fork() has copied it, and it stays with the parent process."""
        return self._process != os.getpid()

    def check(self) -> None:
        """Raises LockLost unless it is still alive."""
        if not self.alive:
            raise self.loss()

    def loss(self) -> LockLost:
        name, error = self._cause()
        return LockLost(f"'{decode_text(name)}' was lost. {error}", error.status)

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

    # The agent's item.

    def _ask(self, function: Callable[..., int]) -> int:
        return function(call.agent, call.fields.started) if (call := self._call) else 0

    def _separate(self) -> int:
        """Returns its number, and keeps later locks from getting this lease. 0: it has ended unseen."""
        if not self._number and (number := self._ask(_native.lease)):
            self._number = number
        return self._number

    def _end_item(self) -> int:
        if not (call := self._call):
            return _native.NOT_HOLDER
        call.detaches |= self._detached
        return call.close()

    # Losses.

    def _cause(self) -> tuple[bytes, LockLost]:
        """The agent is asked first, because it forgets the cause once `_lost` has it."""
        index, status = self._ask(_native.lost_name), 0 if self.is_inherited else self._ask(_native.check)
        return self._lost or (self.names[index], _EXPIRED if status in (0, _native.NOT_HOLDER) else loss_of(status))

    def _await_end(self) -> Pending[None]:
        """For the worker."""
        over = self._over = self._over or Pending()
        if self._dropped or self._lost:
            over.resolve(None)
        return over

    async def _wait_for_loss(self, end: float | None) -> LockLost | None:
        if self.is_inherited or (not self.alive and not self._ending):  # the library's notice may be on its way
            return self.loss()
        await until(self._await_end(), end)
        return self.loss() if self._lost else None

    def _on_notice(self, answer: Answer) -> None:
        self.taken(self.names[self._ask(_native.lost_name)], loss_of(answer.status))

    def taken(self, name: bytes, error: LockLost) -> None:
        """This name is lost. The item must end too, or the keys of its lease would stay for ever."""
        if self._ending or self.is_inherited:
            return
        self._lost = self._lost or (name, error)
        if worker.is_current():
            self._tell_loss()
        else:
            worker.post(self._tell_loss)
        if len(self.names) == 1:
            self._end_item()

    def _tell_loss(self) -> None:
        if self._origin:
            self._origin.call(self._on_lost, self.loss())
        self._await_end()
        if len(self.names) > 1 and self._call and not self._ending:
            # The program may still work under the other names, so it gets as long to stop as if it had died.
            worker.start_timer(time.monotonic() + self._fields["ttl_ms"] / 1000, self._call.close)

    # The beginning and the end.

    def _new_call(self, operation: int, **fields: Any) -> Call:
        self.group = self._link.group_of(self.name)
        call = self._call = self._link.call(operation, self.group, self.name, **self._fields, **fields)
        call.on_notice = self._on_notice
        return call

    async def _take(self) -> Any:
        link = self._link
        began = await link.connect()
        adopted = 0 if self._adopted is None else lease_for(link, self._adopted, self.name)
        call = self._new_call(_native.OPEN_LEASE, token=adopted)
        call.deadline, call.detaches = link.deadline(began), bool(adopted)
        self._number = link.checked(call, await call).lease
        call.detaches = False
        return self

    async def begin(self) -> Any:
        """Returns what the block gets. Whoever calls this must make sure that drop() follows."""
        link = self._link = self._get_link()
        taken = await self._take()
        if (loop := self.loop) and (watchdog := link.watchdog):
            worker.post(lambda: watchdog.follow(loop, self._await_end()))
        return taken

    async def _request(self, operation: int, **fields: Any) -> Answer:
        """About its item."""
        item = self._call.fields.started if self._call else 0
        call = self._link.call(operation, self.group, item=item, **fields)
        return self._link.checked(call, await call)

    async def _give_back(self) -> None:
        with contextlib.suppress(LockLost):  # the program itself may have revoked it
            await self._request(_native.RELEASE)

    async def end(self) -> bool:
        """Gives everything back, and waits for the cluster. True: the work was protected until now."""
        if not self.alive:
            if not self._ending:
                self.taken(*self._cause())
            return not self._lost
        self._ending = True
        try:
            if not self._detached:
                await self._give_back()
        except LockLost as error:
            self._lost = self._lost or (self.names[error._answer.total if len(self.names) > 1 else 0], error)
        except Error as error:  # then drop() lets the library go on with it, or the lease expires
            if not isinstance(error, (Unavailable, UnknownOutcome, Full)) and error.status != "closed":
                raise
        return not self._lost

    def drop(self) -> None:
        """Gives up what is left, without waiting, even during begin()."""
        if not self._dropped:
            self._ending = True
            self._end_item()
            self._dropped = True
        if self._over and not self._over.done and not self.is_inherited:
            worker.post(self._await_end)
        worker.withdraw(self.backstop)


def _ms_until(end: float | None) -> int:
    return _native.FOREVER if end is None else max(0, math.ceil((end - time.monotonic()) * 1000))


class Grant(Lease):
    """A lock, a permit or a leadership. It has its lease alone, and leaves it to the next one if nobody has seen it."""

    token = 0
    wait: float | None = None
    whole_wait = 0.0  # for messages, if `wait` is only the rest of it
    wanted = gives_back = False
    _on_wanted: OnWanted | None = None
    _upgrades = False

    def __init__(self, link: Callable[[], Link], names: Sequence[str], terms: Terms, **fields: Any) -> None:
        """fields: of _native.Call."""
        super().__init__(link, names[0], terms)
        self._fields.update(fields)
        self.kind: int = fields["kind"]
        if len(names) > 1:
            self.names += (more := [encode_text(name) for name in names[1:]])
            array = (_native.Bytes * len(more))(*(_native.Bytes(name, len(name)) for name in more))
            self._fields.update(more_names=array, more_count=len(more))

    @property
    def election(self) -> bool:
        return self.kind == _native.LEADERSHIP

    def tell_when_wanted(self, on_wanted: OnWanted) -> None:
        """Runs in the thread of the program."""
        if not callable(on_wanted):
            raise TypeError(f"on_wanted must be a function, not {type(on_wanted).__name__}.")
        self._on_wanted, self._origin, self._fields["flags"] = on_wanted, Origin(), _native.TELL_WANTED

    # The token.

    def _new_token(self) -> Token:
        token = Token(self.token)
        token._grant = self
        return token

    def present_token(self) -> int:
        """An upgrade gives it a new one, even if nobody has waited for the result."""
        if self._upgrades and (token := self._ask(_native.token)) not in (0, self.token):
            self.token, self.kind, self.wanted = token, _native.EXCLUSIVE, False
        return self.token

    def fence_for(self, link: Link, name: bytes, token: int) -> int:
        """The item that the agent takes as a fence, or 0. It would not say which of several names is refused."""
        is_own = link is self._link and not self._ending and (self.names, self.present_token()) == ([name], token)
        return int(self._call.fields.started) if is_own and self._call else 0

    def begin_token_fence(self) -> bool:
        """Lets a write compare the token as a number. False: the lock has been released."""
        return not self._ending or self._detached

    def end_token_fence(self) -> None:
        """That write has its final answer."""

    def _on_notice(self, answer: Answer) -> None:
        if answer.status != 0:
            return super()._on_notice(answer)
        self.token = self.present_token() or self._ask(_native.token)  # the acquire may not have looked yet
        self.wanted = True
        if self._origin and self._on_wanted and self.token and not self._ending:
            self._origin.call([self._on_wanted], self._new_token())

    # Acquiring and releasing.

    async def _connect_until(self, end: float | None) -> None:
        """Once it is connected, the agent lets an acquire outlast a silent cluster."""
        while not self._link.groups:
            try:
                await self._link.connect()
            except Unavailable as error:
                if error.status != "timeout" or is_over(end):
                    raise

    def _reuse(self, call: Call) -> int:
        return 0

    async def _take(self) -> Token:
        link, end = self._link, deadline_of("wait", self.wait)
        deadline = link.deadline_of_wait(self.wait)
        if not link.groups:
            await link.within(self.wait, functools.partial(self._connect_until, end), self.whole_wait)
        link.use_pool()
        call = self._new_call(_native.ACQUIRE, wait_ms=_ms_until(end))
        call.deadline = deadline
        self.token = self._reuse(call) or self._token_in(call, await call)
        return self._new_token()

    def _token_in(self, call: Call, answer: Answer | None) -> int:
        if not answer or answer.status == _native.TIMEOUT:
            silence = self._link.unanswered(self.whole_wait or self.wait, group=self.group)
            if answer and answer.reason and (reason := answer.reason.decode(errors="replace")) not in str(silence):
                raise Unanswered(f"{silence} {reason}", silence.status)
            raise silence
        try:
            return self._link.checked(call, answer).token
        except Busy as error:
            name = decode_text(self.names[min(answer.total, len(self.names) - 1)])
            busy = error if self.wait == 0 else error_of(_native.WAIT_TIMEOUT)  # also after a last try
            raise Busy(f"'{name}' is not free. {busy}", busy.status) from None

    async def _give_back(self) -> None:
        if not self._has_keys or self._fields.get("delay_ms"):
            await self._request(_native.RELEASE)
            if self._call:
                self._call.is_released = True
            return
        # The end of the lease removes the keys and the grant in one step, so no successor finds the keys.
        flags, token = _native.ELECTION if self.election else 0, self.present_token()
        for index, name in enumerate(self.names):
            try:
                await self._link.read(_native.CHECK, name, token=token, flags=flags)
            except LockLost as error:
                error._answer = error._answer._replace(total=index)  # as from a release
                raise
        with contextlib.suppress(LockLost):
            await self._request(_native.REVOKE)

    # Conversions.

    async def downgrade(self) -> None:
        self.present_token()
        self.wanted, self.kind = self.wanted and self.kind == _native.SHARED, _native.SHARED
        try:
            await self._request(_native.DOWNGRADE)
        except LockLost as error:
            self.taken(self.name, error)
            raise

    async def upgrade(self, wait: float | None) -> Token:
        self._upgrades, wait_ms = True, _native.FOREVER if wait is None else to_ms("wait", wait)
        try:
            token = (await self._request(_native.UPGRADE, wait_ms=wait_ms)).token
        except (LockLost, UnknownOutcome) as error:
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
        number = kept._separate()  # first, so that the check covers it
        kept.check()
        return kept.group, number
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
    return lease_id(number, link.group_of(name))
