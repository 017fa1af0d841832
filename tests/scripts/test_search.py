"""scripts/search: what it chooses, which commands it runs, and what it remembers."""

import re
import shutil

from checkout import ROOT, CheckoutTest

# It notes its command line. Then it does what the file build-NAME says, and otherwise passes.
FAKE_PROGRAM = """#!/bin/sh
echo "${0##*/} $*" >> build-ran
[ ! -e "build-${0##*/}" ] || . "./build-${0##*/}"
"""
PROGRAMS = """build/tests/sim/sim build/tests/exhaustive/crash build/tests/exhaustive/orders scripts/mutants
    build-fuzz/tests/fuzz/fuzz_wal build-fuzz/tests/fuzz/fuzz_resp tests/cluster/exclusion.sh
    tests/gateway/trial/trial.py tests/gateway/clients/install""".split()
NO_BUILDS = "".join(f"{name}() {{ :; }}\n" for name in "prepare build build_for build_sanitized refresh".split())
MUTANT = "[{0}] It forgets.\nfind: {0} = 1\nreplace: {0} = 0\n"


class Search(CheckoutTest):
    def setUp(self):
        super().setUp()
        shutil.copytree(ROOT / "scripts", self.root / "scripts", symlinks=True, dirs_exist_ok=True)
        self.write("scripts/builds.sh", NO_BUILDS + "configure_sanitized() { :; }\nCLANG=true\n")
        self.write("tests/inputs.ini", (ROOT / "tests/inputs.ini").read_text())
        for path in PROGRAMS:
            self.write(path, FAKE_PROGRAM)
            (self.root / path).chmod(0o755)
        self.write(".gitignore", "/build*\n__pycache__/\n")
        for parser in "wal", "resp":
            self.write(f"tests/fuzz/corpus/{parser}/first", "")
        self.write("tests/mutants/storage.txt", MUTANT.format("synced") + MUTANT.format("checked"))
        self.write("storage/wal.c", "int synced = 1;\n")
        self.write("storage/scrub.c", "int checked = 1;\n")
        self.git("add", "-A")
        self.git("commit", "-m", "first")
        self.git("branch", "-M", "main")

    def listed(self, words=""):
        said = self.run_line(f"scripts/search --list {words}")
        self.assertRegex(said, "^0: ")
        return re.findall(r"^  (\S+) .* min$", said[3:], re.M)

    def search(self, words, status="0"):
        """The commands that it has run, without their numbers of jobs."""
        self.said = self.run_line(f"scripts/search {words}")
        self.assertRegex(self.said, f"^{status}: ")
        ran = self.root / "build-ran"
        commands = ran.read_text() if ran.exists() else ""
        ran.unlink(missing_ok=True)
        return re.sub(r" --jobs \d+", "", commands).splitlines()

    def seed(self):
        return int(re.search(r"^seed: (\d+)", self.said, re.M)[1])

    def test_it_chooses_by_what_has_changed(self):
        self.assertEqual(self.search(""), [])
        self.assertIn("no change calls for a search", self.said)
        for path, wanted in (
            ("docs/faq.md", []),
            ("gateway/redis/resp.c", ["trial", "fuzz-resp"]),
            ("tests/fuzz/fuzz_wal.c", ["fuzz-wal"]),
            ("tests/fuzz/corpus/resp/second", ["fuzz-resp"]),
            ("consensus/bft/new.c", ["sim-bft"]),
            ("unknown/new.c", self.listed("sim deep trial fuzz")),
        ):
            with self.subTest(path):
                self.write(path, "")
                self.assertEqual(self.listed(), wanted)
                (self.root / path).unlink()

    def test_the_mutants_of_the_files_that_differ_from_a_commit(self):
        self.write("storage/wal.c", "int synced = 1, more;\n")
        self.git("commit", "-am", "second")
        self.assertEqual(self.search("mutants --since HEAD"), [])
        self.assertEqual(self.search("mutants --since HEAD~"), ["mutants synced"])
        self.write("tests/mutants/storage.txt", MUTANT.format("synced") + MUTANT.format("checked").replace("0", "2"))
        self.assertEqual(self.search("mutants --since HEAD"), ["mutants checked"])

    def test_no_search_is_shortened(self):
        commands = self.search("--all --seed 7")
        sims = [command for command in commands if command.startswith("sim --seeds 1000 ")]
        for option, count in ("", 20), (" --bft", 30), (" --faulty 12000", 5):
            for first in range(7, 1000 * count, 1000):
                sims.remove(f"sim --seeds 1000 --from {first}{option}")
        self.assertEqual(sims, [])
        for start in (
            "crash --long",
            "orders --long",
            "exclusion.sh build udp",
            "trial.py build --seconds 3600 --seed 7 --timed",
            "mutants checked synced",
            "fuzz_wal -max_total_time=300 -seed=7 ",
            "fuzz_resp -max_total_time=300 -seed=7 ",
        ):
            self.assertTrue(any(command.startswith(start) for command in commands), start)

    def test_names_counts_and_seconds(self):
        self.write("build-exclusion.sh", "[ $EXCLUSION_SECONDS = 9 ]")
        commands = self.search("sim-bft deep-exclusion fuzz-wal checked --count 1001 --seconds 9 --seed 5")
        self.assertEqual(commands[:2], ["sim --seeds 1000 --from 5 --bft", "sim --seeds 1 --from 1005 --bft"])
        self.assertEqual(commands[2:4], ["exclusion.sh build udp", "mutants checked"])
        self.assertRegex("\n".join(commands[4:]), "^fuzz_wal -max_total_time=9 .*$")
        self.assertRegex(self.search("mutants --count 1")[0], r"^mutants \w+$")

    def test_a_list_runs_nothing(self):
        self.assertEqual(self.search("--list trial deep-exclusion"), [])
        self.assertIn("about 65 minutes", self.said)

    def test_each_run_has_a_new_seed(self):
        self.assertNotEqual(self.search("sim-raft --count 1"), self.search("sim-raft --count 1"))

    def test_the_gate_has_fixed_seeds_below_those_of_a_search(self):
        self.assertRegex(self.run_line("scripts/test --step simulation"), "(?s)^0: .*\n20 passed")
        self.assertRegex(self.run_line("scripts/test --step trial"), "^0: ")
        gate = (self.root / "build-ran").read_text()
        self.assertIn("trial.py build --seconds 600 --seed 1 ", gate)
        firsts = [*range(100000, 115000, 1000), *range(100000, 105000, 1000)]
        self.assertEqual(re.findall(r"--seeds 1000 --from (\d+)", gate), list(map(str, firsts)))
        self.search("sim-raft --count 1")
        self.assertGreater(self.seed(), 115000)

    def test_it_goes_on_after_an_interruption(self):
        self.write("build-sim", "[ $2 = 1000 ] || { rm build-sim; kill -TERM 0; }")
        self.said = self.run_line("setsid --wait scripts/search sim-raft --count 1500")
        self.assertRegex(self.said, "^143: ")
        (self.root / "build-ran").unlink()
        seed = self.seed()
        self.assertEqual(self.search("sim-raft --count 1500"), [f"sim --seeds 500 --from {seed + 1000}"])

    def test_a_fix_is_tried_with_the_seed_that_has_failed(self):
        self.write("build-sim", "[ $2 = 1000 ]")
        both = self.search("sim-raft --count 1500", "1")
        self.assertIn(f"FAILED: sim --seeds 500 --from {self.seed() + 1000}", self.said)
        self.assertEqual(self.search("sim-raft --count 1500", "1"), both[1:])
        for text in "int synced = 1, fix;\n", "int synced = 1, other_fix;\n":
            self.write("storage/wal.c", text)
            self.assertEqual(self.search("sim-raft --count 1500", "1"), both)

    def test_a_failure_of_each_kind_counts(self):
        for program, name in ("fuzz_wal", "fuzz"), ("mutants", "mutants"), ("crash", "deep"), ("trial.py", "trial"):
            with self.subTest(name):
                self.write(f"build-{program}", "exit 1")
                self.search(name, "1")
                self.assertIn(" 1 failed", self.said)

    def test_wrong_command_lines(self):
        for words, said in (
            ("fuzz-wall", "no search or mutant 'fuzz-wall'"),
            ("--since nowhere", "'nowhere' is none"),
            ("--count 0", "whole number"),
            ("--all sim", "excludes"),
        ):
            with self.subTest(words):
                self.assertEqual(self.search(words, "2"), [])
                self.assertIn(said, self.said)
