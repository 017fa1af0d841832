"""A cluster with two gateways for each class of tests, for the tests of a protocol."""

import os
import re
import signal
import subprocess
import tempfile
import time
import unittest
import urllib.request
import warnings
from contextlib import contextmanager

PATIENCE_S = int(os.environ.get("PATIENCE_S", 60))
ENDPOINTS = "127.0.0.1:7100"


def eventually(holds):
    deadline = time.monotonic() + PATIENCE_S
    while not holds():
        assert time.monotonic() < deadline, "it has not happened"
        time.sleep(0.01)


def start(*command, **pipes):
    return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], text=True, **pipes)


@contextmanager
def paused(process):
    process.send_signal(signal.SIGSTOP)
    os.waitpid(process.pid, os.WUNTRACED)
    try:
        yield
    finally:
        process.send_signal(signal.SIGCONT)


class GatewayProcess:
    """A subclass names the section of its protocol, and how the log calls its ports."""

    section = title = scheme = ""

    def __init__(self, folder, settings, endpoints=ENDPOINTS, timeout="60s", ttl="600s"):
        with open(f"{folder}/gateway.ini", "w") as file:
            file.write(f"[cluster]\nendpoints = {endpoints}\ntimeout = {timeout}\n")
            file.write(f"[etcd]\nlisten = 127.0.0.1:0\n[{self.section}]\nlisten = 127.0.0.1:0\n")
            file.write(f"{settings}\n[service]\nttl = {ttl}\n")
        self.process = start(os.environ["GATEWAY"], "--config", file.name, stderr=subprocess.PIPE)
        log = ""
        while f"ready for {self.title}" not in log:
            line = self.process.stderr.readline()
            assert line, log
            log += line
        self.url = re.search(r"http://\S+", log)[0]
        self.ports = [int(port) for port in re.findall(rf"{self.scheme}://127.0.0.1:(\d+)", log)]

    def metric(self, name):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        page = opener.open(self.url + "/metrics").read().decode()
        return int(re.search(rf"^conclave_gateway_{name} (\d+)", page, re.M)[1])

    @contextmanager
    def counting(self, *names):
        """Gives a list that afterwards has the increase of each counter."""
        before, rises = [self.metric(name + "_total") for name in names], []
        yield rises
        rises += [self.metric(name + "_total") - old for name, old in zip(names, before)]

    def cpu_seconds(self):
        with open(f"/proc/{self.process.pid}/stat") as file:
            return int(file.read().split()[13]) / os.sysconf("SC_CLK_TCK")

    def paused(self):
        return paused(self.process)

    def kill(self):
        self.process.kill()
        self.process.communicate()

    def stop(self):
        if self.process.stderr.closed:
            return ""
        self.process.terminate()
        log = self.process.communicate(timeout=PATIENCE_S)[1]
        assert self.process.returncode == 0, log
        return log


def has_own_network():
    try:
        return os.readlink("/proc/self/ns/net") != os.readlink(f"/proc/{os.getppid()}/ns/net")
    except PermissionError:  # this is another user namespace
        return True


@unittest.skipUnless(has_own_network(), "the usual ports may belong to others")
class GatewaysTest(unittest.TestCase):
    """It has self.gateway and self.other, of the class `kind`, with these settings."""

    kind, settings = GatewayProcess, ""

    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(cls.folder.cleanup)
        options = "--nodes 1 --durability memory --etcd-port 0 --status-port 0 --data".split()
        dev = start(os.environ["CONCLAVE"], "dev", *options, f"{cls.folder.name}/data", stdout=subprocess.PIPE)
        cls.addClassCleanup(dev.communicate)
        cls.addClassCleanup(dev.terminate)
        assert any("Ctrl-C" in line for line in dev.stdout)
        cls.gateway, cls.other = (cls.kind(cls.folder.name, cls.settings) for _ in range(2))
        cls.addClassCleanup(cls.gateway.stop)
        cls.addClassCleanup(cls.other.stop)

    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)

    def another_gateway(self, settings=""):
        gateway = self.kind(self.folder.name, settings)
        self.addCleanup(gateway.stop)
        return gateway

    def native(self, *words):
        command = [os.environ["CONCLAVE"], *words, "--endpoints", ENDPOINTS]
        return subprocess.check_output(command, text=True).strip()
