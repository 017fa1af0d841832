"""tests/inputs.ini must count every file that a step of a release reaches. Otherwise a stale pass would be kept."""

import functools
import os
import re
import runpy
import subprocess
import unittest
from pathlib import Path

from checkout import ROOT

import changed
import inputs
import selection
from rules.exempt import matches

BUILD = Path(os.environ.get("TEST_BUILD", ROOT / "build"))
STEPS = list(runpy.run_path(str(ROOT / "scripts/release"))["STEPS"])
FILES = set(changed.git(ROOT, "ls-files").splitlines())
HEADERS = {path: os.path.basename(path) for path in FILES if matches(path, ["tests/*.h"])}
FOLDERS = {os.path.dirname(path) for path in FILES if path.startswith("tests/") and path.count("/") > 1}
# Where the steps begin that Meson does not run: files, and patterns of tests whose programs they use.
STARTS = {
    "full-sanitized": "address:release thread:release tests/sim/compilers tests/sanitizer_reports.sh",
    "packages": "scripts/bench scripts/package tests/cluster/qualify_packages.sh",
    "systems": """tests/systems/run tests/systems/debian13.sh tests/systems/old_cpu.sh
        suite:unit suite:transcript suite:instructions suite:dissector !tier:release""",
    "systems-cross": "tests/systems/run tests/systems/musl.sh tests/systems/arm64.sh",
    "vm": "tests/vm/three.sh tests/vm/cards.sh",
    "trial": "trial_clients gateway_pair tests/gateway/clients/install",
    "spin": "tests/spin/run",
    "simulation": "sim",
}
COMMENT = re.compile(r'""".*?"""|(?:^|\s)/\*\s.*?\*/|(?:^|\s)(?:#(?!include)|//)\s[^\n]*', re.S | re.M)
PATH = re.compile(r"[\w.-]+(?:/[\w.-]+)*")
IMPORT = re.compile(r"^(?:from ([\w.]+) )?import ([\w., ]+)", re.M)


@functools.cache
def named_in(path):
    """The files and the folders of tests that this file names, outside of comments."""
    if not path.startswith(("tests/", "bench/")) or path.endswith((".md", ".txt", ".json", "/")):
        return set()
    text = COMMENT.sub("", (ROOT / path).read_text(errors="replace"))
    words = set(PATH.findall(text))
    for package, names in IMPORT.findall(text) if path.endswith(".py") else []:
        modules = [package, *(f"{package}.{name}" for name in names.replace(",", " ").split())]
        stems = [module.strip(".").replace(".", "/") for module in modules]
        words |= {f"{top}{stem}{end}" for stem in stems for top in ("", "tests/") for end in (".py", "/__init__.py")}
    tails = {word.partition("/")[2] for word in words if word.count("/") > 1}  # as in $ROOT/docs/faq.md
    beside = {os.path.normpath(f"{os.path.dirname(path)}/{word}") for word in words | tails}
    named = words | tails | beside
    if path.endswith((".c", ".h")):  # the build adds folders to the search for headers
        named |= {file for file, name in HEADERS.items() if name in words}
    return (FILES & named) | {f"{folder}/" for folder in FOLDERS & named}


def sources_of(tests):
    """What the programs of these tests are made of, with their libraries."""
    if not (targets := selection.targets_of(tests, BUILD)):
        return set()
    lines = subprocess.check_output(["ninja", "-C", BUILD, "-t", "inputs", *targets], text=True).splitlines()
    return {os.path.relpath(BUILD / line, ROOT) for line in lines}


def reached_from(starts):
    """Each file that can be reached, with the file that names it."""
    reached, queue = dict.fromkeys(starts, "the step"), list(starts)
    for path in queue:
        for other in named_in(path) - reached.keys():
            reached[other] = path
            queue.append(other)
    return reached


def steps_of(path):
    return inputs.affected("steps", path, STEPS)


class Table(unittest.TestCase):
    def test_each_step_counts_the_files_that_it_reaches(self):
        tests = selection.read_tests(BUILD)
        files = changed.files_of_tests(tests, BUILD, ROOT)
        missing = []
        for step in sorted(set(STEPS) - {"vm-rehearsal"}):
            words = STARTS.get(step, f"step:{step}").split()
            chosen = [test for test in tests if test.is_among(words)]
            starts = FILES & {*words, *sources_of(chosen), *(path for test in chosen for path in files[test.name])}
            self.assertEqual(selection.unused(tests, set(words) - FILES), [])
            reached = reached_from(starts).items()
            missing += [f"{step}: {path}, from {source}" for path, source in reached if step not in steps_of(path)]
        self.assertFalse(missing, "tests/inputs.ini must list these files:\n" + "\n".join(sorted(missing)))

    def test_no_pattern_has_outlived_its_files_or_names(self):
        search = runpy.run_path(str(ROOT / "scripts/search"))
        searches = [each.name for each in search["other_searches"](None, None)]
        for section, names in ("steps", STEPS), ("searches", searches):
            for paths, patterns in inputs.read_table()[section].items():
                for words, known in (paths.split(), FILES), (patterns, names):
                    unused = [word for word in words if not any(matches(each, [word.lstrip("!")]) for each in known)]
                    self.assertEqual(unused, [])

    def test_what_a_change_affects(self):
        for path, wanted, unwanted in (
            ("consensus/raft/new.c", "simulation trial packages full vm", "spin vm-rehearsal"),
            ("gateway/redis/new.c", "full-gateway clients trial", "simulation"),
            ("tests/unit/raft/test_raft_append.c", "full-sanitized", "clients trial simulation full-upgrade"),
            ("tests/unit/meson.build", "clients full", "vm-rehearsal"),
            ("packaging/debian/control", "packages vm-rehearsal", "simulation"),
            ("docs/operating/deploying.md", "vm-rehearsal", "clients"),
            ("docs/faq.md", "", " ".join(STEPS)),
            ("new_folder/new.c", " ".join(STEPS), ""),
            ("tests/new_suite/new.py", " ".join(STEPS), ""),
        ):
            with self.subTest(path):
                self.assertLessEqual(set(wanted.split()), set(steps_of(path)))
                self.assertFalse(set(unwanted.split()) & set(steps_of(path)))


class Contents(unittest.TestCase):
    def differs(self, path, text):
        """Whether it matters if the text has another word in place of WORD."""
        first, second = (inputs.significant_part(path, text.replace("WORD", word).encode()) for word in "ab")
        return first != second

    def test_a_line_of_comment_does_not_count(self):
        self.assertFalse(self.differs("storage/wal.c", "int a;\n    // WORD\nint b;\n"))

    def test_what_only_looks_like_a_comment_counts(self):
        for text in (
            'char *a = "one\\\n// WORD";\n',
            "/* one\n// two */ int WORD;\n",
            'char *a = R"(\n// WORD\n)";\n',
            'char *a = "http://WORD";\n',
            "// WORD \\\nint a;\n",
        ):
            with self.subTest(text):
                self.assertTrue(self.differs("storage/wal.c", text))
        for path in "include/conclave.h", "bindings/go/link.go", "tests/cli/lock.txt":
            self.assertTrue(self.differs(path, "// WORD\n"))

    def test_of_a_page_only_the_prose_does_not_count(self):
        block = "```sh\nconclave status\n```\n"
        self.assertFalse(self.differs("README.md", f"{block}\nSome WORD.\n\n- A WORD.\n\n{block}"))
        for text in "## WORD\n", "```WORD\n```\n", f"{block}\n1. So:\n\n   ```sh\n   WORD\n   ```\n", "| WORD |\n":
            with self.subTest(text):
                self.assertTrue(self.differs("README.md", text))
