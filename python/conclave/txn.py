"""The parts of a transaction, for Client.transaction().

    from conclave import txn

    outcome = client.transaction(
        [token, txn.version("config") == 3],
        success=[txn.put("config", "new")],
        failure=[txn.get("config")],
    )
"""
from __future__ import annotations

from dataclasses import dataclass
from typing import Generic, TypeVar

from ._errors import Error
from ._grants import AnyLease
from ._values import OMITTED, Omitted, Value, given

__all__ = [
    "Action",
    "Comparison",
    "Field",
    "Outcome",
    "Result",
    "add",
    "delete",
    "get",
    "holds",
    "leads",
    "put",
    "revision",
    "value",
    "version",
]

_T = TypeVar("_T", int, Value)


@dataclass(frozen=True)
class Comparison:
    what: str  # version, revision, value, lock, leader
    name: str
    relation: str  # ==, !=, <, >
    operand: int | Value

    def __bool__(self) -> bool:
        raise TypeError("Only the cluster can evaluate a comparison: put each one into the list of a transaction.")


class Field(Generic[_T]):
    """Compare it with ==, !=, < or >."""

    def __init__(self, what: str, name: str) -> None:
        self._what, self._name = what, name

    def __eq__(self, operand: _T) -> Comparison:  # type: ignore[override]
        return Comparison(self._what, self._name, "==", operand)

    def __ne__(self, operand: _T) -> Comparison:  # type: ignore[override]
        return Comparison(self._what, self._name, "!=", operand)

    def __lt__(self, operand: _T) -> Comparison:
        return Comparison(self._what, self._name, "<", operand)

    def __gt__(self, operand: _T) -> Comparison:
        return Comparison(self._what, self._name, ">", operand)


def version(name: str) -> Field[int]:
    """The version of a key. A missing key has version 0."""
    return Field("version", name)


def revision(name: str) -> Field[int]:
    """The revision of a key's last change. A missing key has revision 0."""
    return Field("revision", name)


def value(name: str) -> Field[Value]:
    """The value of a key. For a missing key, every comparison is false."""
    return Field("value", name)


def holds(name: str, token: int) -> Comparison:
    """True while this token holds the lock. A Token of this process is a comparison by itself."""
    return Comparison("lock", name, "==", token)


def leads(name: str, token: int) -> Comparison:
    """True while this token leads the election."""
    return Comparison("leader", name, "==", token)


@dataclass(frozen=True)
class Action:
    what: str  # get, put, delete, add
    name: str
    value: Value = b""
    number: int = 0
    lease: AnyLease | None = None
    if_exists: bool | None = None


def get(name: str) -> Action:
    return Action("get", name)


def put(name: str, value: Value, *, lease: AnyLease | Omitted = OMITTED, if_exists: bool | None = None) -> Action:
    """if_exists: True or False make the whole transaction raise NotFound or Conflict if it is otherwise.

    lease: a token is also added to the comparisons, so it is allowed only in `success`.
    """
    return Action("put", name, value, lease=given("lease", lease), if_exists=if_exists)


def delete(name: str) -> Action:
    return Action("delete", name)


def add(name: str, number: int = 1) -> Action:
    return Action("add", name, number=number)


@dataclass(frozen=True)
class Result:
    """Of one action."""

    name: str
    found: bool  # False: get or delete found no key
    _value: bytes | None
    version: int  # not after add
    revision: int
    sum: int  # of add
    _too_large: bool = False

    @property
    def value(self) -> bytes | None:
        """Of get. None: there is no such key."""
        if self._too_large:
            raise Error(
                f"The transaction was executed, but the value of '{self.name}' did not fit into its answer, and could "
                "not be read afterwards at the same revision: read fewer keys in one transaction.",
                "too_large",
            )
        return self._value


@dataclass(frozen=True)
class Outcome:
    """It is true if all comparisons were."""

    succeeded: bool
    results: list[Result]  # one for each action of the list that was executed
    revision: int  # of the changes. A watch from revision + 1 reports all later ones

    def __bool__(self) -> bool:
        return self.succeeded
