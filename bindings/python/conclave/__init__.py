"""Locks, elections, keys and watches of a Conclave cluster.

    import conclave

    with conclave.lock("backup") as token:
        run_backup(token)

A thread of the C library renews the leases, so a lock stays held while Python is busy. `Client` has
all operations, and `conclave.aio` has the same for asyncio. Durations are seconds.
"""
from . import _native, aio, txn
from ._client import Client, Observer, Watch, elect, lock, watch
from ._errors import (
    Busy,
    Compacted,
    Conflict,
    Denied,
    Error,
    Full,
    InvalidArgument,
    LockLost,
    Mismatch,
    NotFound,
    Unavailable,
    UnknownOutcome,
)
from ._grants import Lease, Token
from ._hold import Hold
from ._recipes import Guard
from ._values import Claim, Committed, Decision, Event, Holder, Key, Keys, Leader, LeaseId, LeaseInfo, Written

__version__ = _native.VERSION
__all__ = [
    "Busy",
    "Claim",
    "Client",
    "Committed",
    "Compacted",
    "Conflict",
    "Decision",
    "Denied",
    "Error",
    "Event",
    "Full",
    "Guard",
    "Hold",
    "Holder",
    "InvalidArgument",
    "Key",
    "Keys",
    "Leader",
    "Lease",
    "LeaseId",
    "LeaseInfo",
    "LockLost",
    "Mismatch",
    "NotFound",
    "Observer",
    "Token",
    "Unavailable",
    "UnknownOutcome",
    "Watch",
    "Written",
    "aio",
    "elect",
    "lock",
    "txn",
    "watch",
]
