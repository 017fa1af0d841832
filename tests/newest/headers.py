#!/usr/bin/env python3
"""Compiles the product's files that use a library with its newest headers: headers.py BUILD dpdk|openssl"""

import json
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
# For each library: its name in scripts/newest-library, what its users contain, and one of its headers.
LIBRARIES = {
    "dpdk": ("dpdk-headers", r"\b(rte|RTE)_[A-Za-z]", "rte_version.h"),
    "openssl": ("openssl", r"<openssl/|\blibraries\.h", "openssl/opensslv.h"),
}
CHECK_ONLY = "-Werror", "-O0", "-U_FORTIFY_SOURCE", "-fsyntax-only"


def commands(build, pattern, include):
    found = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        file = (build / entry["file"]).resolve()
        if file.is_relative_to(build) or file.is_relative_to(SOURCE / "tests") or file in found:
            continue
        if re.search(pattern, file.read_text()):
            words = shlex.split(entry["command"])
            first_option = next(i for i, word in enumerate(words) if word.startswith("-"))
            # Without the installed headers, so that one that is gone is missed.
            options = [word for word in words[first_option : words.index("-MD")] if not is_installed_dpdk(word)]
            compiler = [word for word in words[:first_option] if "ccache" not in word]
            found[file] = [*compiler, f"-isystem{include}", *options, *CHECK_ONLY]
    return found


def is_installed_dpdk(word):
    return word.startswith(("-I/usr", "-isystem/usr")) and word.endswith("/dpdk")


def main():
    build, (name, pattern, header) = Path(sys.argv[1]).resolve(), LIBRARIES[sys.argv[2]]
    unpacked = subprocess.run([SOURCE / "scripts/newest-library", name], stdout=subprocess.PIPE, text=True)
    if unpacked.returncode != 0:
        return unpacked.returncode
    include = Path(unpacked.stdout.strip()) / "include"
    files = commands(build, pattern, include)
    if len(files) < 10 or not (include / header).is_file():
        return f"only {len(files)} files use {name}, or {include} lacks {header}"
    with ThreadPoolExecutor(2) as pool:
        statuses = pool.map(lambda file: subprocess.run([*files[file], file], cwd=build).returncode, files)
    failed = [str(file.relative_to(SOURCE)) for file, status in zip(files, statuses) if status != 0]
    print(f"{len(files) - len(failed)} of {len(files)} files compile with {include}")
    return "these do not: " + " ".join(failed) if failed else 0


if __name__ == "__main__":
    sys.exit(main())
