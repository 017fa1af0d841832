#!/usr/bin/env python3
"""Chooses tests for scripts/test, from meson's description of a build.

  scripts/selection.py BUILD PATTERN...             their names, in the order in which they should start
  scripts/selection.py BUILD --targets PATTERN...   the files that ninja must build for them
  scripts/selection.py BUILD --tier PATTERN...      their highest tier

A test is chosen if it matches a pattern, and none that begins with !. A pattern that matches no test is an error.
A * stands for any text. A pattern is the name of a test, or one of these:

  test:NAME      only a test, even with --suites
  suite:NAME     a suite of meson.build
  tier:NAME      default, ci or release
  step:NAME      a step of a release
  address:TIER   what that tier runs with AddressSanitizer and UBSan (tests/sanitized.ini)
  thread:TIER    the same for ThreadSanitizer

With --suites, a name can also be that of a suite or a tier.
"""
import argparse
import configparser
import json
import os
import sys
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any, Iterable

ROOT = Path(__file__).resolve().parent.parent
TIERS = "default", "ci", "release"
# The first row that matches a test of the tier `release` gives its step. No step may take over 90 minutes.
STEPS = {
    "clients-helm": "helm_*",
    "clients-import": "import_* !suite:cluster",
    "clients": "suite:clients",
    "full-upgrade": "suite:upgrade",
    "full-bindings": "suite:conformance suite:python",
    "full-gateway": "gateway_* serve_* redis_* zookeeper_* consul_* service_* users_* promises_* import_* trial_*",
    "full": "*",
}


class SelectionError(Exception):
    pass


@dataclass
class Test:
    name: str
    tier: str
    labels: set[str]  # what patterns match
    meson: dict[str, Any]

    def matches(self, pattern: str) -> bool:
        """A pattern without a colon is only for names, so that `*` and `*_udp` mean what they seem to."""
        return any(fnmatchcase(label, pattern) for label in (self.labels if ":" in pattern else [self.name]))

    def is_among(self, patterns: list[str]) -> bool:
        unwanted = (pattern[1:] for pattern in patterns if pattern.startswith("!"))
        return any(map(self.matches, patterns)) and not any(map(self.matches, unwanted))


def described(build: Path, what: str) -> list[dict[str, Any]]:
    """Meson's description of all targets or tests. The list is empty if the build is not configured."""
    path = build / "meson-info" / f"intro-{what}.json"
    return json.loads(path.read_text()) if path.exists() else []


def read_patterns(path: Path) -> dict[str, dict[str, list[str]]]:
    """The entries of each section of a file like tests/sanitized.ini."""
    sections = configparser.ConfigParser(delimiters=":", interpolation=None)
    sections.optionxform = str  # type: ignore
    try:
        sections.read_string(path.read_text(encoding="utf-8-sig") if path.exists() else "", str(path))
    except configparser.Error as error:
        raise SelectionError(f"{error}\nAn entry ends with a colon, and its patterns are indented") from None
    return {name: {key: words.split() for key, words in sections[name].items()} for name in sections.sections()}


def sanitized_patterns(root: Path) -> dict[str, list[str]]:
    sections = read_patterns(root / "tests/sanitized.ini")
    return {name: sum(entries.values(), []) for name, entries in sections.items()}


def describe(meson: dict[str, Any], sanitized: dict[str, list[str]]) -> Test:
    suites = {suite.partition(":")[2] for suite in meson["suite"]}
    tiers = suites.intersection(TIERS) or {"default"}
    if len(tiers) > 1:
        raise SelectionError(f"the test {meson['name']} has the tiers {' and '.join(sorted(tiers))}: keep one")
    tier = tiers.pop()
    test = Test(meson["name"], tier, {f"test:{meson['name']}", f"tier:{tier}"}, meson)
    test.labels.update(f"suite:{suite}" for suite in suites)
    if tier == "release":
        step = next(step for step, patterns in STEPS.items() if test.is_among(patterns.split()))
        test.labels.add(f"step:{step}")
    for sanitizer in "address", "thread":
        in_ci, in_release = (test.is_among(sanitized.get(f"{sanitizer} {each}", [])) for each in TIERS[1:])
        if in_ci or in_release:
            test.labels.add(f"{sanitizer}:{'ci' if in_ci and tier != 'release' else 'release'}")
    return test


def read_tests(build: Path, root: Path = ROOT) -> list[Test]:
    sanitized = sanitized_patterns(root)
    return [describe(meson, sanitized) for meson in described(build, "tests")]


def unused(tests: list[Test], patterns: Iterable[str]) -> list[str]:
    return [pattern for pattern in patterns if not any(test.matches(pattern.lstrip("!")) for test in tests)]


def choose(tests: list[Test], patterns: list[str], suites: bool = False) -> list[Test]:
    """The matching tests, in the order of their start. Serial tests come last, so that the others wait only once."""
    every = []
    for word in patterns:
        sign, name = word[: word.startswith("!")], word.removeprefix("!")
        meanings = [sign + kind + name for kind in (("", "suite:", "tier:") if suites else ("",))]
        if unused(tests, meanings) == meanings:
            raise SelectionError(f"there is no test or suite '{name}'")
        every += meanings
    chosen = [test for test in tests if test.is_among(every)]
    if not chosen:
        raise SelectionError(f"no test is left of {' '.join(patterns)}")
    return sorted(chosen, key=lambda test: (not test.meson["is_parallel"], -test.meson["priority"]))


def targets_of(tests: list[Test], build: Path) -> list[str]:
    files = {target["id"]: target["filename"][0] for target in described(build, "targets")}
    return sorted({os.path.relpath(files[each], build.resolve()) for test in tests for each in test.meson["depends"]})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path)
    parser.add_argument("patterns", nargs="+")
    for flag in "--targets", "--tier", "--suites":
        parser.add_argument(flag, action="store_true")
    options = parser.parse_intermixed_args()
    try:
        tests = choose(read_tests(options.build), " ".join(options.patterns).split(), options.suites)
    except SelectionError as error:
        sys.exit(f"error: {error}. To list the tests: meson test -C {options.build} --list")
    if options.targets:
        print(*targets_of(tests, options.build))
    elif options.tier:
        print(max((test.tier for test in tests), key=TIERS.index))
    else:
        print(*(test.name for test in tests), sep="\n")


if __name__ == "__main__":
    main()
