"""The exceptions of the package."""
from __future__ import annotations

from . import _native


class Error(Exception):
    """The base of all errors. `status` is the library's name for it, such as "full"."""

    _answer = _native.Answer([])  # the refusal

    def __init__(self, message: str, status: str = "") -> None:
        super().__init__(message)
        self.status = status


class InvalidArgument(Error, ValueError):
    """A name, value or option is not allowed. Nothing was changed."""


class Busy(Error):
    """The time to wait is over: another client holds the lock or leads, or a barrier is still closed."""


class LockLost(Error):
    """The lock, leadership or lease is lost. Another client may have it."""


class Unavailable(Error):
    """The cluster did not answer in time. Nothing was changed."""


class UnknownOutcome(Error):
    """No final answer came. The change may have happened, or may still happen."""


class Unanswered(Unavailable, UnknownOutcome):
    """The cluster was silent during a call with `wait`. The client withdraws what it has asked for."""


class Conflict(Error):
    """The key exists already, or has another version. Nothing was changed."""

    @property
    def version(self) -> int:
        """That of the key, after put() and delete(). 0: it is not known."""
        return self._answer.version


class NotFound(Error):
    """The key does not exist."""


class Mismatch(Error):
    """The name is in use with another mode, number of permits or policy, or its value is not a number."""


class Full(Error):
    """A table of the cluster, a quota or a limit of this client is full. Nothing was changed."""


class Denied(Error):
    """The cluster is secure, and this client has no valid credentials, or lacks a permission."""


class Compacted(Error):
    """The cluster no longer has the events that a watch needs. Read the state and watch again."""


# By enum conclave_failure. A change that was open at the client's close may have happened.
_KINDS: dict[int, type[Error]] = {
    **dict(enumerate((InvalidArgument, Busy, LockLost, Unavailable, UnknownOutcome, Conflict), 1)),
    **dict(enumerate((NotFound, Mismatch, Full, Compacted, Denied, UnknownOutcome), 7)),
}

# Where the library's sentence speaks of handles, or of options that only C has.
_SENTENCES = {
    "would_block": "Another client holds it: try again later, or pass a longer `wait`.",
    "wait_timeout": "The time to wait is over: try again, or pass a longer `wait`.",
    "closed": "The client was closed before the answer came: the change may have happened.",
    "limit": "This client has 8,192 locks and leases, or 1,024 watches, in one group: end some, or use another Client.",
    "system": "The operating system has refused a call: check the limits of open files, threads and memory.",
    "unauthenticated": "The cluster is secure, and has not accepted this client. Ask its operator for a file with "
    "credentials, and name it in Client(credentials=...) or in the variable CONCLAVE_CREDENTIALS.",
    "compacted": "This part of the history is no longer available: read the present state, or watch with present=True.",
}


def error_of(status: int, sentence: str = "") -> Error:
    name = _native.status_name(status).decode()
    kind = _KINDS.get(_native.failure_of(status), Error)
    return kind(sentence or _SENTENCES.get(name) or _native.status_sentence(status).decode(), name)


def invalid(sentence: str) -> InvalidArgument:
    return InvalidArgument(sentence, "bad_request")
