"""Says which steps of a release and which searches a file can affect, and what the result of a step depends on."""

import functools
import hashlib
import os
import platform
import re
import subprocess
from typing import Iterable

from rules.exempt import matches
from selection import ROOT, SelectionError, read_patterns

PROGRAMS = """cc --version, c++ --version, $CLANG --version, ld --version, meson --version, python3 --version,
    go version, rustc --version, javac --version, mvn --version, cmake --version, node --version"""
VARIABLES = "CC CXX CFLAGS CXXFLAGS CPPFLAGS LDFLAGS ASAN_OPTIONS UBSAN_OPTIONS TSAN_OPTIONS TEST_PYTHON".split()
# Only compilers read these files. The comments of the others become part of references, or of the dissector.
COMPILED = "*.c *.h !include/* !protocol/* !examples/* !bindings/*".split()
# A line that is a comment, unless it continues the previous line, continues in the next, or may end another comment.
COMMENT_LINE = re.compile(rb"^(?<!\\\n)[ \t]*//(?!.*(?:\*/|\\[ \t\r]*$)).*\n", re.M)
RAW_STRING = re.compile(rb'R"\w*\(')
# What tests read of a page: code blocks, headings, tables, and the marks around generated parts.
TESTED_PART = re.compile(rb"^[ \t]*```.*?^[ \t]*```[^\n]*$|^[ \t]*[#|<$][^\n]*$", re.M | re.S)


def is_among(name: str, patterns: list[str]) -> bool:
    unwanted = [pattern[1:] for pattern in patterns if pattern.startswith("!")]
    return matches(name, patterns) and not matches(name, unwanted)


@functools.cache
def read_table() -> dict[str, dict[str, list[str]]]:
    return read_patterns(ROOT / "tests/inputs.ini")


def affected(section: str, path: str, names: Iterable[str]) -> list[str]:
    """Those of the names that a change of this file can affect. A file without an entry affects all."""
    for paths, patterns in read_table().get(section, {}).items():
        if matches(path, paths.split()):
            return [name for name in names if is_among(name, patterns)]
    return list(names)


def git(*words: str, given: bytes = b"") -> bytes:
    done = subprocess.run(["git", *words], cwd=ROOT, input=given, capture_output=True, check=False)
    if done.returncode != 0:
        raise SelectionError(f"this needs a git checkout with a commit: {done.stderr.decode().strip()}")
    return done.stdout


def read_objects(names: list[bytes]) -> Iterable[bytes]:
    stream, start = git("cat-file", "--batch", given=b"".join(name + b"\n" for name in names)), 0
    for _ in names:
        begin = stream.index(b"\n", start) + 1
        end = begin + int(stream[start:begin].split()[2])
        yield stream[begin:end]
        start = end + 1


def significant_part(path: str, content: bytes) -> bytes:
    if path.endswith(".md"):
        return b"\n".join(TESTED_PART.findall(content))
    if is_among(path, COMPILED) and not RAW_STRING.search(content):
        return COMMENT_LINE.sub(b"", content)
    return content


def keys_of_steps(commit: str, steps: list[str]) -> dict[str, str]:
    """For each step, a hash of the names, modes and contents of the files that can affect it."""
    entries = [entry.split(b"\t", 1) for entry in git("ls-tree", "-rz", commit).split(b"\0") if entry]
    contents = read_objects([about.split()[2] for about, _ in entries])
    hashes = {step: hashlib.sha256() for step in steps}
    for (about, name), content in zip(entries, contents):
        path = os.fsdecode(name)
        digest = hashlib.sha256(significant_part(path, content)).digest()
        for step in affected("steps", path, steps):
            hashes[step].update(b"\0".join([about.split()[0], name, digest]))
    return {step: each.hexdigest()[:20] for step, each in hashes.items()}


def shell(line: str) -> str:
    """The output of a line of shell that can use scripts/lib.sh."""
    command = ["bash", "-c", f". scripts/lib.sh; {line}"]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False).stdout


def toolchain() -> dict[str, str]:
    """The versions of the installed compilers and of the packages of scripts/setup, and the variables for builds."""
    found = {"processor": platform.machine()} | {f"${name}": os.environ.get(name, "") for name in VARIABLES}
    commands = [command.strip() for command in PROGRAMS.split(",")]
    commands += [f"${name} --version" for name in ("CC", "CXX") if os.environ.get(name)]
    outputs = shell("".join(f"{command}; printf '\\0'; " for command in commands)).split("\0")
    found |= {command: output.splitlines()[0] for command, output in zip(commands, outputs) if output}
    needed = {"libc6", *re.findall(r"[\w.+-]+", (ROOT / "scripts/setup").read_text())}
    installed = shell("dpkg-query -W -f '${db:Status-Status} ${Package} ${Version}\\n'")
    packages = re.findall(r"^installed (\S+) (\S+)$", installed, re.M)
    return found | {f"package {name}": version for name, version in packages if name in needed}


def differences(earlier: dict[str, str], now: dict[str, str]) -> list[str]:
    """Compares two toolchains. A tool that only one of them has is no difference: each step installs what it needs."""
    return [name for name in sorted(earlier.keys() & now.keys()) if earlier[name] != now[name]]
