"""bench/standby measures the time until a standby has the lock, and reports nothing if its event did not happen."""
import json
import sys

from base import Servers, run
from harness import runner
from harness.programs import program


class Standby(Servers):
    def standby(self, *words):
        return run(program("bench/standby"), "-e", self.variables["CONCLAVE_ENDPOINTS"], "-n", 2, "-w", 100, *words)

    def times_ms(self, *words):
        done = self.standby(*words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def test_a_killed_holder_keeps_its_lock_for_the_rest_of_its_ttl(self):
        self.assertGreater(min(self.times_ms("-k", 3000)), 1000)

    def test_its_lock_moves_before_the_ttl_with_revoke_on_exit(self):
        self.assertLess(max(self.times_ms("-k", 50000, "-r")), 25000)

    def test_the_command_runs_before_each_release(self):
        trials = self.folder / "trials"
        self.assertEqual(len(self.times_ms("-l", "-x", f"echo $TRIAL >> '{trials}'")), 2)
        self.assertEqual(trials.read_text().split(), ["1", "2"])

    def test_a_failed_command_gives_no_figures(self):
        done = self.standby("-x", "false")
        self.assertEqual((done.returncode, done.stdout), (1, ""))


runner.main(arguments=sys.argv[1:])
