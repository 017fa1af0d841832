"""Plants faults for the rules on C++, Rust, Java and Go. The lint.sh here counts its runs, and refuses a word."""
import os
from unittest import mock

from checkout import CheckoutTest
from rules import languages, tools
from rules.tree import Skipped, Tree

SCRIPT = "tests/bindings/go/lint.sh"
LINT = "echo run >> build/runs; ! grep -r --include=*.go wrong ."


class Languages(CheckoutTest):
    def setUp(self):
        super().setUp()
        self.write("build/runs", "")
        self.write("bindings/go/client.go", "")
        self.write_script(LINT)

    def write_script(self, line):
        self.write(SCRIPT, f"#!/bin/sh\n{line}\n")
        (self.root / SCRIPT).chmod(0o755)

    def lint(self, *only):
        return "\n".join(languages.lint("go", Tree(self.root, only)))

    def runs(self):
        return len((self.root / "build/runs").read_text().split())

    def test_each_place_is_covered(self):
        for path in "a.go", "bindings/go/a.go", "tests/bindings/go/a.go", "bench/languages/a/a.go", "examples/a.go":
            self.refuses(lambda tree: languages.lint("go", tree), path, "wrong", "right")
            self.accepts(languages.others, path, "")

    def test_other_places_and_languages_are_reported(self):
        self.accepts(languages.others, "tests/porcupine/main.go", "")
        for path in "tests/gateway/clients/new.go", "client/a.hpp", "bindings/zig/a.zig":
            self.write(path, "")
            self.assertIn(path, self.problems(languages.others))

    def test_only_a_pass_is_remembered(self):
        self.assertEqual((self.lint(), self.lint(), self.runs()), ("", "", 1))
        self.write("a.go", "wrong")
        self.assertIn("a.go", self.lint())
        self.assertIn("a.go", self.lint())

    def test_what_causes_another_run(self):
        self.lint()
        for path in "client/a.c", "README.md", "bindings/rust/a.rs", "tests/bindings/rust/lint.sh":
            self.write(path, "")
        self.assertEqual((self.lint(), self.runs()), ("", 1))
        for runs, path in enumerate(("go.mod", "include/a.h", "bindings/go/a.h", "docs/guides/go.md"), 2):
            self.write(path, "")
            self.assertEqual((self.lint(), self.runs()), ("", runs))

    def test_paths_without_the_language(self):
        self.assertEqual((self.lint("scripts"), self.runs()), ("", 0))

    def test_a_missing_compiler_is_no_pass(self):
        self.write_script("echo SKIPPED: Go is missing; exit 77")
        for _ in range(2):
            self.assertRaisesRegex(Skipped, "^Go is missing$", self.lint)

    def test_no_other_go_is_fetched(self):
        self.write("build/go", f'#!/bin/sh\necho "$GOTOOLCHAIN" > "{self.root}/build/toolchain"\n')
        (self.root / "build/go").chmod(0o755)
        tools.version_of.cache_clear()
        with mock.patch.dict(os.environ, PATH=f"{self.root}/build:{os.environ['PATH']}", GOTOOLCHAIN="auto"):
            self.lint()
        self.assertEqual((self.root / "build/toolchain").read_text(), "local\n")

    def test_a_missing_script(self):
        (self.root / SCRIPT).unlink()
        self.assertIn(f"{SCRIPT} is missing", self.lint())
