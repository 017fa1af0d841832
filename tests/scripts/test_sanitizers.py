"""A program with a real fault of memory must fail tests/sanitizer_reports.sh, even if nobody asks for its status."""
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from checkout import ROOT

import inputs

CLANG = inputs.shell("echo $CLANG").strip()
PROGRAM = """#include <stdlib.h>
int main(int count, char **words) {
    char *byte = calloc(1, 1);
    free(byte);
    return count == 2 ? *byte : count == 3 ? 1 << 20 * count : 0;
}"""


@unittest.skipUnless(shutil.which(CLANG), f"{CLANG} is not installed")
class Reports(unittest.TestCase):
    def test_each_kind(self):
        with tempfile.TemporaryDirectory() as folder:
            command = [CLANG, "-fsanitize=address,undefined", "-no-pie", "-xc", "-", "-o", f"{folder}/program"]
            subprocess.run(command, input=PROGRAM, text=True, check=True)
            for count, said in enumerate(["", "heap-use-after-free", "shift exponent"]):
                (reports := Path(folder, str(count))).mkdir()
                options = dict.fromkeys(["ASAN_OPTIONS", "UBSAN_OPTIONS"], f"log_path={reports}/report:symbolize=0")
                subprocess.run([f"{folder}/program", *"a" * count], env=options)
                done = subprocess.run([ROOT / "tests/sanitizer_reports.sh", reports], capture_output=True, text=True)
                self.assertEqual(done.returncode, 1 if said else 0)
                self.assertIn(said, done.stdout)

    def test_reports_that_cannot_be_read(self):
        done = subprocess.run([ROOT / "tests/sanitizer_reports.sh", ROOT / "no such folder"], capture_output=True)
        self.assertEqual(done.returncode, 2)
