"""Which tests a tier, --only and --changed choose, and what scripts/test builds for them."""
import os
import re
import runpy
import shutil
import unittest
from pathlib import Path

from checkout import ROOT, CheckoutTest

import changed
import selection
from rules import built

BUILD = Path(os.environ.get("TEST_BUILD", ROOT / "build"))
PROJECT = """project('few', 'c')
foreach name, tier : {'quick': [], 'other': [], 'slow': 'ci', 'slowest': 'release'}
  test(name, executable(name, name + '.c'), suite: ['unit', tier])
endforeach
"""


class Project(unittest.TestCase):
    """The tests of this source tree."""

    def chosen(self, *patterns):
        return [test.name for test in selection.choose(selection.read_tests(BUILD), list(patterns))]

    def test_the_tiers_and_steps_run_each_test_once(self):
        steps = runpy.run_path(str(ROOT / "scripts/release"))["STEPS"]
        parts = ["tier:default", "tier:ci", *(f"step:{step}" for step in steps if step in selection.STEPS)]
        self.assertCountEqual([name for part in parts for name in self.chosen(part)], set(self.chosen("*")))
        self.assertFalse(set(self.chosen("address:ci")) & set(self.chosen("address:release", "tier:release")))

    def test_each_step_of_a_release_is_known(self):
        cases = re.search(r"^test_step\(\).*?^}", (ROOT / "scripts/test").read_text(), re.S | re.M)[0]
        known = " | ".join(re.findall(r"^    (\w[^)]*)\)", cases, re.M)).replace(" ", "").replace("*", ".*")
        for step in runpy.run_path(str(ROOT / "scripts/release"))["STEPS"]:
            self.assertRegex(step, f"^({known})$")

    def test_the_tests_of_a_changed_file(self):
        for path, wanted, unwanted in (
            ("consensus/raft/recv_append.c", "raft_append", "redis_keys"),
            ("gateway/redis/new.c", "redis_scripts", "redis_py"),
            ("tests/unit/raft/test_raft_append.c", "raft_append", "machine_lock"),
            ("tests/unit/raft/solo.h", "raft_append", "machine_lock"),
            ("tests/gateway/consul/test_keys.py", "consul_keys", "redis_keys"),
            ("tests/cluster/kills.sh", "kills_dpdk", "kills_bft"),
            ("tests/cluster/health.sh", "health", "kills_udp"),
            ("tests/harness/checks.sh", "harness_shell", "raft_append"),
            ("docs/tutorial.md", "transcript_tutorial", "transcript_readme"),
            ("docs/operating/backup.md", "operating_backup", "sim"),
            ("examples/from_etcd.py", "examples_from_etcd", "sim"),
            ("tests/harness/releases.sh", "upgrade_leader_first", "sim"),
            ("new_folder/new.c", "sim", "trial_short"),
        ):
            with self.subTest(path):
                names = changed.changed_tests([path], BUILD)
                self.assertIn(wanted, names)
                self.assertIn(unwanted, set(self.chosen("*")) - set(names))


class Small(CheckoutTest):
    def setUp(self):
        super().setUp()
        shutil.copytree(ROOT / "scripts", self.root / "scripts", symlinks=True, dirs_exist_ok=True)
        self.write("scripts/setup", '#!/bin/sh\necho "${3:-$2}" >> build-groups.log\n')
        self.write("meson.build", PROJECT)
        for name in "quick", "other", "slow", "slowest":
            self.write(f"{name}.c", "int main(void) { return 0; }\n")
        self.git("add", "-A")
        self.git("commit", "-m", "first")
        self.git("branch", "-M", "main")

    def programs(self):
        return sorted(path.name for path in (self.root / "build").glob("[qos]*") if path.is_file())

    def groups(self):
        return set((self.root / "build-groups.log").read_text().split())

    def test_only_what_the_tests_need_is_built_and_installed(self):
        self.assertRegex(self.run_line("scripts/test --only quick"), "(?s)^0: .*\n1 passed, 0 failed, 0 skipped\n$")
        self.assertEqual((self.programs(), self.groups()), (["quick"], {"default"}))
        end = r"\(1 more tests\): ./scripts/test --ci\n.*: ./scripts/test --release\n2 passed, 0 failed, 0 skipped\n$"
        self.assertRegex(self.run_line("scripts/test"), end)
        self.assertEqual((self.programs(), self.groups()), (["other", "quick"], {"default"}))
        self.assertRegex(self.run_line("scripts/test --only 'quick slow'"), "\n2 passed")
        self.assertEqual((self.programs(), self.groups()), (["other", "quick", "slow"], {"default", "ci"}))
        self.assertRegex(self.run_line("scripts/test --only 'quick sloww'"), "(?s)^1: .*no test or suite 'sloww'")

    def test_a_user_who_cannot_install_the_packages_of_a_tier(self):
        self.write("scripts/setup", '#!/bin/sh\n[ "$2" = default ]\n')
        self.write("build-bin/id", "#!/bin/sh\necho 1000\n")
        said = self.run_line("chmod +x build-bin/id; PATH=$PWD/build-bin:$PATH scripts/test --only 'slow*'")
        self.assertRegex(said, "(?s)^0: .*only root can install these packages of the tier release.*\n2 passed")

    def test_the_files_that_differ_from_main(self):
        self.assertRegex(self.run_line("scripts/test --changed"), "(?s)^0: .*nothing differs from main")
        self.git("switch", "-c", "work")
        self.git("mv", "other.c", "moved.c")
        self.git("commit", "-m", "second")
        self.write("quick.c", "")
        self.write("new ä.c", "")
        self.assertEqual(changed.changed_files(self.root), ["moved.c", "new ä.c", "other.c", "quick.c"])
        self.git("update-ref", "refs/remotes/origin/main", "HEAD")  # the local main is outdated now
        self.assertEqual(changed.changed_files(self.root), ["new ä.c", "quick.c"])
        self.git("update-ref", "-d", "refs/remotes/origin/main")
        self.git("branch", "-M", "main", "trunk")
        self.assertRegex(self.run_line("scripts/test --changed"), "(?s)^1: .*has the branch main")

    def test_a_failure_of_git_is_no_empty_list(self):
        self.assertRaisesRegex(selection.SelectionError, "within another", changed.changed_files, self.root / "scripts")
        self.write(".git/index", "junk")
        self.assertRegex(self.run_line("scripts/test --changed"), "(?s)^1: .*`git diff` has failed")

    def test_exclusions(self):
        self.assertRegex(self.run_line("scripts/test --only 'unit !ci !slowest !other'"), "\n1 passed")
        self.assertRegex(self.run_line("scripts/test --only 'unit !qiuck'"), "(?s)^1: .*no test or suite 'qiuck'")

    def test_two_runs_at_once(self):
        self.assertRegex(self.run_line("flock scripts/test scripts/test"), "^1: .*another ./scripts/test")

    def test_lists_that_have_outlived_a_test_or_a_file(self):
        self.assertRegex(self.run_line("meson setup build"), "^0: ")
        rule, sanitized, table = built.lists_of_tests, "[address ci]\nWhy:\n  {}\n", "[tests]\n{}:\n  {}\n"
        self.refuses(rule, "tests/sanitized.ini", sanitized.format("* !gone"), sanitized.format("* !slow"))
        self.refuses(rule, "tests/changed.ini", table.format("*.c", "gone"), table.format("*.c", "slow*"))
        self.refuses(rule, "tests/changed.ini", table.format("*.h", "slow"), table.format("*.c", "slow"))
        self.write("meson.build", PROJECT.replace("'release'", "'relase'"))
        self.assertRegex(self.run_line("meson setup --reconfigure build"), "^0: ")
        self.assertIn("slowest has the suite 'relase'", self.problems(rule))
        self.write("tests/sanitized.ini", "[address ci]\nquick\n")
        self.assertRegex(self.run_line("scripts/test"), "(?s)^1: .*sanitized.ini.*are indented")

    def test_a_skipped_test_fails_a_strict_run(self):
        self.assertRegex(self.run_line("scripts/test --strict"), "^0: ")
        self.write("other.c", "int main(void) { return 77; }\n")
        self.assertRegex(self.run_line("scripts/test"), "(?s)^0: .*SKIPPED: .*other\n")
        self.assertRegex(self.run_line("scripts/test --strict"), "(?s)^1: .*FAILED: nothing is skipped.*1 failed")

    def test_a_test_has_one_tier(self):
        self.write("meson.build", PROJECT.replace("'unit'", "'ci'"))
        self.assertRegex(self.run_line("scripts/test"), "(?s)^1: .*slowest has the tiers ci and release")
