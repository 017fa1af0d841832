"""Runs unittest's tests. The run fails if it has found none. If all are skipped, its exit status says so."""
import sys
import unittest
from contextlib import ExitStack

SKIPPED = 77

# For what lasts as long as the run. A failure at its end fails the run.
whole_run = ExitStack()


def skip(reason):
    """Ends a script that cannot run on this machine."""
    print(f"SKIPPED: {reason}", file=sys.stderr)
    sys.exit(SKIPPED)


def main(module="__main__", arguments=()):
    """The arguments are those of unittest. It does not return."""
    with whole_run:
        result = unittest.main(module, argv=[module, *arguments], exit=False, warnings="ignore").result
    for test, reason in result.skipped:
        print(f"SKIPPED: {test.id()}: {reason}", file=sys.stderr)
    if not result.wasSuccessful():
        sys.exit(1)
    if result.testsRun > sum(isinstance(test, unittest.TestCase) for test, _ in result.skipped):
        sys.exit(0)
    sys.exit(SKIPPED if result.skipped else "no test has run")
