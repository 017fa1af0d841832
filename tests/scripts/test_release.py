"""scripts/release, and what scripts/steps.sh remembers for it."""

import json
import os
import re
import runpy
import shutil
import signal
import subprocess
import sys
import time
from unittest.mock import patch

from checkout import ROOT, CheckoutTest

# It does what the file build-STEP says, and otherwise passes.
FAKE_TEST = """#!/bin/sh
step=$2
echo $step >> build-ran
[ ! -e build-$step ] || . ./build-$step
echo '3 passed, 0 failed, 0 skipped'
"""
# Stands in for all the programs of a toolchain, which are slow to start.
FAKE_TOOL = """#!/bin/sh
[ ! -e "$0.version" ] || exec cat "$0.version"
"""
TOOLS = "cc c++ clang-22 ld meson go rustc javac mvn cmake node dpkg-query".split()
REAL_PATH = os.environ["PATH"]
# It runs until it is stopped, and has something to say then.
SLOW_TEST = """#!/bin/sh
cd "${0%/*}"
trap 'echo stopping; sleep 0.2; echo stopped; touch build-stopped; exit 1' HUP INT QUIT TERM
[ $# = 0 ] || seq 100000  # more than a pipe holds: meson reports an interruption only once it reads
touch build-running
for _ in $(seq 200); do sleep 0.1; done
"""
STEPS = list(runpy.run_path(str(ROOT / "scripts/release"))["STEPS"])


class RecordTest(CheckoutTest):
    def setUp(self):
        super().setUp()
        self.write(".gitignore", "/build*\n__pycache__/\n")
        shutil.copytree(ROOT / "scripts", self.root / "scripts", symlinks=True, dirs_exist_ok=True)

    def script(self, path, text):
        self.write(path, text)
        (self.root / path).chmod(0o755)

    def take_ran(self):
        ran = self.root / "build-ran"
        words = ran.read_text().split() if ran.exists() else []
        ran.unlink(missing_ok=True)
        return words


class GateTest(RecordTest):
    """The checkout has the project's own table of inputs."""

    def setUp(self):
        super().setUp()
        self.script("scripts/test", FAKE_TEST)
        self.script("scripts/setup", "#!/bin/sh\n# libssl-dev\n")
        for path in "tests/inputs.ini", "tests/release-minutes.json":
            self.write(path, (ROOT / path).read_text())
        self.write("docs/versions.md", "")
        for tool in TOOLS:
            self.script(f"build-bin/{tool}", FAKE_TOOL)
        self.write("build-bin/cc.version", "cc 16.1\n")
        (self.root / "build-bin/python3").symlink_to(sys.executable)  # a version manager's wrapper is slow too
        path = f"{self.root}/build-bin:{REAL_PATH}"
        self.enterContext(patch.dict(os.environ, PATH=path, CONCLAVE_RELEASE_CACHE=f"{self.root}/build-results"))
        self.commit()

    def commit(self):
        self.git("add", "-A")
        self.git("commit", "--allow-empty", "-m", "next")
        return self.run_line("git rev-parse HEAD")[3:15]

    def report(self):
        return json.loads(self.run_line("scripts/release --status --json")[3:])

    def status(self):
        return self.report()["steps"]

    def due(self):
        return [step for step, row in self.status().items() if step in STEPS and row["state"] == "not run"]


class KeptResults(GateTest):
    def test_a_fix_runs_only_the_steps_that_it_can_affect(self):
        first = self.commit()
        self.assertRegex(self.run_line("scripts/release"), rf"(?s)^0: .*\nspin +passed +{first} +3 +0 +0 +0 ")
        self.assertEqual(self.take_ran(), STEPS)
        self.write("docs/faq.md", "# Questions\n")
        self.write("tests/spin/ring.pml", "init { skip }\n")
        second = self.commit()
        self.assertRegex(self.run_line("scripts/release --status"), r"(?s)^1: .*\nspin +not run ")
        self.assertRegex(self.run_line("scripts/release"), rf"(?s)^0: .*\nvm +passed +{first} .*spin +passed +{second}")
        self.assertEqual(self.take_ran(), ["spin"])

    def test_no_kind_of_change_leaves_a_stale_pass(self):
        self.write("tests/spin/a.pml", "one")
        self.commit()
        self.assertRegex(self.run_line("scripts/release spin"), "^0: ")
        model = "tests/spin/a.pml"
        for change in f"echo >> {model}", f"chmod +x {model}", f"mv {model} tests/spin/b", f"rm {model}", "touch ä":
            with self.subTest(change):
                self.run_line(change)
                self.commit()
                self.assertIn("spin", self.due())
                self.git("reset", "--hard", "HEAD~")
        self.assertNotIn("spin", self.due())

    def test_another_clone_has_the_results(self):
        self.assertRegex(self.run_line("scripts/release vm"), "^0: ")
        self.git("clone", ".", "build-clone")
        self.assertRegex(self.run_line("build-clone/scripts/release vm spin"), "^0: ")
        self.assertEqual((self.root / "build-clone/build-ran").read_text(), "spin\n")

    def test_the_results_are_outside_the_checkout_by_default(self):
        self.assertRegex(self.run_line("CONCLAVE_RELEASE_CACHE= HOME=$PWD/build-home scripts/release spin"), "^0: ")
        self.assertTrue((self.root / "build-home/.cache/conclave/release/spin/last-passed.json").exists())

    def test_another_toolchain_voids_a_step_and_its_single_tests(self):
        self.write("build-spin", '[ ! -e "$4/passed" ] || exit 1; touch "$4/passed"')
        self.write("build-bin/dpkg-query.version", "installed libssl-dev 3.0\ninstalled vim 9\n")
        self.run_line("scripts/release spin")
        for file, text in ("cc", "cc 16.2\n"), ("dpkg-query", "installed libssl-dev 3.1\n"):
            self.write(f"build-bin/{file}.version", text)
            self.assertRegex(self.run_line("scripts/release --status spin"), "(?s)^1: .*had another toolchain")
            self.assertRegex(self.run_line("scripts/release spin"), "^0: ")
        self.assertRegex(self.run_line("CFLAGS=-O0 scripts/release --status spin"), r"(?s)^1: .*toolchain: \$CFLAGS")
        self.assertEqual(self.take_ran(), ["spin"] * 3)

    def test_a_tool_that_a_step_installs_counts_from_then_on(self):
        self.write("build-spin", "echo go 1.27 > build-bin/go.version")
        self.assertRegex(self.run_line("scripts/release trial spin"), "^0: ")
        self.write("build-bin/go.version", "go 1.28\n")
        self.assertEqual({"trial", "spin"} & set(self.due()), {"spin"})

    def test_a_toolchain_that_changes_during_a_step(self):
        self.write("build-spin", "echo cc 17 > build-bin/cc.version")
        self.assertRegex(self.run_line("scripts/release spin"), "(?s)^2: .*toolchain has changed during the run: cc")
        self.assertIn("spin", self.due())

    def test_a_build_with_other_options_or_another_compiler(self):
        self.write("meson.build", "project('none', 'c')\n")
        self.commit()
        real = f"PATH='{REAL_PATH}'"
        self.assertRegex(self.run_line(f"{real} meson setup build -Dwerror=true"), "^0: ")
        self.assertRegex(self.run_line("scripts/release spin"), "^2: error: build was made with another compiler")
        self.run_line(f"{real} cc --version > build-bin/cc.version")
        self.assertRegex(self.run_line("scripts/release spin"), "^0: ")
        self.assertRegex(self.run_line(f"{real} meson configure build -Doptimization=1"), "^0: ")
        self.assertRegex(self.run_line("scripts/release vm"), "^2: error: build was configured with optimization")

    def test_the_other_tiers_count_for_one_tree(self):
        self.assertRegex(self.run_line("scripts/release default ci"), r"(?s)^0: .*\nci +passed ")
        self.assertEqual(self.take_ran(), ["default", "ci"])
        self.write("docs/faq.md", "Prose.\n")
        self.commit()
        self.assertEqual(self.status()["ci"]["state"], "not run")
        self.assertFalse({"default", "ci"} & set(STEPS))

    def test_the_rehearsal_runs_only_if_packaging_has_changed(self):
        self.write("docs/versions.md", f"| 0.9.0 | 15 | 14 | |\n| 0.8.0 | 14 | 13 | commit {self.commit()} |\n")
        self.write("storage/wal.c", "int a;\n")
        self.commit()
        self.assertRegex(self.run_line("scripts/release vm"), "(?s)^0: .*inputs are those of 0.8.0")
        self.write("docs/operating/deploying.md", "```sh\napt install conclave\n```\n")
        self.commit()
        self.assertRegex(self.run_line("scripts/release --status"), "vm-rehearsal adds [1-9]")
        self.assertRegex(self.run_line("scripts/release vm"), "^0: ")
        self.write("storage/wal.c", "int b;\n")
        self.commit()
        self.assertRegex(self.run_line("scripts/release vm"), "^0: ")
        self.assertEqual(self.take_ran(), ["vm", "vm-rehearsal", "vm"])

    def test_the_rehearsal_runs_if_the_history_lacks_the_last_release(self):
        self.write("docs/versions.md", "| 0.8.0 | 14 | 13 | commit 0123456789ab |\n")
        self.commit()
        self.assertIn("vm-rehearsal", self.due())

    def test_a_run_replaces_the_committed_minutes(self):
        saved = json.loads((ROOT / "tests/release-minutes.json").read_text())
        self.assertEqual(list(saved), STEPS)
        before = self.report()["minutes"]
        self.assertEqual(before["left"], sum(row["minutes"] for row in saved.values()))
        self.assertEqual(before["gate"], before["left"] - saved["vm-rehearsal"]["minutes"])
        self.assertLessEqual(before["gate"], 270)
        commit = self.commit()
        said = self.run_line("scripts/release trial")
        self.assertIn(f"The gate takes {before['gate'] - saved['trial']['minutes']} minutes", said)
        self.assertEqual(self.run_line("scripts/release --save-minutes"), "0: ")
        saved["trial"] = {"minutes": 0, "source": commit[:8]}
        self.assertEqual(json.loads((self.root / "tests/release-minutes.json").read_text()), saved)
        self.write("tests/release-minutes.json", json.dumps(saved | {"spin": {"minutes": 271, "source": "estimate"}}))
        self.commit()
        self.assertRegex(self.run_line("scripts/release --status"), r"(?s)over its limit of 270")
        self.assertNotIn("trial", self.due())


class Release(GateTest):
    def test_only_a_counted_success_passes(self):
        self.write("build-full", "echo '2 passed, 1 failed, 0 skipped'; exit 1")
        self.write("build-vm", "echo '  SKIPPED: no tun'; exit 77")
        self.write("build-spin", "exit 0")
        self.assertRegex(self.run_line("scripts/release"), "(?s)^1: .*vm \\(cannot run\\): no tun")
        states = {step: row["state"] for step, row in self.status().items() if row["state"] != "passed"}
        self.assertEqual([states.pop("default"), states.pop("ci")], ["not run", "not run"])
        self.assertEqual(states, {"full": "failed", "vm": "cannot run", "spin": "failed"})

    def test_a_step_with_a_skipped_test_runs_again(self):
        self.write("build-vm", "rm build-vm; echo '  SKIPPED: cards'; echo '2 passed, 0 failed, 1 skipped'; exit")
        self.assertRegex(self.run_line("scripts/release vm"), "(?s)^1: .*vm +incomplete .*vm has skipped .* cards")
        self.assertRegex(self.run_line("scripts/release vm"), "^0: ")
        self.assertEqual(self.take_ran(), ["vm", "vm-rehearsal", "vm"])

    def test_no_variable_filters_the_cases(self):
        self.write("build-full", '[ -z "$TEST_CASE$TEST_SKIP" ] || exit 1')
        self.assertRegex(self.run_line("TEST_CASE=a TEST_SKIP=b scripts/release full"), "^0: ")

    def test_an_interruption_hides_no_failure(self):
        lines = {"vm": "  FAILED: cards", "full": " 3/9 unit / clock  FAIL  0.1s", "spin": " 3/9 unit / clock  OK  1s"}
        interrupt = "until [ -s build-results/$step/*/run-1.log ]; do sleep 0.01; done; kill $PPID; exec sleep 60"
        for step, line in lines.items():
            self.write(f"build-{step}", f"echo '{line}'; {interrupt}")
            self.assertRegex(self.run_line(f"scripts/release {step}"), "^130: ")
        self.assertEqual([self.status()[step]["failed_runs"] for step in lines], [1, 1, 0])

    def test_a_failure_is_not_forgotten(self):
        self.write("build-full", "rm build-full; exit 1")
        self.run_line("scripts/release")
        self.assertRegex(self.run_line("scripts/release"), "(?s)^0: .*full has also failed with these inputs")
        self.assertEqual(self.take_ran(), STEPS + ["full"])

    def test_it_goes_on_after_an_interruption(self):
        ending = "kill -INT $PPID; kill $PPID; sleep 0.5; echo ended; exit 143"  # the user interrupts a second time
        self.write("build-full", f"trap '{ending}' TERM; rm build-full; while :; do sleep 0.1; done")
        with subprocess.Popen("scripts/release", cwd=self.root, stderr=subprocess.DEVNULL) as run:
            while (self.root / "build-full").exists():
                time.sleep(0.01)
            second, meanwhile = self.run_line("scripts/release"), self.status()
            run.terminate()
        self.assertEqual(meanwhile["full"]["state"], "running")
        self.assertRegex(second, "^2: error: another run")
        self.assertEqual((run.returncode, self.status()["full"]["state"]), (130, "interrupted"))
        self.assertIn("ended", next(self.root.glob("build-results/full/*/run-1.log")).read_text())
        self.assertRegex(self.run_line("scripts/release"), "^0: ")
        self.assertEqual(self.take_ran(), STEPS[:1] + STEPS)

    def test_changed_sources_do_not_count(self):
        self.write(f"build-{STEPS[1]}", "touch new")
        self.assertRegex(self.run_line("scripts/release"), r"(?s)^2: .*Commit these changes.*new")
        self.assertRegex(self.run_line("scripts/release"), "^2: error: a release is a commit")
        self.assertRegex(self.run_line("scripts/release --status full"), "^2: ")
        self.assertEqual(self.take_ran(), STEPS[:2])
        (self.root / "new").unlink()
        self.assertEqual([self.status()[step]["state"] for step in STEPS[:2]], ["passed", "not run"])

    def test_an_unknown_step(self):
        self.assertRegex(self.run_line("scripts/release ful"), "(?s)^2: .*no step ful; choose among default, ci, full")


class Steps(RecordTest):
    def setUp(self):
        super().setUp()
        self.script("try", '#!/bin/sh\ncd "${0%/*}"; echo $1 >> build-ran; [ ! -e build-$1 ]\n')
        tests = "".join(f"test('{name}', find_program('try'), args: '{name}', suite: 'all')\n" for name in ("a", "ab"))
        self.write("meson.build", "project('few')\n" + tests)
        self.assertRegex(self.run_line("meson setup build"), "^0: ")
        (self.root / "build-record").mkdir()

    def write_steps(self, lines, record=""):
        self.write("run", f"repeat=1 record={record}; . scripts/lib.sh; . scripts/steps.sh; {lines}; summarize")

    def run_steps(self, lines, record="$PWD/build-record"):
        self.write_steps(lines, record)
        return self.run_line("bash -uo pipefail run").splitlines()[-1], sorted(self.take_ran())

    def test_only_what_has_not_passed_runs_again(self):
        lines = "run_tests tests build '*'; step build ./try b; once first ./try c; once 'first part' ./try d"
        self.write("build-ab", "")
        self.write("build-d", "")
        self.assertEqual(self.run_steps(lines), ("3 passed, 2 failed, 0 skipped", ["a", "ab", "b", "c", "d"]))
        self.run_line("rm build-ab build-d; for log in build-record/*.json; do printf '{\"na' >> $log; done")
        self.assertEqual(self.run_steps(lines), ("5 passed, 0 failed, 0 skipped", ["ab", "b", "d"]))
        self.assertEqual(self.run_steps(lines), ("5 passed, 0 failed, 0 skipped", ["b"]))
        self.assertEqual(self.run_steps("forget_tests tests; " + lines)[1], ["a", "ab", "b"])

    def test_nothing_is_remembered_without_a_record(self):
        for _ in range(2):
            self.assertEqual(self.run_steps("run_tests tests build '*'; once c ./try c", "")[1], ["a", "ab", "c"])

    def test_a_name_without_a_test_fails(self):
        last, ran = self.run_steps("run_tests tests build a abc")
        self.assertEqual(ran, [])
        self.assertIn("there is no test or suite 'abc'", last)

    def test_the_summary_ends_with_what_is_skipped_and_left_out(self):
        self.script("try", "#!/bin/sh\n[ $1 = a ] || { echo 'SKIPPED: it needs root'; exit 77; }\n")
        self.write_steps("run_tests tests build '*'; left_out='  left out: more'")
        end = r"\n  SKIPPED: .*ab\n    it needs root\n  left out: more\n1 passed, 0 failed, 1 skipped\n$"
        self.assertRegex(self.run_line("bash -uo pipefail run"), end)

    def test_a_case_that_cmocka_skips_is_named(self):
        self.script("try", "#!/bin/sh\nprintf '[  SKIPPED ] %s\\n' as_root '1 test(s), listed below:' as_root\n")
        self.write_steps("run_tests tests build a")
        self.assertRegex(self.run_line("bash -uo pipefail run"), r"SKIPPED in part: .*a\n    as_root\n1 passed")

    def test_a_list_of_tests_may_be_longer_than_a_file_name(self):
        names = "a " * 200 + "ab"
        lines = f"run_tests '{names}' build '{names}'"
        self.assertEqual(self.run_steps(lines), ("2 passed, 0 failed, 0 skipped", ["a", "ab"]))
        self.assertEqual(self.run_steps(lines), ("2 passed, 0 failed, 0 skipped", []))

    def interrupt(self, lines, number):
        self.script("try", SLOW_TEST)
        running, command = self.root / "build-running", ["env", "--default-signal", "bash", "-uo", "pipefail", "run"]
        running.unlink(missing_ok=True)
        self.write_steps(lines)
        with subprocess.Popen(command, cwd=self.root, stdout=subprocess.PIPE, start_new_session=True) as run:
            while not running.exists() and run.poll() is None:
                time.sleep(0.01)
            os.killpg(run.pid, number)
            output = run.communicate()[0].decode()
        self.assertEqual(run.returncode, 128 + number)
        return output

    def test_an_interruption_stops_what_runs(self):
        for number in signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGQUIT:
            with self.subTest(number):
                self.assertIn("INTERRUPT", self.interrupt("run_tests tests build a", number))
                said = self.interrupt("slow() { sh -c './try; true'; echo more; }; step slow slow", number)
                self.assertIn("stopped", said)
                self.assertNotIn("more", said)

    def test_an_interruption_waits_for_the_background(self):
        self.interrupt("slow() { ./try > build-said; }; start slow slow; finish slow", signal.SIGTERM)
        self.assertEqual((self.root / "build-said").read_text(), "stopping\nstopped\n")

    def test_a_second_interruption_does_not_end_the_wait(self):
        self.interrupt("slow() { trap 'kill $$' TERM; ./try & wait; }; start slow slow; finish slow", signal.SIGTERM)
        self.assertTrue((self.root / "build-stopped").exists())

    def test_a_step_can_clean_up_after_its_reader_has_ended(self):
        self.interrupt("exec > >(cat); step slow ./try", signal.SIGTERM)
        self.assertTrue((self.root / "build-stopped").exists())

    def test_an_interruption_right_after_the_start(self):
        lag = "set -T; trap '[[ $BASH_COMMAND != @(trap*TERM|running*) ]] || sleep 0.3' DEBUG; "
        for lines in "step slow ./try", "step slow stop_with_term ./try", "start slow ./try; finish slow":
            with self.subTest(lines):
                (self.root / "build-stopped").unlink(missing_ok=True)
                self.interrupt(lag + lines, signal.SIGTERM)
                self.assertTrue((self.root / "build-stopped").exists())

    def test_a_record_cannot_count_repetitions(self):
        self.assertRegex(self.run_line("scripts/test --repeat 2 --record build-record"), "^1: .*exclude each other")

    def test_an_interruption_reaches_the_searches_that_have_a_time_limit(self):
        scripts = "".join((ROOT / name).read_text() for name in ("scripts/searches.sh", "tests/spin/run"))
        limits = set(re.findall(r" timeout (?:--\w+ )*\d+", scripts))
        self.assertTrue(limits)
        for limit in limits:
            self.assertIn("stopped", self.interrupt(f"step slow {limit} ./try", signal.SIGTERM))
