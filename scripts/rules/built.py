"""Rules that need the folder `build`."""
import re
import subprocess

import changed
import selection

from .exempt import matches

# Symbols that pure code may use: the compiler adds them, or they only touch the caller's memory.
PURE = r"mem(cpy|set|cmp|move)|strcmp|__mem(cpy|set|move)_chk|__assert_fail|__stack_chk_fail|_GLOBAL_OFFSET_TABLE_"
# docs/internals/verification.md describes the suites. `threads` and `split` are for tests/sanitized.ini.
SUITES = """unit sim exhaustive fuzz capacity transcript cluster trial clients upgrade python conformance install
    instructions manual dissector scripts threads split ci release""".split()
FIRST_ROLLING_UPGRADE = 0, 8, 0
BUILD_FIRST = "build first (./scripts/test)"


def symbols(option, libraries):
    command = ["nm", "--format=posix", "--extern-only", option, *libraries]
    listing = subprocess.run(command, capture_output=True, text=True, check=True)
    return {line.split()[0] for line in listing.stdout.splitlines() if line and not line.endswith(":")}


def purity(tree):
    """The libraries of consensus/, and the table of operations that they use, call only each other."""
    targets = selection.described(tree.build, "targets")
    files = [tree.build / name for target in targets for name in target["filename"]]
    pure = [file for file in files if file.suffix == ".a" and (tree.build / "consensus").resolve() in file.parents]
    libraries = pure + [file for file in files if file.name == "libconclave_operations.a"]
    if not pure or not all(library.exists() for library in libraries):
        yield f"the libraries of consensus/ are missing: {BUILD_FIRST}"
        return
    own = symbols("--defined-only", libraries)
    for library in libraries:
        for name in sorted(symbols("--undefined-only", [library]) - own):
            if not re.fullmatch(PURE, name):
                yield f"{library.name} must not use {name}"


def upgrades(tree):
    """Each release of docs/versions.md from 0.8.0 on has a rolling upgrade, and that from the newest one runs in CI."""
    rows = re.findall(r"^\| ([\d.]+) .*\bcommit `?([0-9a-f]{12})\b", tree.text("docs/versions.md"), re.M)
    commits = [commit for release, commit in rows if tuple(map(int, release.split("."))) >= FIRST_ROLLING_UPGRADE]
    tests = selection.read_tests(tree.build, tree.root)
    tests = [test for test in tests if any(word.endswith("/rolling.sh") for word in test.meson["cmd"])]
    if not commits or not tests:
        yield f"there are no upgrade tests: {BUILD_FIRST}" if commits else "docs/versions.md names no commit"
        return
    for commit in commits:
        tiers = {test.tier for test in tests if test.meson["env"].get("UPGRADE_FROM") == commit}
        if not tiers:
            yield f"tests/upgrade/meson.build has no rolling upgrade from {commit}"
        elif commit == commits[0] and tiers == {"release"}:
            yield f"the rolling upgrade from the last release, {commit}, must have the tier ci"


def lists_of_tests(tree):
    """Suites and patterns must exist. Otherwise a renamed test or a misspelt tier would go unnoticed."""
    tests, table = selection.read_tests(tree.build, tree.root), changed.read_table(tree.root)
    if not tests:
        yield f"there are no tests: {BUILD_FIRST}"
        return
    for test in tests:
        for suite in {suite.partition(":")[2] for suite in test.meson["suite"]} - set(SUITES):
            yield f"the test {test.name} has the suite '{suite}', which scripts/rules/built.py does not list"
    for name, entries in ("sanitized", selection.sanitized_patterns(tree.root)), ("changed", table):
        for pattern in selection.unused(tests, sum(entries.values(), [])):
            yield f"tests/{name}.ini: {pattern} matches no test"
    for pattern in " ".join(table).split():
        if not any(matches(path, [pattern]) for path in tree.paths):
            yield f"tests/changed.ini: {pattern} matches no file"
