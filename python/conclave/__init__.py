"""Locks, elections, keys and watches of a Conclave cluster.

    import conclave

    with conclave.lock("backup") as token:
        run_backup(token)

A thread of the C library renews the leases, so a lock stays held while Python is busy. `Client` has
all operations, and `conclave.aio` has the same for asyncio. Durations are seconds.
"""
from . import aio
from ._base import Hold, Lease
from ._client import Client, Watch, elect, lock, watch
from ._errors import (
    Busy,
    Compacted,
    Conflict,
    Denied,
    Error,
    InvalidArgument,
    LockLost,
    NotFound,
    Unavailable,
    UnknownOutcome,
)
from ._hold import Token
from ._values import Event, Key, Leader, Written

__all__ = [
    "Busy",
    "Client",
    "Compacted",
    "Conflict",
    "Denied",
    "Error",
    "Event",
    "Hold",
    "InvalidArgument",
    "Key",
    "Leader",
    "Lease",
    "LockLost",
    "NotFound",
    "Token",
    "Unavailable",
    "UnknownOutcome",
    "Watch",
    "Written",
    "aio",
    "elect",
    "lock",
    "watch",
]
