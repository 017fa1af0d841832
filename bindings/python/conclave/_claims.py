"""Questions about locks and elections. These coroutines become methods of the clients."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from . import _native
from ._connection import Link, lease_id
from ._errors import Compacted, LockLost, NotFound, error_of
from ._grants import loss_of, own_token
from ._kept import kept_grant_of
from ._values import OMITTED, Claim, Holder, Leader, Omitted, Value, decode_text, encode_text, encode_value
from ._values import given, in_range


def holder_of(item: _native.Item) -> Holder:
    host, user, program, note = map(decode_text, item[:-1])
    return Holder(host, user, program, note, item[-1])


def _claim(item: _native.Item, group: int) -> Claim:
    name, _, token, lease, mode, since_ms, permits, priority, described = item
    lease, holder = lease and lease_id(lease, group), holder_of(described) if described else Holder()
    return Claim(decode_text(name), token, lease, decode_text(mode), since_ms / 1000, permits, priority, holder)


async def list_pages(link: Link, operation: int, group: int, prefix: bytes = b"", space: int = 0) -> list[_native.Item]:
    """The items of a list that is read with `next`."""
    items: list[_native.Item] = []
    position = 0
    while True:
        try:
            page = await link.request(operation, group, prefix, space=space, token=position, reads=True)
        except Compacted:  # the leader has changed
            if position == 0:
                raise
            items, position = [], 0
            continue
        items += page.items
        if (position := page.next) == 0:
            return items


async def _places(link: Link, election: bool, prefix: bytes, groups: list[int]) -> list[Claim]:
    space = bool(election)
    found = [(item, group) for group in groups for item in await list_pages(link, _native.PLACES, group, prefix, space)]
    found.sort(key=lambda entry: (entry[0][0], entry[0][2] == 0, entry[0][1]))  # name, holders first, arrival
    return [_claim(item, group) for item, group in found]


async def locks(link: Link, prefix: str = "") -> list[Claim]:
    """Lists the holders and waiters of all locks with a prefix, sorted by name."""
    start = encode_text(prefix, "prefix", 0)
    await link.connect()
    return await _places(link, False, start, link.groups_of_prefix(start))


async def elections(link: Link, prefix: str = "") -> list[Claim]:
    """Lists the leaders and candidates of all elections with a prefix, sorted by name."""
    start = encode_text(prefix, "prefix", 0)
    await link.connect()
    return await _places(link, True, start, link.groups_of_prefix(start))


async def _described(link: Link, name: str, item: _native.Item, group: int) -> Claim:
    claim = _claim(item, group)._replace(name=name)
    if not claim.lease:
        return claim
    try:
        answer = await link.request(_native.OP_LEASE_HOLDER, group, lease=claim.lease, reads=True)
    except LockLost:  # the lease has just ended
        return claim
    return claim._replace(holder=holder_of(answer.items[0]))


async def holders(link: Link, name: str, *, election: bool = False) -> list[Claim]:
    """Lists the holders of a lock, or the leader of an election."""
    encoded = encode_text(name)
    answer = await link.read(_native.OP_HOLDERS, encoded, space=bool(election))
    if answer.total > len(answer.items):
        places = await _places(link, election, encoded, [answer.group])
        return [claim for claim in places if claim.name == name and claim.token]
    return [await _described(link, name, item, answer.group) for item in answer.items]


async def waiters(link: Link, name: str, *, election: bool = False) -> list[Claim]:
    """Lists those who wait for a lock, or the other candidates of an election, in the order of the queue."""

    def read(skip: int) -> Awaitable[_native.Answer]:
        return link.read(_native.OP_QUEUE, encode_text(name), space=bool(election), addend=skip)

    first = await read(0)
    found = first.items if first.total <= len(first.items) else await _read_queue(read, first)
    return [await _described(link, name, item, first.group) for item in found]


async def _read_queue(read: Callable[[int], Awaitable[_native.Answer]], first: _native.Answer) -> list[_native.Item]:
    """Reads a queue of several pages from its end, so a waiter that moves up meanwhile is not skipped."""
    half = (len(first.items) + 1) // 2
    found: dict[object, _native.Item] = {}  # by the claim's id, the last one first
    position = max(first.total - half, 0)
    while True:
        page = await read(position)
        if position + len(page.items) < page.total and not any(item[1] in found for item in page.items):
            position += half  # others have gone ahead of them, or have joined, and left a gap
            continue
        found.update((item[1], item) for item in reversed(page.items))
        if position == 0:
            return list(reversed(found.values()))
        position = max(min(position, page.total) - half, 0)


async def check_token(link: Link, name: str, token: int, *, election: bool = False) -> bool:
    """Asks the cluster whether this token still holds the lock, or leads."""
    flags = _native.ELECTION if election else 0
    try:
        await link.read(_native.CHECK, encode_text(name), token=in_range("token", token, 1), flags=flags)
        return True
    except LockLost:
        return False


async def force_release(link: Link, name: str, token: int | Omitted = OMITTED, *, election: bool = False) -> int:
    """Takes a lock or leadership from the holder with this token, or from all. Returns how many have lost it."""
    number = 0 if (chosen := given("token", token)) is None else own_token(chosen)
    if (kept := kept_grant_of(name, token)) and not election and kept.has_successor:
        number = _native.VOID_TOKEN
    return (await link.change(_native.OP_FORCE_RELEASE, encode_text(name), space=bool(election), token=number)).total


async def leader(link: Link, name: str) -> Leader | None:
    """Reads the leader of an election. None: nobody leads."""
    try:
        return leader_of(await link.read(_native.LEADER, encode_text(name)))
    except NotFound:
        return None


def leader_of(answer: _native.Answer) -> Leader:
    found = Leader(answer.value, answer.token)
    found.lease = lease_id(answer.lease, answer.group)
    return found


async def proclaim(link: Link, name: str, token: int, value: Value) -> None:
    """Changes the leader's value."""
    await link.change(_native.OP_PROCLAIM, encode_text(name), encode_value(value), token=own_token(token))


async def resign(link: Link, name: str, token: int) -> None:
    """Ends a leadership that another process keeps, such as that of `conclave elect` with CONCLAVE_TOKEN."""
    await link.change(_native.OP_RELEASE, encode_text(name), space=1, token=own_token(token))


async def release(link: Link, name: str, token: int) -> None:
    """Releases a lock that another process keeps, such as that of `conclave lock` with CONCLAVE_TOKEN."""
    number = own_token(token)
    if not (kept := kept_grant_of(name, token)):
        await link.change(_native.OP_RELEASE, encode_text(name), token=number)
    elif kept.alive:
        kept.taken(kept.name, loss_of(_native.FORCED))
    else:
        raise error_of(_native.NOT_HOLDER)
