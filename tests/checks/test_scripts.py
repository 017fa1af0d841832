"""Runs scripts/test and scripts/check as a user does, in a small checkout."""
import shutil
import subprocess

from checkout import ROOT, CheckoutTest


class Scripts(CheckoutTest):
    def setUp(self):
        super().setUp()
        shutil.copytree(ROOT / "scripts", self.root / "scripts", symlinks=True, dirs_exist_ok=True)

    def run_line(self, line):
        """The exit status, and the output."""
        done = subprocess.run(line, shell=True, cwd=self.root, capture_output=True, text=True)
        return f"{done.returncode}: {done.stdout}{done.stderr}"

    def test_packages_are_installed_before_python_is_needed(self):
        self.write("scripts/setup", "#!/bin/sh\necho installing; exit 1\n")
        self.write("bin/python3", "#!/bin/sh\nexit 127\n")
        self.assertIn("installing", self.run_line("chmod +x bin/python3; PATH=$PWD/bin:$PATH scripts/test"))
