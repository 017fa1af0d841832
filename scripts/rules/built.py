"""Rules that need the folder `build`."""
import json
import re
import subprocess

# The compiler adds calls of these, or they only read and write the caller's memory.
PURE = r"mem(cpy|set|cmp|move)|strcmp|__mem(cpy|set|move)_chk|__assert_fail|__stack_chk_fail|_GLOBAL_OFFSET_TABLE_"
BUILD_FIRST = "build first (./scripts/test --quick)"


def described(tree, what):
    """Meson's description of all targets or tests."""
    path = tree.build / "meson-info" / f"intro-{what}.json"
    return json.loads(path.read_text()) if path.exists() else []


def symbols(option, libraries):
    command = ["nm", "--format=posix", "--extern-only", option, *libraries]
    listing = subprocess.run(command, capture_output=True, text=True, check=True)
    return {line.split()[0] for line in listing.stdout.splitlines() if line and not line.endswith(":")}


def purity(tree):
    """The libraries of consensus/, and the table of operations that they use, call only each other."""
    files = [tree.build / name for target in described(tree, "targets") for name in target["filename"]]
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
    """Each release of docs/versions.md has a rolling upgrade, and that from the newest one runs by default."""
    commits = re.findall(r"^\|.*\bcommit `?([0-9a-f]{12})\b", tree.text("docs/versions.md"), re.M)
    tests = [test for test in described(tree, "tests") if any(word.endswith("/rolling.sh") for word in test["cmd"])]
    if not commits or not tests:
        yield f"there are no upgrade tests: {BUILD_FIRST}" if commits else "docs/versions.md names no commit"
        return
    for commit in commits:
        suites = [test["suite"] for test in tests if test["env"].get("UPGRADE_FROM") == commit]
        if not suites:
            yield f"tests/upgrade/meson.build has no rolling upgrade from {commit}"
        elif commit == commits[0] and all("conclave:full" in names for names in suites):
            yield f"the rolling upgrade from the last release, {commit}, must not be in the suite full"
