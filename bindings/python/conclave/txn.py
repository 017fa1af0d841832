"""The parts of a transaction, for Client.transaction() and Client.commit().

For example:

    from conclave import txn

    outcome = client.transaction(
        [token, txn.revision("config") == key.revision],
        success=[txn.put("config", "new")],
        failure=[txn.get("config")],
    )
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Generic, TypeVar

from ._errors import Error
from ._grants import AnyLease
from ._values import OMITTED, Name, Omitted, Value, given

__all__ = [
    "Action",
    "Comparison",
    "Field",
    "Outcome",
    "Result",
    "Unchanged",
    "add",
    "delete",
    "delete_all",
    "delete_prefix",
    "delete_range",
    "get",
    "holds",
    "leads",
    "put",
    "revision",
    "touch",
    "unchanged",
    "value",
    "version",
]

_T = TypeVar("_T", int, Value)


@dataclass(frozen=True)
class Comparison:
    what: str  # version, revision, value, lock, exclusive, leader
    name: Name
    relation: str  # ==, !=, <, >
    operand: int | Value

    def __bool__(self) -> bool:
        raise TypeError("Only the cluster can evaluate a comparison: put each one into the list of a transaction.")


class Field(Generic[_T]):
    """Compare it with ==, !=, < or >."""

    def __init__(self, what: str, name: Name) -> None:
        self._what, self._name = what, name

    def __eq__(self, operand: _T) -> Comparison:  # type: ignore[override]
        return Comparison(self._what, self._name, "==", operand)

    def __ne__(self, operand: _T) -> Comparison:  # type: ignore[override]
        return Comparison(self._what, self._name, "!=", operand)

    def __lt__(self, operand: _T) -> Comparison:
        return Comparison(self._what, self._name, "<", operand)

    def __gt__(self, operand: _T) -> Comparison:
        return Comparison(self._what, self._name, ">", operand)


def version(name: Name) -> Field[int]:
    """The version of a key. A missing key has version 0."""
    return Field("version", name)


def revision(name: Name) -> Field[int]:
    """The revision of a key's last change. A missing key has revision 0."""
    return Field("revision", name)


def value(name: Name) -> Field[Value]:
    """The value of a key. For a missing key, every comparison is false."""
    return Field("value", name)


def holds(name: str, token: int, *, exclusive: bool = False) -> Comparison:
    """True while this token holds the lock. A Token of this process is a comparison by itself.

    exclusive: it must hold the lock exclusively, which it does not after a downgrade.
    """
    return Comparison("exclusive" if exclusive else "lock", name, "==", token)


def leads(name: str, token: int) -> Comparison:
    """True while this token leads the election."""
    return Comparison("leader", name, "==", token)


@dataclass(frozen=True)
class Unchanged:
    start: Name
    end: Name
    count: int
    revision: int


def unchanged(start: Name, end: Name, *, count: int, revision: int) -> Unchanged:
    """True if the range has `count` keys, and none is newer than `revision`. See delete_range()."""
    return Unchanged(start, end, count, revision)


@dataclass(frozen=True)
class Action:
    what: str  # get, put, delete, add; touch, delete_range, delete_prefix, delete_all
    name: Name
    value: Value = b""
    number: int = 0
    lease: AnyLease | None = None
    if_exists: bool | None = None
    ttl: float | None = None
    tag: int = 0
    keep_lease: bool = False


def get(name: Name) -> Action:
    """Reads a key."""
    return Action("get", name)


def put(
    name: Name,
    value: Value,
    *,
    lease: AnyLease | Omitted = OMITTED,
    if_exists: bool | None = None,
    ttl: float | None = None,
    tag: int = 0,
    keep_lease: bool = False,
) -> Action:
    """if_exists: True or False make the whole transaction raise NotFound or Conflict if it is otherwise.

    lease: a token is also added to the comparisons, so it is allowed only in `success`.

    `ttl` deletes the key after this time. `tag`, up to 15, is stored with the value.
    `keep_lease` keeps the key's lease or deadline, if it has one.
    """
    return Action("put", name, value, 0, given("lease", lease), if_exists, ttl, tag, keep_lease)


def touch(name: Name, *, lease: AnyLease | Omitted = OMITTED, ttl: float | None = None) -> Action:
    """Keeps the value of a key, and gives it this lease, this TTL, or neither. The key must exist."""
    return Action("touch", name, lease=given("lease", lease), ttl=ttl)


def delete(name: Name) -> Action:
    """Deletes a key, if it exists."""
    return Action("delete", name)


def delete_range(start: Name, end: Name) -> Action:
    """Deletes the keys from `start` up to, but not including, `end`. One of them may be empty: no bound.

    It leaves out the keys that other actions name.
    """
    return Action("delete_range", start, end)


def delete_prefix(prefix: Name) -> Action:
    """Like delete_range(), for the keys that begin with `prefix`, which must not be empty."""
    return Action("delete_prefix", prefix)


def delete_all() -> Action:
    """Like delete_range(), for all keys."""
    return Action("delete_all", b"")


def add(name: Name, number: int = 1) -> Action:
    """Adds to the number in a key, as Client.add() does."""
    return Action("add", name, number=number)


@dataclass(frozen=True)
class Result:
    """Of one action."""

    name: Name
    found: bool  # False: get or delete found no key
    _value: bytes | None
    version: int  # not after add
    revision: int
    sum: int  # of add. For a range or prefix: the number of deleted keys
    _too_large: bool = False

    @property
    def value(self) -> bytes | None:
        """Of get. None: there is no such key."""
        if self._too_large:
            raise Error(
                f"The transaction was executed, but the value of {self.name!r} did not fit into its answer, and could "
                "not be read afterwards: read fewer keys in one transaction, or raise the timeout.",
                "too_large",
            )
        return self._value


@dataclass(frozen=True)
class Outcome:
    """It is true if all conditions were."""

    succeeded: bool
    results: list[Result]  # one for each action of the list that was executed
    revision: int  # of the changes. A watch from revision + 1 reports all later ones. 0: the cluster was not asked
    changed: int = 0  # keys
    failed: int | None = None  # the position in `compare` of a false condition. Older clusters may not tell

    def __bool__(self) -> bool:
        return self.succeeded
