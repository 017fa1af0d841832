#!/usr/bin/env python3
"""Checks that the counters, metrics, settings, subcommands, options and C names in the manual exist. So must the files
that the pages for developers name. It takes counters and metrics from the programs, and settings from the generated
reference. pages.py checks the form of the pages.

    tests/manual/names.py BUILD/client/conclave    BUILD must also have conclave-gateway
"""
import functools
import re
import subprocess
import sys
from pathlib import Path
from typing import Iterator

ROOT = Path(__file__).resolve().parents[2]
PAGES = [*sorted(ROOT.glob("*.md")), *sorted(ROOT.glob("docs/**/*.md"))]
FILE_ENDINGS = {"c", "h", "cpp", "hpp", "go", "java", "rs", "sh", "md", "ini", "pem"}
SETTINGS = (ROOT / "docs/reference/settings.md").read_text()
(CONCLAVE,) = sys.argv[1:]
BUILD = Path(CONCLAVE).resolve().parents[1]
METRICS = subprocess.check_output([ROOT / "scripts/reference", "--all-metrics", BUILD], text=True)


@functools.cache
def conclave(*words: str) -> str:
    return subprocess.run([CONCLAVE, *words], capture_output=True, text=True).stdout


@functools.cache
def counters() -> set[str]:
    return set(re.findall(r"^\| `(\w+\.\w+)` \|", METRICS, re.M))


@functools.cache
def metrics() -> set[str]:
    return set(re.findall(r"\| `(\w+)`(?= \|)", METRICS))


@functools.cache
def settings() -> set[tuple[str, str]]:
    tables = re.findall(r"<!-- settings \w+ (\w+): begin(.*?): end", SETTINGS, re.S)
    return {(section, key) for section, table in tables for key in re.findall(r"^\| `(\w+)` \|", table, re.M)}


@functools.cache
def public_names() -> set[str]:
    return {name for header in ROOT.glob("include/**/*.h") for name in re.findall(r"\w+", header.read_text())}


@functools.cache
def source_paths() -> set[str]:
    """All files and folders. Each begins with a slash."""
    command = ["git", "ls-files", "--cached", "--others", "--exclude-standard"]
    files = [Path("/", name) for name in subprocess.check_output(command, cwd=ROOT, text=True).splitlines()]
    return {str(path) for file in files for path in (file, *file.parents)}


def wrong_paths(text: str) -> Iterator[str]:
    """A page may leave out the beginning of a file's path."""
    for name in re.findall(r"`([a-z_][a-z0-9_./-]*?)/?`", text):
        is_file = re.search(r"\.(c|h|def|cpp|hpp|go|java|rs|py|sh|lua|pml|proto|txt)$", name)
        is_below_root = "/" in name and f"/{name.split('/')[0]}" in source_paths()
        if (is_file or is_below_root) and not any(path.endswith(f"/{name}") for path in source_paths()):
            yield f"there is no {name} in the sources"


def wrong_counters(text: str) -> Iterator[str]:
    groups = {name.split(".")[0] for name in counters()}
    for group, name in re.findall(r'[`"](\w+)\.([a-z0-9_]+)[`"]', text):
        if group in groups and name not in FILE_ENDINGS and f"{group}.{name}" not in counters():
            yield f"there is no counter {group}.{name}"


def wrong_metrics(text: str) -> Iterator[str]:
    for name in re.findall(r"`(conclave_\w*[a-z])`", text):
        if name not in metrics() and name not in public_names():
            yield f"there is no metric or C name {name}"


def wrong_settings(text: str) -> Iterator[str]:
    for section, key in re.findall(r"`\[([a-z]+)\]\s(\w+)", text):
        if (section, key) not in settings():
            yield f"there is no setting [{section}] {key}"


def wrong_commands(text: str) -> Iterator[str]:
    for command in re.findall(r"(?:^|`|\$ |\$\(|; |\| )conclave ([a-z][^`|;&()#\n]*)", text, re.M):
        words = command.split(" -- ")[0].split()
        subcommand = words[:1]
        if subcommand[0] not in conclave("complete", "--", "").split():
            yield f"there is no subcommand {subcommand[0]}"
            continue
        if len(words) > 1 and re.fullmatch("[a-z][a-z-]*", words[1]) and "... --help" in conclave("help", *subcommand):
            subcommand = words[:2]
            if subcommand[1] not in conclave("complete", "--", subcommand[0], "").split():
                yield f"there is no subcommand {' '.join(subcommand)}"
        for option in words:
            if option.startswith("--") and option not in conclave("complete", "--", *subcommand, "--").split():
                yield f"conclave {' '.join(subcommand)} has no option {option}"


def wrong_functions(text: str) -> Iterator[str]:
    for name in re.findall(r"\b(conclave_\w+)\(", text):
        if name not in public_names():
            yield f"there is no function {name}()"


CHECKS = wrong_counters, wrong_metrics, wrong_settings, wrong_commands, wrong_functions
PLANTED = (
    "`node.planted`",
    "`conclave_planted`",
    "`conclave_gateway_planted_total`",
    "`[node] planted`",
    "`conclave planted`",
    "`conclave lease planted`",
    "`conclave get --planted`",
    "conclave_planted()",
    "`base/planted.c`",
)


def replacements(table: re.Match[str]) -> str:
    return re.sub(r"^\|[^|]*", "", table[0], flags=re.M)


def problems(page: Path) -> Iterator[str]:
    text = page.read_text()
    if page.name == "commands.md":  # the programs have written its blocks
        text = re.sub(r"```.*?```", "", text, flags=re.S)
    if page.name == "CHANGELOG.md":  # a table of removed functions: only their replacements exist
        text = re.sub(r"^\| Removed .*?\n\n", replacements, text, flags=re.S | re.M)
    for check in CHECKS:
        yield from check(text)
    if page.parent.name == "internals" or page.name == "CONTRIBUTING.md":
        yield from wrong_paths(text)


for fault in PLANTED:
    if not any(any(check(fault)) for check in (*CHECKS, wrong_paths)):
        sys.exit(f"no check notices {fault}: has the form of the reference or of the help changed?")
sys.exit("\n".join(f"{page.relative_to(ROOT)}: {problem}" for page in PAGES for problem in problems(page)) or 0)
