"""The exceptions of the package."""
from __future__ import annotations

from . import _native


class Error(Exception):
    """The base of all errors. `status` is the library's name for it, such as "full"."""

    def __init__(self, message: str, status: str = "") -> None:
        super().__init__(message)
        self.status = status


class InvalidArgument(Error, ValueError):
    """A name, value or option is not allowed. Nothing was changed."""


class Busy(Error):
    """Another client holds the lock or leads, and the time to wait is over."""


class LockLost(Error):
    """The lock, leadership or lease is lost. Another client may have it."""


class Unavailable(Error):
    """The cluster did not answer in time. Nothing was changed."""


class UnknownOutcome(Error):
    """No final answer came. The change may have happened, or may still happen."""


class Conflict(Error):
    """The key exists already, or has another version. Nothing was changed."""


class NotFound(Error):
    """The key does not exist."""


class Denied(Error):
    """The cluster is secure, and this client has no valid credentials, or lacks a permission."""


class Compacted(Error):
    """The cluster no longer has the events that a watch needs. Read the state and watch again."""


_NAMES: dict[type[Error], str] = {
    InvalidArgument: "bad_request too_large",
    Busy: "would_block wait_timeout",
    LockLost: "no_lease lease_expired not_holder stale_token preempted forced",
    Unavailable: "timeout not_leader busy",
    UnknownOutcome: "unknown closed stale_sequence",
    Conflict: "conflict",
    NotFound: "not_found",
    Compacted: "compacted",
    Denied: "denied unauthenticated",
}


def error_of(status: int, sentence: str = "") -> Error:
    name = _native.status_name(status).decode()
    kind = next((kind for kind, names in _NAMES.items() if name in names.split()), Error)
    return kind(sentence or _native.status_sentence(status).decode(), name)
