"""What program.py and peers.py share."""
import json
import os
import re
import subprocess
import unittest

from harness.cluster import Dev
from harness.processes import Process
from harness.programs import program
from harness.waiting import eventually

BENCH = program("bench/conclave-bench")
SHORT = ("-t", 0.05, "--warm", 0, "-c", 4)
BRIEF = (*SHORT, "--rounds", 1, "--even")
CLEANUP_S = 45  # shorter than any TTL, so that only a cleanup can remove names

for variable in [name for name in os.environ if re.match("CONCLAVE_(END|CRED)|ETCDCTL_|REDISCLI_|CONSUL_", name)]:
    del os.environ[variable]


def run(*words, **variables):
    return subprocess.run(
        list(map(str, words)), env=os.environ | variables, capture_output=True, text=True, timeout=120
    )


def needs(driver):
    found = re.search(f"^{driver} ", subprocess.check_output([BENCH, "--drivers"], text=True), re.M)
    return unittest.skipUnless(found, f"this build has no driver for {driver}")


class Servers(unittest.TestCase):
    """Each class has a folder, and a cluster. Its processes end with it."""

    dev_options = ("--durability", "memory", "--etcd-port", 0)

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Dev("--status-port", 0, *cls.dev_options))
        cls.folder, cls.variables = cls.cluster.folder, cls.cluster.variables()

    @classmethod
    def start(cls, *words):
        process = Process(*words, cwd=cls.folder)
        cls.addClassCleanup(process.kill)
        return process

    def count(self, what):
        return max(map(int, re.findall(rf'"{what}": *(\d+)', self.cluster.conclave("status", "-w", "json"))))

    def expect_clean(self, keys=0):
        eventually(
            lambda: (self.count("leases"), self.count("locks"), self.count("keys")) == (0, 0, keys),
            "cleanup",
            CLEANUP_S,
        )

    def bench(self, *words, status=0, **variables):
        done = run(BENCH, *words, **(self.variables | variables))
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done

    def refused(self, status, text, *words, **variables):
        done = self.bench(*words, status=status, **variables)
        self.assertIn(text, done.stderr)
        return done

    def compare(self, *words, status=0, **variables):
        result = json.loads(self.bench(*BRIEF, "-w", "json", *words, status=status, **variables).stdout)
        return {system["name"]: system for system in result["systems"]} | {"notes": " ".join(result["notes"])}

    def begin(self, *words):
        """A measurement that outlasts the test."""
        # Under nohup, it would ignore SIGHUP.
        command = list(map(str, ("env", "--default-signal=HUP", BENCH, "-t", 600, "-r", 500, *words)))
        process = subprocess.Popen(command, env=os.environ | self.variables, stdout=-1, stderr=-1, text=True)
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.kill)
        return process

    def stop(self, process, signal):
        process.send_signal(signal)
        errors = process.communicate(timeout=60)[1]
        self.assertEqual(process.returncode, -signal, errors)
        self.assertNotIn("cleanup", errors)
