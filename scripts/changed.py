#!/usr/bin/env python3
"""Finds what differs from main, for ./scripts/test --changed and ./scripts/check --changed.

  scripts/changed.py          the files: committed or not, new, and deleted
  scripts/changed.py BUILD    the names of their tests

A file of the product has the tests that tests/changed.ini lists for it. Any file also has the tests that run it.
A file in tests/ that no test names has the tests of its folder. What is left gets the default run.
"""
import os
import subprocess
import sys
from fnmatch import fnmatchcase
from pathlib import Path, PurePosixPath

from selection import ROOT, SelectionError, Test, described, read_patterns, read_tests


def git(root: Path, *words: str) -> str:
    done = subprocess.run(["git", *words], cwd=root, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise SelectionError(f"--changed needs git, but `git {words[0]}` has failed: {done.stderr.strip()}")
    return done.stdout


def note(text: str) -> None:
    print(f"  {text}", file=sys.stderr)


def base_commit(root: Path) -> str:
    """Where this branch has left main. On main itself, the commits that are not pushed yet count as changes."""
    if git(root, "rev-parse", "--show-prefix").strip():
        raise SelectionError("--changed needs a git checkout, but this folder only lies within another one")
    mains = git(root, "for-each-ref", "--format=%(refname)", "refs/heads/main", "refs/remotes/origin/main").split()
    if not mains:
        raise SelectionError("--changed needs a git checkout that has the branch main or origin/main")
    on_main = git(root, "branch", "--show-current").strip() == "main"
    return git(root, "merge-base", "HEAD", *(mains[-1:] if on_main else mains)).strip()


def changed_files(root: Path = ROOT, base: str = "") -> list[str]:
    edited = git(root, "diff", "-z", "--name-only", "--no-renames", base or base_commit(root))
    new = git(root, "ls-files", "-z", "--others", "--exclude-standard")
    return sorted(set((edited + new).split("\0")) - {""})


def files_of_tests(tests: list[Test], build: Path, root: Path) -> dict[str, set[str]]:
    """The scripts and inputs that each test names, and the sources of its programs in tests/ and examples/."""
    sources = {
        target["id"]: [path for group in target["target_sources"] for path in group.get("sources", [])]
        for target in described(build, "targets")
        if os.path.relpath(target["defined_in"], root).startswith(("tests/", "examples/"))
    }
    files = {}
    for test in tests:
        paths = test.meson["cmd"] + [path for target in test.meson["depends"] for path in sources.get(target, [])]
        files[test.name] = {os.path.relpath(path, root) for path in paths if os.path.isabs(path)}
    return files


def listed_tests(path: str, tests: list[Test], table: dict[str, list[str]]) -> list[Test] | None:
    """The tests under the longest key of tests/changed.ini that matches the path. None if no key matches."""
    keys = {key: patterns for keys, patterns in table.items() for key in keys.split() if fnmatchcase(path, key)}
    if not keys:
        return None
    return [test for test in tests if test.tier != "release" and test.is_among(keys[max(keys, key=len)])]


def tests_for(path: str, tests: list[Test], table: dict[str, list[str]], files: dict[str, set[str]]) -> list[Test]:
    own = [test for test in tests if path in files[test.name]]
    own = [test for test in own if test.tier != "release"] or own  # one script can serve dozens of long tests
    listed = listed_tests(path, tests, table)
    if listed is not None:
        return listed if path.startswith("tests/") else listed + own
    if own:
        return own
    for folder in PurePosixPath(path).parents[:-2] if path.startswith("tests/") else []:
        near = [test for test in tests if any(file.startswith(f"{folder}/") for file in files[test.name])]
        if near:
            return [test for test in near if test.tier != "release"] or near
    note(f"tests/changed.ini has no entry for {path}, so the default tests run")
    return [test for test in tests if test.tier == "default"]


def read_table(root: Path) -> dict[str, list[str]]:
    return read_patterns(root / "tests/changed.ini").get("tests", {})


def changed_tests(paths: list[str], build: Path, root: Path = ROOT) -> list[str]:
    tests = read_tests(build, root)
    table, files = read_table(root), files_of_tests(tests, build, root)
    chosen = {test.name: test for path in paths for test in tests_for(path, tests, table, files)}
    clients = sorted(name for name, test in chosen.items() if test.matches("suite:clients"))
    if clients:
        note(f"left out, because they need installed clients: ./scripts/test --only '{' '.join(clients)}'")
    return sorted(set(chosen) - set(clients))


if __name__ == "__main__":
    if len(sys.argv) > 2 or sys.argv[-1].startswith("-"):
        sys.exit(__doc__)
    try:
        for line in changed_tests(changed_files(), Path(sys.argv[1])) if sys.argv[1:] else changed_files():
            print(line)
    except SelectionError as error:
        sys.exit(f"error: {error}")
