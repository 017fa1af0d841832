#!/usr/bin/env python3
"""Checks that the counters, settings, verbs, options and C names in the manual exist, and that it lists every status.
pages.py checks the form of the pages.

    tests/manual/names.py CONCLAVE CONCLAVED
"""
import functools
import re
import socket
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Iterator

ROOT = Path(__file__).resolve().parents[2]
PAGES = [ROOT / "README.md", *sorted(ROOT.glob("docs/**/*.md"))]
FILE_ENDINGS = {"c", "h", "md", "ini", "pem"}
CONCLAVE, CONCLAVED = sys.argv[1:]


@functools.cache
def conclave(*words: str) -> str:
    return subprocess.run([CONCLAVE, *words], capture_output=True, text=True).stdout


@functools.cache
def counters() -> set[str]:
    """The counters of a running node."""
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        probe.bind(("127.0.0.1", 0))
        address = "%s:%d" % probe.getsockname()
    with tempfile.TemporaryDirectory() as folder:
        config = Path(folder, "node.ini")
        config.write_text(f"[cluster]\nid=1\nnodes=1@{address}\n[node]\nid=1\ndata_dir={folder}/d\ndurability=memory\n")
        with subprocess.Popen([CONCLAVED, "--config", config], stderr=subprocess.DEVNULL) as node:
            conclave("put", "ready", "1", "-e", address, "--timeout", "40s")
            lines = conclave("counters", "--all-zero", "-e", address, "--timeout", "40s").splitlines()
            node.terminate()
    if not lines:
        sys.exit("the node did not tell its counters")
    return {line.split()[1] for line in lines}


@functools.cache
def settings() -> set[tuple[str, str]]:
    """The tests config_page and serve_program compare these tables with the parser."""
    sections = re.findall(r"^## \[(\w+)\](.*?)(?=^## )", (ROOT / "docs/reference/settings.md").read_text(), re.M | re.S)
    of_nodes = {(section, key) for section, text in sections for key in re.findall(r"^\| `(\w+)` \|", text, re.M)}
    return of_nodes | set(
        re.findall(r"^\| `\[(\w+)\] (\w+)` \|", (ROOT / "docs/operating/gateway.md").read_text(), re.M)
    )


@functools.cache
def public_names() -> set[str]:
    return {name for header in ROOT.glob("include/**/*.h") for name in re.findall(r"\w+", header.read_text())}


def wrong_counters(text: str) -> Iterator[str]:
    groups = {name.split(".")[0] for name in counters()}
    for group, name in re.findall(r'[`"](\w+)\.([a-z0-9_]+)[`"]', text):
        if group in groups and name not in FILE_ENDINGS and f"{group}.{name}" not in counters():
            yield f"there is no counter {group}.{name}"


def wrong_settings(text: str) -> Iterator[str]:
    for section, key in re.findall(r"`\[([a-z]+)\]\s(\w+)", text):
        if (section, key) not in settings():
            yield f"there is no setting [{section}] {key}"


def wrong_commands(text: str) -> Iterator[str]:
    for command in re.findall(r"(?:^|`|\$ |\$\(|; |\| )conclave ([a-z][^`|;&()#\n]*)", text, re.M):
        words = command.split(" -- ")[0].split()
        verb = words[:1]
        if verb[0] not in conclave("complete", "--", "").split():
            yield f"there is no verb {verb[0]}"
            continue
        if len(words) > 1 and words[1].isalpha() and words[1].islower() and "... --help" in conclave("help", *verb):
            verb = words[:2]
            if verb[1] not in conclave("complete", "--", verb[0], "").split():
                yield f"there is no verb {' '.join(verb)}"
        for option in words:
            if option.startswith("--") and option not in conclave("complete", "--", *verb, "--").split():
                yield f"conclave {' '.join(verb)} has no option {option}"


def wrong_functions(text: str) -> Iterator[str]:
    for name in re.findall(r"\b(conclave_\w+)\(", text):
        if name not in public_names():
            yield f"there is no function {name}()"


def problems(page: Path) -> Iterator[str]:
    text = page.read_text()
    for check in wrong_counters, wrong_settings, wrong_commands, wrong_functions:
        yield from check(text)
    if page.name == "semantics.md":
        for status in re.findall(r'\{CONCLAVE_\w+, "(\w+)"', (ROOT / "client/library/status.c").read_text()):
            if f"`{status}`" not in text.partition("## Status names")[2]:
                yield f"the status {status} is missing"


sys.exit("\n".join(f"{page.relative_to(ROOT)}: {problem}" for page in PAGES for problem in problems(page)) or 0)
