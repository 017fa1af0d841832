"""Runs scripts/test and scripts/check as a user does, in a small checkout."""
import shutil

from checkout import ROOT, CheckoutTest


class Scripts(CheckoutTest):
    def setUp(self):
        super().setUp()
        shutil.copytree(ROOT / "scripts", self.root / "scripts", symlinks=True, dirs_exist_ok=True)

    def test_packages_are_installed_before_python_is_needed(self):
        self.write("scripts/setup", "#!/bin/sh\necho installing; exit 1\n")
        self.write("bin/python3", "#!/bin/sh\nexit 127\n")
        self.assertIn("installing", self.run_line("chmod +x bin/python3; PATH=$PWD/bin:$PATH scripts/test"))

    def test_a_build_goes_on_after_meson_was_interrupted(self):
        self.write("one/meson.build", "project('one')\n")
        build = "bash -c '. ../scripts/lib.sh; build out'"
        self.assertRegex(self.run_line(f"cd one && {build} && rm out/build.ninja && {build}"), "^0: ")

    def test_the_status_of_check(self):
        self.write("new/a.c", "\n" * 1001)
        self.assertRegex(self.run_line("scripts/check --only printing"), "^0: ")
        self.assertRegex(self.run_line("scripts/check --only lengths,printing new"), "(?s)^1: .*new/a.c: 1001 lines")

    def test_a_path_without_files_does_not_pass(self):
        self.write("build/a.c", "")
        for path in "build", "..":
            self.assertRegex(self.run_line(f"scripts/check --only lengths {path}"), "(?s)^2: .*lists no file")

    def test_without_git(self):
        self.assertRegex(self.run_line("GIT_DIR=gone scripts/check"), "^1: the checks need a checkout")

    def test_the_status_of_the_rules_on_pages(self):
        shutil.copytree(ROOT / "tests/manual", self.root / "tests/manual")
        self.write("new.md", "word " * 21)
        for line in "scripts/check --only manual", "tests/manual/pages.py .":
            self.assertRegex(self.run_line(line), "(?s)^1: .*new.md:1: 105 columns")
