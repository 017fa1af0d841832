"""What rows are made of. A row is a function that gets a Case (world.py), and fails if its promise is broken."""
from contextlib import contextmanager

from frontends import Denied, Frontend

ROWS = []


def row(only=Frontend, quick=False):
    """`only`: the class of frontends that the promise concerns, a tuple of such, or a function that chooses them.

    A quick row neither waits for a clock nor depends on speed.
    """

    def add(function):
        function.group = function.__module__.removeprefix("rows_")
        function.concerns = (lambda kind: issubclass(kind, only)) if isinstance(only, (type, tuple)) else only
        function.is_quick = quick
        ROWS.append(function)
        return function

    return add


def at_gateways(kind):
    return kind.uses_gateway


def apart_from(*kinds, among=lambda kind: True):
    """For a promise that these frontends keep in their own way. They have a row of their own for it."""
    return lambda kind: among(kind) and not issubclass(kind, kinds)


@contextmanager
def raises(kind):
    try:
        yield
    except kind:
        return
    raise AssertionError(f"it did not get {kind.__name__}")


def is_denied(operation, *arguments):
    try:
        operation(*arguments)
    except Denied:
        return True
    return False
