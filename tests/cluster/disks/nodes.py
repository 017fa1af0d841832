"""Runs three conclaved processes on 127.0.0.1, with small tables, and sends them commands."""
import json
import os
import random
import signal
import socket
import subprocess
import threading
import time

NODES = (1, 2, 3)
CONFIG = """[cluster]
id = 0xd15c
nodes = {nodes}
[node]
id = {id}
data_dir = {directory}
[topology]
idle = sleep
[raft]
log_entries = 1024
log_size = 64KiB
[wal]
segment_size = 1MiB
[limits]
sessions = 4096
leases = 1024
locks = 1024
claims = 2048
keys = 4096
pieces = 65536
"""

_ports_taken = set()
_ports_guard = threading.Lock()


def free_ports(count):
    """Ports that no other trial uses, below the range that the kernel gives to clients."""
    ports = []
    with _ports_guard:
        while len(ports) < count:
            port = random.SystemRandom().randrange(12000, 32000)
            if port in _ports_taken:
                continue
            with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
                try:
                    probe.bind(("127.0.0.1", port))
                except OSError:
                    continue
            _ports_taken.add(port)
            ports.append(port)
    return ports


class Nodes:
    def __init__(self, build, directory):
        self.daemon = os.path.join(build, "dataplane", "conclaved")
        self.client = os.path.join(build, "client", "conclave")
        self.directory = directory
        self.ports = dict(zip(NODES, free_ports(len(NODES))))
        self.running = {}
        listed = ", ".join(f"{node}@127.0.0.1:{port}" for node, port in self.ports.items())
        for node in NODES:
            with open(self.path(f"{node}.ini"), "w") as out:
                out.write(CONFIG.format(nodes=listed, id=node, directory=self.data(node)))

    def path(self, name):
        return os.path.join(self.directory, name)

    def data(self, node):
        return self.path(f"data{node}")

    def log(self, node, start=0):
        """The log of a node, without the first `start` characters."""
        try:
            with open(self.path(f"{node}.log"), errors="replace") as lines:
                return lines.read()[start:]
        except FileNotFoundError:
            return ""

    def start(self, *nodes):
        for node in nodes:
            with open(self.path(f"{node}.log"), "a") as log:
                self.running[node] = subprocess.Popen(
                    [self.daemon, "--config", self.path(f"{node}.ini")],
                    stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def stop(self, *nodes, how=signal.SIGKILL):
        for node in nodes:
            self.running[node].send_signal(how)
        for node in nodes:
            self.running.pop(node).wait()

    def exited(self, node):
        """The exit status if the node has stopped by itself, otherwise None."""
        return self.running[node].poll() if node in self.running else None

    def close(self):
        self.stop(*self.running)
        with _ports_guard:
            _ports_taken.difference_update(self.ports.values())

    def endpoints(self, nodes=NODES):
        return ",".join(f"127.0.0.1:{self.ports[node]}" for node in nodes)

    def run_client(self, *arguments, lines=None):
        """Runs the command line: (exit status, standard output, standard error)."""
        done = subprocess.run([self.client, *arguments], input=lines, capture_output=True, text=True,
                              env=dict(os.environ, CONCLAVE_ENDPOINTS=self.endpoints()), timeout=120, check=False)
        return done.returncode, done.stdout, done.stderr

    def hold(self, name):
        """Acquires a lock with a lease of ten minutes, and kills the client. Returns the token."""
        with subprocess.Popen([self.client, "lock", name, "--ttl", "10m"], stdout=subprocess.PIPE, text=True,
                              env=dict(os.environ, CONCLAVE_ENDPOINTS=self.endpoints())) as client:
            timer = threading.Timer(90, client.kill)
            timer.start()
            said = client.stdout.readline().split()
            timer.cancel()
            client.kill()
        if not said or not said[0].isdigit():
            raise RuntimeError(f"no lock: {said}")
        return int(said[0])

    def status(self):
        """The status of each running node, by its id. Stopped nodes are left out, because the client would wait for them."""
        _, out, _ = self.run_client("status", "--timeout", "500ms", "-w", "json", "-e", self.endpoints(self.running))
        try:
            return {node["node"]: node for node in json.loads(out)["nodes"] if node["reachable"]}
        except (ValueError, KeyError):
            return {}

    def leader(self):
        return next((i for i, node in self.status().items() if node["role"] == "leader"), None)

    def wait(self, seconds, condition):
        """Waits until condition() is true. Returns the seconds that this took, or None if it took too long."""
        start = time.monotonic()
        while time.monotonic() - start < seconds:
            if condition():
                return time.monotonic() - start
            time.sleep(0.05)
        return None
