"""What program.py and peers.py share. Their first argument is the build directory."""
import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

BUILD = Path(sys.argv.pop(1)).resolve()
BENCH = BUILD / "bench/conclave-bench"
SHORT = ("-t", 0.05, "--warm", 0, "-c", 4)
BRIEF = (*SHORT, "--rounds", 1, "--even")
PORTS = iter(range(20000 + os.getpid() % 40 * 300, 32700, 10))

for variable in [name for name in os.environ if re.match("CONCLAVE_(END|CRED)|ETCDCTL_|REDISCLI_|CONSUL_", name)]:
    del os.environ[variable]


def run(*words, **variables):
    return subprocess.run(
        list(map(str, words)), env=os.environ | variables, capture_output=True, text=True, timeout=120
    )


def needs(driver):
    found = re.search(f"^{driver} ", run(BENCH, "--drivers").stdout, re.M)
    return unittest.skipUnless(found, f"this build has no driver for {driver}")


def wait_until(condition, what, seconds=45):
    """The patience is shorter than any TTL, so that only a cleanup can remove names."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < deadline, f"waited in vain for {what}"
        time.sleep(0.02)
    return result


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Servers(unittest.TestCase):
    """Each class has a folder, and a cluster. Its processes end with it."""

    dev_options = ("--durability", "memory", "--etcd-port", 0)

    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.folder = Path(folder.name)
        options = ("--base-port", next(PORTS), "--status-port", 0, "--data", cls.folder / "dev", *cls.dev_options)
        cls.start("dev", BUILD / "client/conclave", "dev", *options)
        wait_until(lambda: re.search("^ready", (cls.folder / "dev.log").read_text(), re.M), "conclave dev")
        cls.variables = dict(re.findall(r"export (CONCLAVE_\w+)='?([^'\s]+)", (cls.folder / "dev.log").read_text()))

    @classmethod
    def start(cls, name, *words):
        with (cls.folder / f"{name}.log").open("w") as log:
            process = subprocess.Popen(list(map(str, words)), stdout=log, stderr=log, cwd=cls.folder)
        cls.addClassCleanup(process.wait)
        cls.addClassCleanup(process.terminate if name == "dev" else process.kill)
        return process

    def conclave(self, *words):
        done = run(BUILD / "client/conclave", *words, **self.variables)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def count(self, what):
        return max(map(int, re.findall(rf'"{what}": *(\d+)', self.conclave("status", "-w", "json"))))

    def expect_clean(self, keys=0):
        wait_until(lambda: (self.count("leases"), self.count("locks"), self.count("keys")) == (0, 0, keys), "cleanup")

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
