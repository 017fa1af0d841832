"""Three nodes with default settings on loopback, for benchmarks that run several clusters side by side."""
import configparser
import json
import os
import re
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

NODES = (1, 2, 3)
PATIENCE_S = 120
# Below the ports that the kernel gives to clients, so that no client takes the port of a node that restarts.
PORTS = iter(range(10000 + os.getpid() % 25 * 300, 19000))


class Failure(Exception):
    """The measurement cannot continue. The message says why."""


def free_endpoint() -> str:
    for port in PORTS:
        with socket.socket(type=socket.SOCK_DGRAM) as probe, suppress(OSError):
            probe.bind(("127.0.0.1", port))
            return f"127.0.0.1:{port}"
    raise Failure("no UDP port is free")


class LocalCluster:
    def __init__(self, build: Path, durability: str, needs: dict[str, int]) -> None:
        """`needs` has the lowest acceptable value of some [limits]. `raised` lists those above the default."""
        self.build = build
        self.folder = tempfile.TemporaryDirectory(prefix="cluster.", dir=build)
        self.endpoint = {node: free_endpoint() for node in NODES}
        self.endpoints = ",".join(self.endpoint.values())
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self.configure(durability, {})
        defaults = configparser.ConfigParser()
        defaults.read_string(subprocess.check_output([*self.command(1), "--check"], text=True))
        self.raised = {key: least for key, least in needs.items() if least > defaults.getint("limits", key)}
        self.configure(durability, self.raised)

    def close(self) -> None:
        for node in list(self.processes):
            self.kill(node)
        self.folder.cleanup()

    def data(self, node: int) -> Path:
        return Path(self.folder.name) / str(node)

    def configure(self, durability: str, limits: dict[str, int]) -> None:
        nodes = ", ".join(f"{node}@{endpoint}" for node, endpoint in self.endpoint.items())
        for node in NODES:
            lines = ["[cluster]", "id = 0xc0c1", f"nodes = {nodes}",
                     "[node]", f"id = {node}", f"data_dir = {self.data(node)}", f"durability = {durability}",
                     "[limits]", *(f"{key} = {value}" for key, value in limits.items())]
            self.data(node).with_suffix(".ini").write_text("\n".join(lines) + "\n")

    def command(self, node: int) -> list[str]:
        return [str(self.build / "dataplane/conclaved"), "--config", str(self.data(node).with_suffix(".ini"))]

    def start(self, node: int) -> None:
        with self.data(node).with_suffix(".log").open("ab") as log:
            self.processes[node] = subprocess.Popen(self.command(node), stdout=log, stderr=log)

    def kill(self, node: int) -> None:
        with self.processes.pop(node) as process:
            process.kill()

    @contextmanager
    def running(self) -> Iterator[None]:
        """Afterwards the nodes are frozen. They use no CPU, and their background work waits for their next turn."""
        for process in self.processes.values():
            process.send_signal(signal.SIGCONT)
        yield
        for process in self.processes.values():
            process.send_signal(signal.SIGSTOP)

    def check_alive(self) -> None:
        for node, process in self.processes.items():
            if process.poll() is not None:
                log = self.data(node).with_suffix(".log").read_text().splitlines()
                raise Failure(f"node {node} ended with status {process.returncode}: {' '.join(log[-3:])}")

    def answers(self, *verb: str) -> Iterator[list[dict[str, Any]]]:
        """Runs `conclave VERB` again and again, and yields its output whenever all nodes have answered."""
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            self.check_alive()
            output = subprocess.run([self.build / "client/conclave", *verb, "--endpoints", self.endpoints, "-w", "json"],
                                    capture_output=True, check=False).stdout
            nodes = json.loads(output or "{}").get("nodes")
            if nodes and all(node["reachable"] for node in nodes):
                yield nodes
            time.sleep(0.05)
        raise Failure(f"the cluster was not ready within {PATIENCE_S} s")

    def settled_leader(self) -> dict[str, Any]:
        """The leader's status, as soon as all nodes have applied its log. A new leader may at first be behind."""
        return next(leader for nodes in self.answers("status") for leader in nodes
                    if leader["role"] == "leader" and all(node["applied"] == leader["commit"] for node in nodes))

    def counters(self) -> dict[int, dict[str, int]]:
        return {node: answer["counters"] for node, answer in zip(NODES, next(self.answers("counters", "--all-zero")))}

    def resident_bytes(self, node: int) -> int:
        status = Path(f"/proc/{self.processes[node].pid}/status").read_text()
        return int(re.findall(r"VmRSS:\s*(\d+)", status)[0]) * 1024
