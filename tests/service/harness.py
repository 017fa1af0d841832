"""A cluster of one node, and gateways that the tests start, stop and kill."""
import json
import os
import re
import subprocess
import tempfile
import unittest
import urllib.request
import warnings

from support import ENDPOINTS, PATIENCE_S, Client, Error, eventually, has_own_network, start

WEB = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Gateway:
    """Gateway N has the ports 2000 + N for etcd, and 6000 + 10 * N for Redis."""

    def __init__(self, folder, number, settings="", host="127.0.0.1", ahead_s=0, ttl="600s", program="GATEWAY"):
        self.host = "127.0.0.1" if host == "0.0.0.0" else host
        self.url, self.port = f"http://{self.host}:{2000 + number}", 6000 + 10 * number
        self.address, self.log_path = [self.host, str(self.port)], f"{folder}/{number}.log"
        with open(f"{folder}/{number}.ini", "w") as file:
            file.write(f"[cluster]\nendpoints = {ENDPOINTS}\ntimeout = 60s\n[etcd]\nlisten = {host}:{2000 + number}\n")
            file.write(f"[redis]\nlisten = {host}:{self.port}\ninstances = 2\n{settings}\n")
            file.write(f"[service]\nttl = {ttl}\n" if ttl else "")
        environment = dict(os.environ)
        if ahead_s:
            environment.update(CLOCK_AHEAD_S=str(ahead_s), LD_PRELOAD=os.environ["WRONG_CLOCK"])
        if "LD_PRELOAD" in environment:
            environment["ASAN_OPTIONS"] = environment.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
        with open(self.log_path, "w") as log:
            self.process = start(os.environ[program], "--config", file.name, stderr=log, env=environment)

    def log(self):
        with open(self.log_path) as file:
            return file.read()

    def is_ready(self):
        assert self.process.poll() is None, self.log()
        return "ready for Redis" in self.log()

    def connect(self, instance=0):
        return Client(self.port + instance, self.host)

    def post(self, path, **request):
        return json.load(WEB.open(f"{self.url}/v3/{path}", json.dumps(request).encode(), PATIENCE_S))

    def members(self):
        """Their URLs, behind a barrier."""
        members = self.post("cluster/member/list", linearizable=True)["members"]
        return [url for member in members for url in member["clientURLs"]]

    def metric(self, name):
        page = WEB.open(self.url + "/metrics").read().decode()
        return int(re.search(rf"^conclave_gateway_{name} (\d+)", page, re.M)[1])

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        if self.process.returncode is None:
            self.process.terminate()
            assert self.process.wait(PATIENCE_S) == 0, self.log()


def time_of(client):
    seconds, microseconds = client("TIME")
    return int(seconds) + int(microseconds) / 1e6


@unittest.skipUnless(has_own_network(), "the usual ports may belong to others")
class ServiceTest(unittest.TestCase):
    """Each test has a new cluster."""

    durability = "memory"
    limits = "keys = 4096"
    node_program = "CONCLAVED"

    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        with open(f"{self.folder}/node.ini", "w") as file:
            file.write(f"[cluster]\nid = 1\nnodes = 1@{ENDPOINTS}\n")
            file.write(f"[node]\nid = 1\ndata_dir = {self.folder}/data\ndurability = {self.durability}\n")
            file.write("[topology]\nidle = sleep\n[raft]\nlog_size = 4MiB\n[wal]\nsegment_size = 4MiB\nsegments = 4\n")
            file.write(f"[limits]\nsessions = 256\nleases = 256\nlocks = 64\nclaims = 64\n{self.limits}\n")
        self.start_node()
        self.addCleanup(self.kill_node)

    def start_node(self, program=None):
        with open(f"{self.folder}/node.log", "a") as log:
            path = os.environ[program or self.node_program]
            self.node = start(path, "--config", f"{self.folder}/node.ini", stderr=log)

    def kill_node(self):
        self.node.kill()
        self.node.wait()

    def gateway(self, number, settings="", **options):
        gateway = Gateway(self.folder, number, settings, **options)
        self.addCleanup(gateway.stop)
        eventually(gateway.is_ready)
        return gateway

    def native(self, *words):
        environment = dict(os.environ, CONCLAVE_ENDPOINTS=ENDPOINTS)
        return subprocess.check_output([os.environ["CONCLAVE"], *words], text=True, env=environment).strip()

    def assert_error(self, reply, pattern):
        self.assertIsInstance(reply, Error)
        self.assertRegex(reply, pattern)

    def assert_closed(self, client):
        self.assertRaises((EOFError, ConnectionResetError), client.read)
