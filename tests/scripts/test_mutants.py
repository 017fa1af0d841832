"""Tests how `scripts/mutants` places mutants, chooses them, and evaluates their tests."""
import io
import runpy
import subprocess
import sys
import tempfile
import unittest
from contextlib import redirect_stderr, redirect_stdout
from types import SimpleNamespace
from unittest.mock import Mock, patch

from checkout import ROOT
from mutation import Edit, Mutant, MutantError, Product

SCRIPT = SimpleNamespace(**runpy.run_path(str(ROOT / "scripts/mutants")))
PRODUCT = Product({"a.c": "int a = 1;", "b.py": "b = c // 2  # not c // 3\n"})


def mutant(find, replace):
    return Mutant("name", "layer", "bug", edits=[Edit("", find, replace)])


def meson_test(name, command, *suites, timeout=300):
    suites = [f"conclave:{suite}" for suite in ("unit", *suites)]
    return dict(name=name, cmd=["sh", "-c", command], env={}, workdir=ROOT, timeout=timeout, suite=suites)


def examine(tests, unit="", *arguments):
    """The result of a mutant of Raft that names the test `unit`, and the exit status."""
    options = SCRIPT.parse(["--seeds", "0", *arguments])
    result = SCRIPT.examine(Mock(tests=tests), Mutant("name", "raft", "bug", unit=unit), options)
    with redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()):
        status = SCRIPT.report([result], options)
    return result.killed.get("unit", "").partition(":")[0], result.missed, status


def chosen(*arguments):
    return [each.name for each in SCRIPT.chosen(SCRIPT.parse(list(arguments)))]


class Mutants(unittest.TestCase):
    def test_a_lost_place(self):
        self.assertEqual(PRODUCT.problems([mutant("a = 1", "a = 2")]), [])
        self.assertIn("is not in the code", PRODUCT.problems([mutant("c // 3", "c")])[0])

    def test_python(self):
        self.assertEqual(PRODUCT.mutated(mutant("c // 2", "c // 4")), {"b.py": "b = c // 4  # not c // 3\n"})


class Choosing(unittest.TestCase):
    def test_the_seed_decides_the_sample(self):
        sample = chosen("--sample", "30", "--seed", "1")
        self.assertEqual(len(set(sample)), 30)
        self.assertEqual(sample, chosen("--sample", "30", "--seed", "1"))
        self.assertNotEqual(sample, chosen("--sample", "30", "--seed", "2"))

    def test_wrong_options(self):
        for line in "--sample 3", "--seed 3", "--tier ci":
            with self.subTest(line), redirect_stderr(io.StringIO()), self.assertRaises(SystemExit):
                chosen(*line.split())
        for count in "0", "100000":
            with self.subTest(count), self.assertRaisesRegex(MutantError, "--sample takes"):
                chosen("--sample", count, "--seed", "1")


class Tiers(unittest.TestCase):
    def test_further_tests(self):
        for suite, killer in ("cluster", "raft_a"), ("ci", "raft_a"), ("release", ""), ("clients", ""):
            with self.subTest(suite):
                tests = [meson_test("other", "false"), meson_test("raft_a", "false", suite)]
                self.assertEqual(examine(tests)[0], killer)

    def test_the_named_test_may_be_any(self):
        self.assertEqual(examine([meson_test("other", "false", "release")], "other"), ("other", [], 0))

    def test_the_default_tier_has_only_its_own_tests(self):
        tests = [meson_test("raft_a", "false", "ci"), meson_test("raft_b", "false", "release")]
        for unit in "", "raft_a", "raft_b":
            with self.subTest(unit):
                self.assertEqual(examine(tests, unit, "--tier", "default"), ("", [], 1))
                killed = examine([*tests, meson_test("raft_c", "false")], unit, "--tier", "default")
                self.assertEqual(killed, ("raft_c", [], 0))
        self.assertEqual(SCRIPT.parse(["--tier", "default", "--seeds", "41"]).seeds, 40)

    def test_only_survivors_fail_the_default_tier(self):
        tests = [meson_test("raft_a", "true"), meson_test("raft_b", "false")]
        self.assertEqual(examine(tests, "raft_a"), ("raft_b", ["unit raft_a"], 1))
        self.assertEqual(examine(tests, "raft_a", "--tier", "default"), ("raft_b", ["unit raft_a"], 0))


class Running(unittest.TestCase):
    def test_the_named_test_must_exist(self):
        with self.assertRaisesRegex(MutantError, "unknown test raft_b"):
            examine([meson_test("raft_a", "false")], "raft_b", "--tier", "default")

    def test_the_named_function_must_run(self):
        for end, killer in ("true", ""), ("false", "raft_a"):
            with self.subTest(end):
                tests = [meson_test("raft_a", f"case test_votes in *$TEST_CASE) echo test_votes; esac; {end}")]
                self.assertEqual(examine(tests, "raft_a: votes")[0], killer)
                with self.assertRaisesRegex(MutantError, "no function vote"):
                    examine(tests, "raft_a: vote")

    def test_the_baseline_has_the_named_test(self):
        build = Mock(tests=[meson_test("other", "false", "release")])
        with redirect_stderr(io.StringIO()), self.assertRaisesRegex(MutantError, "without a mutant: other"):
            SCRIPT.baseline(build, [Mutant("name", "raft", "bug", unit="other")], SCRIPT.parse([]))

    def test_a_skipped_test_kills_nothing(self):
        self.assertEqual(examine([meson_test("raft_a", "exit 77")], "raft_a"), ("", ["unit raft_a"], 1))

    @patch.dict("os.environ", TIMEOUT_S="60")
    def test_a_long_test_keeps_its_timeout(self):
        for suite, killer in ("ci", ""), ("release", ""), ("cluster", "waits"):
            with self.subTest(suite):
                self.assertEqual(examine([meson_test("waits", "[ $TIMEOUT_S = 60 ]", suite)], "waits")[0], killer)

    def test_only_the_named_test_kills_by_its_time_limit(self):
        slow = meson_test("raft_slow", "sleep 30", "ci", timeout=0.1)
        self.assertEqual(examine([slow])[0], "")
        self.assertEqual(SCRIPT.in_units(Mock(), [slow]), "raft_slow: ? (hangs)")
        self.assertEqual(examine([slow], "raft_slow")[0], "raft_slow")

    def test_no_process_outlives_its_test(self):
        for end in "wait", "exit 1":
            with self.subTest(end), tempfile.NamedTemporaryFile() as lock:
                failed, _ = SCRIPT.run(["sh", "-c", f"exec 3< {lock.name} >&- 2>&-; flock 3; sleep 30 & {end}"], 1)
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
