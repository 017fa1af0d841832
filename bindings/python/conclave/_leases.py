"""Leases by their numbers, such as those that the program renews itself. These coroutines become methods of clients."""

from __future__ import annotations

import array
from typing import Any, Iterable

from . import _native
from ._claims import holder_of, list_pages
from ._connection import Link, lease_id
from ._errors import InvalidArgument, LockLost
from ._grants import AnyLease, locate_lease
from ._native import Answer
from ._values import LONG_TTL_S_MAX, Holder, LeaseId, LeaseInfo, Name, decode_text, encode_name, encode_text, to_ms


def _locate(link: Link, lease: AnyLease) -> tuple[int, int]:
    group, number = locate_lease(link, lease)
    if group is None and link.groups > 1:
        sentence = "This cluster has several groups, each with its own leases: pass LeaseId(number, group)."
        raise InvalidArgument(sentence, "other_group")
    return group or 0, number


async def _ask(link: Link, operation: int, lease: AnyLease, **options: Any) -> Answer:
    began = await link.connect()
    group, number = _locate(link, lease)
    return await link.request(operation, group, b"", options.pop("note", b""), lease=number, began=began, **options)


async def grant_lease(link: Link, name: Name, *, ttl: float, delay: float = 0) -> LeaseId:
    """Creates a lease that ends after `ttl` unless you renew it. `name` is one of the keys that it is for."""
    delay_ms, ttl_ms = to_ms("delay", delay, 0, 60), to_ms("ttl", ttl, 0.01, LONG_TTL_S_MAX)
    answer = await link.request(_native.OP_LEASE_GRANT, encode_name(name), token=delay_ms, addend=ttl_ms)
    return LeaseId(answer.lease, answer.group)


async def renew_lease(link: Link, lease: AnyLease, *, note: str | None = None) -> float:
    """Renews a lease once, and returns its TTL. note: also show this program as its holder, with this note."""
    if note is None:
        return (await _ask(link, _native.OP_LEASE_KEEPALIVE, lease)).ttl_ms / 1000
    return (await _ask(link, _native.DESCRIBE, lease, note=encode_text(note, "note", 0))).ttl_ms / 1000


async def renew_leases(link: Link, leases: Iterable[int]) -> list[int]:
    """Renews many leases with few packets. Returns those that no longer exist."""
    await link.connect()
    groups: dict[int, list[int]] = {}
    for lease in leases:
        groups.setdefault(_locate(link, lease)[0], []).append(lease)
    gone = []
    for group, all_of_group in groups.items():
        for first in range(0, len(all_of_group), _native.KEEPALIVE_MAX):
            batch = all_of_group[first : first + _native.KEEPALIVE_MAX]
            numbers = array.array("Q", (_locate(link, lease)[1] for lease in batch)).tobytes()
            answer = await link.request(_native.OP_LEASE_KEEPALIVE_MANY, group, b"", numbers)
            gone += [lease for i, lease in enumerate(batch) if not answer.renewed >> i & 1]
    return gone


async def revoke_lease(link: Link, lease: AnyLease) -> bool:
    """Ends a lease now, with its locks and keys. False: it had ended already."""
    try:
        await _ask(link, _native.OP_LEASE_REVOKE, lease)
        return True
    except LockLost:
        return False


async def lease_remaining(link: Link, lease: AnyLease) -> float | None:
    """Reads after what time the cluster will end a lease that is not renewed. None: it has ended."""
    try:
        return (await _ask(link, _native.OP_LEASE_TTL, lease, reads=True)).remaining_ms / 1000
    except LockLost:
        return None


async def lease_holder(link: Link, lease: AnyLease) -> Holder | None:
    """Reads which program has opened a lease. None: it has ended."""
    try:
        return holder_of((await _ask(link, _native.OP_LEASE_HOLDER, lease, reads=True)).items[0])
    except LockLost:
        return None


async def lease_identity(link: Link, lease: AnyLease) -> str | None:
    """Reads which identity of a secure cluster owns a lease. None: it has ended, has none, or you may not know."""
    began = await link.connect()
    group, number = _locate(link, lease)
    numbers = array.array("Q", [number]).tobytes()
    answer = await link.request(_native.OP_LEASE_IDENTITIES, group, b"", numbers, reads=True, began=began)
    return decode_text(answer.value[:-1]) or None


async def leases(link: Link) -> list[LeaseInfo]:
    """Lists all leases of the cluster."""
    await link.connect()
    return [
        LeaseInfo(lease_id(number, group), remaining_ms / 1000, ttl_ms / 1000, delay_ms / 1000, claims, keys)
        for group in range(link.groups)
        for number, remaining_ms, ttl_ms, delay_ms, claims, keys in await list_pages(link, _native.LEASES, group)
    ]
