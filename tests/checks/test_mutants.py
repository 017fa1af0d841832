"""Plants faults for `scripts/mutants --check`."""
import runpy
import subprocess
import sys
import tempfile
import unittest
from unittest.mock import Mock, patch

from checkout import ROOT
from mutation import Edit, Mutant, Product

PRODUCT = Product({"large/a.c": "int a = 1;" + "\n" * 501, "small/b.py": "b = c // 2  # not c // 3\n"})


def mutant(find, replace):
    return Mutant("name", "layer", "bug", edits=[Edit("", find, replace)])


class Mutants(unittest.TestCase):
    def test_a_large_folder_needs_one(self):
        self.assertEqual(PRODUCT.problems([mutant("a = 1", "a = 2")], True), [])
        self.assertEqual(PRODUCT.problems([], True), ["large has 501 lines, but no mutant: add one"])

    def test_a_lost_place(self):
        self.assertIn("is not in the code", PRODUCT.problems([mutant("c // 3", "c")], False)[0])

    def test_python(self):
        self.assertEqual(PRODUCT.mutated(mutant("c // 2", "c // 4")), {"small/b.py": "b = c // 4  # not c // 3\n"})


class Running(unittest.TestCase):
    @patch.dict("os.environ", PATIENCE_S="60")
    def test_a_long_test_keeps_its_patience(self):
        in_units = runpy.run_path(str(ROOT / "scripts/mutants"))["in_units"]
        test = dict(name="waits", cmd=["sh", "-c", "[ $PATIENCE_S = 60 ]"], env={}, workdir=ROOT, timeout=300)
        self.assertEqual(in_units(Mock(), [{**test, "suite": ["conclave:full"]}]), "")
        self.assertIn("waits", in_units(Mock(), [{**test, "suite": ["conclave:unit"]}]))

    def test_only_the_named_test_kills_by_its_time_limit(self):
        examine = runpy.run_path(str(ROOT / "scripts/mutants"))["examine"]
        slow = dict(name="slow", cmd=["sleep", "60"], env={}, workdir=ROOT, timeout=0.1, suite=["conclave:full"])
        build, planted = Mock(unit_tests=lambda layer: [slow]), mutant("", "")
        self.assertEqual(examine(build, planted, Mock(seeds=0)).killed, {})
        planted.unit = "slow"
        self.assertEqual(examine(build, planted, Mock(seeds=0)).killed, {"unit": "slow: ? (hangs)"})

    def test_no_process_outlives_its_test(self):
        run = runpy.run_path(str(ROOT / "scripts/mutants"))["run"]
        for end in "wait", "exit 1":
            with self.subTest(end), tempfile.NamedTemporaryFile() as lock:
                failed, _ = run(["sh", "-c", f"exec 3< {lock.name} >&- 2>&-; flock 3; sleep 30 & {end}"], 1)
                self.assertTrue(failed)
                subprocess.run(["flock", "--wait", "10", lock.name, "true"], check=True)

    def test_a_signal_ends_the_tests_of_all_threads(self):
        program = """if True:
            import runpy, sys
            script = runpy.run_path("mutants")
            script["stop_on_signals"]()
            with script["ThreadPoolExecutor"](1) as pool:
                pool.submit(lambda: [script["run"](["sh", "-c", test], 90) for test in sys.argv[1:]]).result()
        """
        for name in "INT", "TERM", "HUP":
            with self.subTest(name), tempfile.NamedTemporaryFile() as lock:
                test = f"exec 3< {lock.name}; flock 3; kill -{name} $PPID; sleep 60"
                command = ["env", "--default-signal", sys.executable, "-c", program, test, "sleep 60"]
                done = subprocess.run(command, cwd=ROOT / "scripts", capture_output=True, timeout=30, check=False)
                self.assertIn(b"KeyboardInterrupt", done.stderr)
                subprocess.run(["flock", "--wait", "10", lock.name, "true"], check=True)
