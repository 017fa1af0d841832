"""A cluster of scripts/cluster.sh, for benchmarks in Python: three nodes with default settings on loopback.

Each cluster has a shell of its own. That removes the cluster when its input ends, so also if Python is killed."""
import configparser
import json
import os
import re
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

NODES = (1, 2, 3)
TIMEOUT_S = 120
ROOT = Path(__file__).resolve().parents[2]
SERVE = 'while read -r command; do eval "$command"; echo "$answer"; answer=; done'


class Failure(Exception):
    """The measurement cannot continue. The message says why."""


class Shell:
    def __init__(self, setup: str, **variables: str) -> None:
        self.shell = subprocess.Popen(["bash", "-c", f"set -e; . scripts/lib.sh; {setup}; {SERVE}"], cwd=ROOT, text=True,
                                      env=os.environ | variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def run(self, command: str) -> str:
        """Runs a line in the shell, and returns its variable `answer`."""
        print(command, file=self.shell.stdin, flush=True)
        if not (line := self.shell.stdout.readline()):
            raise Failure(f"'{command}' has failed")
        return line.rstrip("\n")

    def close(self) -> None:
        with suppress(BrokenPipeError):
            self.shell.communicate()


class LocalCluster(Shell):
    def __init__(self, build: Path, durability: str, needs: dict[str, int]) -> None:
        """`needs` has the lowest acceptable value of some [limits]. `raised` lists those above the default."""
        self.build = build
        self.pids: dict[int, int] = {}
        super().__init__(". scripts/cluster.sh; trap 'cluster_remove 2> /dev/null' EXIT",
                         BIN=str(build.resolve()), CLUSTER_DEFAULTS="1", CLUSTER_NODES="3")
        self.endpoints = self.run(f"cluster_init udp {durability}; answer=$ENDPOINTS")
        self.endpoint = dict(zip(NODES, self.endpoints.split(",")))
        self.folder = Path(self.run("answer=$CLUSTER_DIR"))
        defaults = configparser.ConfigParser()
        check = [build / "dataplane/conclaved", "--config", self.folder / "node1.ini", "--check"]
        defaults.read_string(subprocess.check_output(check, text=True))
        self.raised = {key: least for key, least in needs.items() if least > defaults.getint("limits", key)}
        for node in NODES:
            with (self.folder / f"node{node}.ini").open("a") as file:
                file.writelines(["[limits]\n", *(f"{key} = {value}\n" for key, value in self.raised.items())])

    def data(self, node: int) -> Path:
        return self.folder / f"data{node}"

    def start(self, *nodes: int) -> None:
        for node in nodes:
            self.pids[node] = int(self.run(f"cluster_start {node}; answer=${{CLUSTER_PID[{node}]}}"))

    def kill(self, node: int) -> None:
        self.run(f"cluster_kill {node} 2> /dev/null")
        del self.pids[node]

    @contextmanager
    def running(self) -> Iterator[None]:
        """Afterwards the nodes are frozen. They use no CPU, and their background work waits until they run again."""
        self.run("cluster_signal CONT 1 2 3")
        yield
        self.run("cluster_signal STOP 1 2 3")

    def check_alive(self) -> None:
        for node, pid in self.pids.items():
            if not Path(f"/proc/{pid}").exists():
                log = (self.folder / f"node{node}.log").read_text().splitlines()
                raise Failure(f"node {node} has ended: {' '.join(log[-3:])}")

    def answers(self, *subcommand: str) -> Iterator[list[dict[str, Any]]]:
        """Runs `conclave SUBCOMMAND` again and again, and yields its output whenever all nodes have answered."""
        deadline = time.monotonic() + TIMEOUT_S
        while time.monotonic() < deadline:
            self.check_alive()
            command = [self.build / "client/conclave", *subcommand, "--endpoints", self.endpoints, "-w", "json"]
            nodes = json.loads(subprocess.run(command, capture_output=True, check=False).stdout or "{}").get("nodes")
            if nodes and all(node["reachable"] for node in nodes):
                yield nodes
            time.sleep(0.05)
        raise Failure(f"the cluster was not ready within {TIMEOUT_S} s")

    def settled_leader(self) -> dict[str, Any]:
        """The leader's status, as soon as all nodes have applied its log. A new leader may at first be behind."""
        return next(leader for nodes in self.answers("status") for leader in nodes
                    if leader["role"] == "leader" and all(node["applied"] == leader["commit"] for node in nodes))

    def counters(self) -> dict[int, dict[str, int]]:
        return {node: answer["counters"] for node, answer in zip(NODES, next(self.answers("counters", "--all-zero")))}

    def resident_bytes(self, node: int) -> int:
        status = Path(f"/proc/{self.pids[node]}/status").read_text()
        return int(re.findall(r"VmRSS:\s*(\d+)", status)[0]) * 1024
