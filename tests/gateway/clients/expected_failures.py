"""A plugin of pytest that marks the tests in expected_failures.txt."""
import os
from pathlib import Path

HERE = Path(__file__).resolve().parent


def rows():
    lines = (HERE / "expected_failures.txt").read_text().splitlines()
    return [line.split(" | ") for line in lines if line and not line.startswith("#")]


def pytest_addoption(parser):
    parser.addoption("--client")


def names_of(item):
    path, _, name = item.nodeid.partition("::")
    return name, name.partition("[")[0], f"{Path(path).name}::{name}", f"{Path(path).name}::*"


def pytest_collection_modifyitems(config, items):
    import pytest

    strict = not os.environ.get("CLIENTS_SERVER")  # the original server passes most of these tests
    for client, name, reason in rows():
        if client != config.getoption("client"):
            continue
        matches = [item for item in items if name in names_of(item)]
        if not matches:
            raise pytest.UsageError(f"{client} has no test {name}: remove it from expected_failures.txt")
        for item in matches:
            item.add_marker(pytest.mark.xfail(reason=reason, strict=strict, run=not reason.startswith("Not run")))
