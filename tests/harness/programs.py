"""Finds built programs. They are in the folder TEST_BUILD, which run.sh sets, unless the caller names another build."""
import os
from pathlib import Path

CONCLAVE, CONCLAVED, GATEWAY = "client/conclave", "dataplane/conclaved", "gateway/program/conclave-gateway"


def program(path, build=None):
    """The path is relative to the build."""
    found = Path(build or os.environ["TEST_BUILD"], path).absolute()
    assert found.exists(), f"{found} is not built. Does the test's `depends` name it?"
    return found


def old_build():
    """That of an earlier release. The script that has built it sets the variable."""
    return os.environ["TEST_OLD_BUILD"]


def is_sanitized(path):
    code = program(path).read_bytes()
    return b"__asan_init" in code or b"__tsan_init" in code
