"""A new cluster for each test, in which the test can kill nodes and cut gateways off."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest
import warnings
from contextlib import suppress
from pathlib import Path

from processes import PATIENCE_S, eventually, has_own_network, start

SMALL_NODE = """[topology]
idle = sleep
[raft]
log_size = 4MiB
[wal]
segment_size = 4MiB
segments = 8
[limits]
sessions = 256
leases = 256
locks = 64
claims = 64
history = 4MiB
"""


def udp_ports_of(process):
    sockets = set()
    for link in Path(f"/proc/{process.pid}/fd").iterdir():
        with suppress(FileNotFoundError):
            sockets.add(os.readlink(link))
    rows = [line.split() for name in ("udp", "udp6") for line in Path("/proc/net", name).read_text().splitlines()[1:]]
    return [int(row[1].split(":")[1], 16) for row in rows if f"socket:[{row[9]}]" in sockets]


@unittest.skipUnless(has_own_network(), "the usual ports may belong to others")
class NodesTest(unittest.TestCase):
    size, keys = 1, 4096

    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)
        self.folder, self.nodes = self.enterContext(tempfile.TemporaryDirectory()), {}
        addresses = {number: f"127.0.0.1:{7099 + number}" for number in range(1, self.size + 1)}
        self.endpoints = ",".join(addresses.values())
        members = ",".join(f"{number}@{address}" for number, address in addresses.items())
        for number in addresses:
            with open(f"{self.folder}/node{number}.ini", "w") as file:
                file.write(f"[cluster]\nid = 1\nnodes = {members}\n[node]\nid = {number}\n")
                file.write(f"data_dir = {self.folder}/data{number}\n{SMALL_NODE}keys = {self.keys}\n")
        self.start_nodes()
        self.addCleanup(self.kill_nodes)

    def start_nodes(self):
        for number in range(1, self.size + 1):
            with open(f"{self.folder}/node{number}.log", "a") as log:
                config = f"{self.folder}/node{number}.ini"
                self.nodes[number] = start(os.environ["CONCLAVED"], "--config", config, stderr=log)

    def kill_nodes(self, *numbers):
        for number in numbers or self.nodes:
            self.nodes[number].kill()
            self.nodes[number].wait()

    def native(self, *words, check=True):
        command = [os.environ["CONCLAVE"], "--endpoints", self.endpoints, "--timeout", f"{PATIENCE_S}s", *words]
        return subprocess.run(command, capture_output=True, text=True, check=check)

    def leader(self):
        def find():
            leaders.extend(re.findall(r"\bnode=(\d+) .*\brole=leader", self.native("status", check=False).stdout))
            return leaders

        leaders = []
        eventually(find)
        return int(leaders[0])

    def cut_off(self, gateway, only_answers=False):
        """From the nodes, until the end of the test."""
        rules = ["add table inet cut", "add chain inet cut input { type filter hook input priority 0; }"]
        for port in udp_ports_of(gateway.process):
            rules += [
                f"add rule inet cut input udp {end} {port} drop" for end in ["dport", "sport"][: 2 - only_answers]
            ]
        if not shutil.which("nft") or subprocess.run(["nft", "; ".join(rules)]).returncode != 0:
            self.skipTest("it needs nft, and the permission to use it")
        self.addCleanup(subprocess.check_call, ["nft", "delete table inet cut"])

    def restore(self, backup, lock_delay):
        """Replaces a cluster of one node."""
        self.kill_nodes()
        shutil.rmtree(f"{self.folder}/data1")
        self.native("snapshot", "restore", backup, "--config", f"{self.folder}/node1.ini", "--lock-delay", lock_delay)
        self.start_nodes()
