#!/usr/bin/env python3
"""Reads expected_failures.txt. As a plugin of pytest, it marks those tests. As a program, it checks that
docs/reference/etcd.md has the same list."""
import os
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent


def rows():
    lines = (HERE / "expected_failures.txt").read_text().splitlines()
    return [line.split(" | ") for line in lines if line and not line.startswith("#")]


def pytest_addoption(parser):
    parser.addoption("--client")


def names_of(item):
    path, _, name = item.nodeid.partition("::")
    return name, f"{Path(path).name}::{name}", f"{Path(path).name}::*"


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


def main():
    section = (HERE.parents[1] / "docs/reference/etcd.md").read_text().partition("\n## Tests of clients\n")[2]
    documented = {line for line in section.splitlines() if line.startswith("| ") and "::" in line}
    listed = {f"| {client} | `{name}` | {reason} |" for client, name, reason in rows()}
    for line in sorted(listed - documented):
        print(f"add to docs/reference/etcd.md: {line}")
    for line in sorted(documented - listed):
        print(f"only in docs/reference/etcd.md: {line}")
    return listed != documented


if __name__ == "__main__":
    sys.exit(main())
