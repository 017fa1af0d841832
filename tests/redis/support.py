"""A cluster with gateways for each class of tests, and a client that shows replies as they are."""
import os
import re
import signal
import socket
import subprocess
import tempfile
import time
import unittest
import urllib.request
import warnings
from contextlib import contextmanager

PATIENCE_S = int(os.environ.get("PATIENCE_S", 60))
ENDPOINTS = "127.0.0.1:7100"


class Error(str):
    pass


def encode(*words):
    words = [word if isinstance(word, bytes) else str(word).encode("latin-1") for word in words]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


class Client:
    def __init__(self, port, host="127.0.0.1"):
        self.socket = socket.create_connection((host, port), PATIENCE_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.socket.makefile("rb")

    def __call__(self, *words):
        self.send(words)
        return self.read()

    def send(self, *commands):
        self.socket.sendall(b"".join(encode(*words) for words in commands))

    def pipeline(self, *commands):
        self.send(*commands)
        return [self.read() for _ in commands]

    def read(self):
        line = self.file.readline()
        if not line:
            raise EOFError
        kind, text = chr(line[0]), line[1:-2].decode("latin-1")
        if kind == "_" or (kind in "$*" and text == "-1"):
            return None
        if kind in "$=":
            return self.file.read(int(text) + 2)[:-2].decode("latin-1")
        if kind in "*~>%":
            return [self.read() for _ in range(int(text) * (2 if kind == "%" else 1))]
        return {":": int, "-": Error}.get(kind, str)(text)

    def close(self):
        self.file.close()
        self.socket.close()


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


class Gateway:
    def __init__(self, folder, settings):
        with open(f"{folder}/gateway.ini", "w") as file:
            file.write(f"[cluster]\nendpoints = {ENDPOINTS}\ntimeout = 60s\n[etcd]\nlisten = 127.0.0.1:0\n")
            file.write(f"[redis]\nlisten = 127.0.0.1:0\n{settings}\n[service]\nttl = 600s\n")
        self.process, log = start(os.environ["GATEWAY"], "--config", file.name, stderr=subprocess.PIPE), ""
        while "ready for Redis" not in log:
            line = self.process.stderr.readline()
            assert line, log
            log += line
        self.url = re.search(r"http://\S+", log)[0]
        self.ports = [int(port) for port in re.findall(r"redis://127.0.0.1:(\d+)", log)]

    def connect(self, instance=0):
        return Client(self.ports[instance])

    def metric(self, name):
        page = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(self.url + "/metrics").read().decode()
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

    def stop(self):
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
class RedisTest(unittest.TestCase):
    """self.client is connected to self.gateway. self.other is a second gateway."""

    settings = "instances = 3\nflush = on"

    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(cls.folder.cleanup)
        options = f"--nodes 1 --durability memory --etcd-port 0 --status-port 0 --data {cls.folder.name}/data"
        dev = start(os.environ["CONCLAVE"], "dev", *options.split(), stdout=subprocess.PIPE)
        cls.addClassCleanup(dev.communicate)
        cls.addClassCleanup(dev.terminate)
        assert any("Ctrl-C" in line for line in dev.stdout)
        cls.gateway, cls.other = (Gateway(cls.folder.name, cls.settings) for _ in range(2))
        cls.addClassCleanup(cls.gateway.stop)
        cls.addClassCleanup(cls.other.stop)

    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)
        self.client = self.gateway.connect()
        self.assertEqual(self.client("FLUSHALL"), "OK")

    def another_gateway(self, settings=""):
        gateway = Gateway(self.folder.name, settings)
        self.addCleanup(gateway.stop)
        return gateway

    def native(self, *words):
        return subprocess.check_output([os.environ["CONCLAVE"], *words, "--endpoints", ENDPOINTS], text=True).strip()

    def assert_error(self, reply, pattern):
        self.assertIsInstance(reply, Error)
        self.assertRegex(reply, pattern)

    def assert_closed(self, client):
        self.assertRaises((EOFError, ConnectionResetError), client.read)
