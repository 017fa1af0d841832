"""Clusters on 127.0.0.1 or in a Subnet: a Cluster has a process for each node, and Dev is `conclave dev`.

Both have `endpoints`, a `folder` for files, and the command line. The end of a `with` block ends the processes, and
removes the folder unless it is the caller's. `build` is that of the nodes, if it is not the usual one.
"""

import json
import re
import shutil
import subprocess
import tempfile
from contextlib import ExitStack
from os import environ
from pathlib import Path
from signal import SIGKILL, SIGTERM

from harness.folders import temporary_disk
from harness.network import free_ports
from harness.processes import Process
from harness.programs import CONCLAVE, CONCLAVED, program
from harness.settings import merged
from harness.waiting import TIMEOUT_S, eventually

NO_ANSWER = 6, 7  # exit statuses of the command line
ONE_NODE = "--nodes 1 --durability memory --etcd-port 0 --status-port 0".split()  # the Dev that starts soonest
SMALL_NODE = """[topology]
idle = sleep
[raft]
log_size = 4MiB
[wal]
segment_size = 4MiB
[limits]
sessions = 256
leases = 256
locks = 64
claims = 64
keys = 4096
"""
DPDK_PORT = """[port]
type = dpdk
eal = --no-huge -m 128 --no-shconf --no-pci --no-telemetry --vdev net_af_packet0,iface=eth0,framecnt=4096,qdisc_bypass=0
"""


class CommandLine:
    """A subclass has `endpoints`, and perhaps the administrator's `credentials`."""

    credentials = None

    def variables(self):
        """Those with which a client finds the cluster."""
        secure = {"CONCLAVE_CREDENTIALS": str(self.credentials)} if self.credentials else {}
        return {"CONCLAVE_ENDPOINTS": self.endpoints, **secure}

    def command(self, *words):
        return [program(CONCLAVE), *([] if "--timeout" in words else ["--timeout", f"{TIMEOUT_S}s"]), *map(str, words)]

    def run(self, *words, variables=None, **options):
        """Runs `conclave`, and returns how it has ended. The options are those of subprocess.run()."""
        env = {name: value for name, value in environ.items() if not name.startswith("CONCLAVE_")}
        env |= self.variables() if variables is None else variables
        usual = dict(env=env, capture_output=True, text=True, errors="replace", timeout=3 * TIMEOUT_S)
        return subprocess.run(self.command(*words), **usual, **options)

    def conclave(self, *words, **options):
        """Runs `conclave`, which must succeed, and returns its output."""
        done = self.run(*words, **options)
        assert done.returncode == 0, f"conclave {words} has ended with status {done.returncode}: {done.stderr}"
        return done.stdout.strip()


class Cluster(CommandLine):
    """The nodes have the numbers 1 to `size`. `nodes` has the Process of each one that runs.

    `settings` changes those of SMALL_NODE. With `secure`, the files are those that `conclave cluster new` writes into
    the folder's `cluster`, and `options` are further words for that command. With `pre_shared = on`, the nodes also get
    a secret. Without `bootstrap`, they wait for `conclave cluster init`, as by default.

    In a `subnet`, each node has a Host in `hosts`, and `port` may be "dpdk".
    """

    def __init__(
        self,
        size=1,
        settings="",
        groups=1,
        secure=False,
        options=(),
        folder=None,
        build=None,
        bootstrap=True,
        subnet=None,
        port="udp",
    ):
        self.folder = Path(folder or tempfile.mkdtemp(prefix="cluster.", dir=temporary_disk()))
        self._owns_folder = not folder
        self.build, self.nodes, self._runs = build, {}, []
        first = free_ports(size * groups)
        self.ports = {number + 1: first + number * groups for number in range(size)}
        self.hosts = {number: subnet.add_host(for_dpdk=port == "dpdk") for number in self.ports} if subnet else {}
        self.endpoints = ",".join(map(self.endpoint, self.ports))
        members = ",".join(f"{number}@{self.endpoint(number)}" for number in self.ports)
        if secure:
            self.conclave("cluster", "new", "--nodes", members, *options, cwd=self.folder)
            self.credentials = self.folder / "cluster/admin/admin.pem"
        for number in self.ports:
            if not secure:
                self.config(number).parent.mkdir(parents=True)
                self.config(number).write_text(f"[cluster]\nid = 1\nnodes = {members}\n[node]\nid = {number}")
            own = f"[node]\ndata_dir = {self.data(number)}\n" + (f"[cluster]\ngroups = {groups}" if groups > 1 else "")
            own += "\n[security]\nopen = on" if subnet and not secure else ""
            own += "\n" + {"udp": "", "dpdk": DPDK_PORT}[port]
            self.configure(number, own, SMALL_NODE, "[cluster]\nbootstrap = on" if bootstrap else "", settings)
        if secure and "pre_shared = on" in settings:
            self._add_secret()

    def _add_secret(self):
        secret = self.folder / "cluster/authority/cluster.secret"
        self.conclave("credentials", "secret", secret)
        for number in self.ports:
            shutil.copy(secret, self.config(number).parent)
            self.configure(number, "[security]\nsecret = cluster.secret")

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        try:
            self.kill()
        finally:
            if self._owns_folder:
                shutil.rmtree(self.folder)

    def endpoint(self, number):
        return f"{self.hosts[number].address if self.hosts else '127.0.0.1'}:{self.ports[number]}"

    def config(self, number):
        return self.folder / f"cluster/node-{number}/node.ini"

    def data(self, number):
        return self.folder / f"data{number}"

    def configure(self, number, *settings):
        """They apply from the node's next start."""
        self.config(number).write_text(merged(self.config(number).read_text(), *settings))

    def start(self, *numbers, env=None):
        """These nodes, or all. It does not wait: clients do that, and so does leader()."""
        # A secure node lets nobody trace it, which LeakSanitizer would have to.
        env = ({"LSAN_OPTIONS": "detect_leaks=0"} if self.credentials else {}) | (env or {})
        for number in numbers or self.ports:
            assert number not in self.nodes, f"node {number} runs already"
            start = self.hosts[number].start if self.hosts else Process
            self.nodes[number] = start(program(CONCLAVED, self.build), "--config", self.config(number), env=env)
            self._runs.append((number, self.nodes[number]))

    def _end(self, numbers, signal, finish):
        processes = [self.nodes.pop(number) for number in numbers or list(self.nodes)]
        with ExitStack() as ends:  # also if one of them has failed
            for process in processes:
                ends.callback(finish, process)
            for process in processes:
                process.terminate(signal)

    def kill(self, *numbers):
        """These nodes, or all, at the same moment."""
        self._end(numbers, SIGKILL, Process.kill)

    def stop(self, *numbers):
        self._end(numbers, SIGTERM, Process.stop)

    def switch_off(self, *numbers):
        """The hosts of these nodes vanish."""
        for number in numbers:
            self.hosts[number].switch_off()
        self.kill(*numbers)

    def switch_on(self, *numbers):
        for number in numbers:
            self.hosts[number].switch_on()
        self.start(*numbers)

    def erase(self, number):
        """The data of a node that does not run."""
        assert number not in self.nodes
        shutil.rmtree(self.data(number))

    def restore(self, backup, *options):
        """Kills all nodes, and starts them from a backup. By default, locks are open and credentials stay."""
        if "--lock-delay" not in options:
            options += "--lock-delay", "0s"
        if "--revoke-credentials" not in options and "--keep-credentials" not in options:
            options += ("--keep-credentials",)
        self.kill()
        for number in self.ports:
            self.erase(number)
            self.conclave("snapshot", "restore", backup, "--config", self.config(number), *options)
        self.start()

    def log(self, number):
        """Of all its runs."""
        return "".join(run.output() + run.log() for node, run in self._runs if node == number)

    def status(self):
        """By number, what each node that answers soon says about the first group."""
        assert self.nodes, "no node runs"
        done = self.run("status", "--timeout", "500ms", "-w", "json", "-e", ",".join(map(self.endpoint, self.nodes)))
        assert done.stdout, f"conclave status has ended with status {done.returncode}: {done.stderr}"
        return {node["node"]: node for node in reversed(json.loads(done.stdout)["nodes"]) if node["reachable"]}

    def find_leader(self):
        """Its number, or None."""
        return next((number for number, node in self.status().items() if node["role"] == "leader"), None)

    def leader(self):
        return eventually(self.find_leader, "a leader")

    def findings(self):
        """By kind, one of each that `conclave status --check` reports. Each has its `level`."""

        def check():
            done = self.run("status", "--check", "--timeout", "1s", "-w", "json")
            return done.returncode not in NO_ANSWER and done  # without an answer, the lists are empty too

        done = eventually(check, "a node's answer to the health check")
        assert done.stdout, f"conclave status has ended with status {done.returncode}: {done.stderr}"
        lists = json.loads(done.stdout)
        levels = "problem", "warning", "note"
        return {one["kind"]: one | {"level": level} for level in levels for one in lists.get(level + "s", [])}

    def counter(self, number, name):
        """As `conclave counters` shows it, in the first group."""
        rows = map(str.split, self.conclave("counters", "--all-zero", "-e", self.endpoint(number)).splitlines())
        values = [int(row[2]) for row in rows if row[1] == name]
        assert values, f"node {number} has no counter {name}"
        return values[0]


class Dev(Process, CommandLine):
    """`conclave dev` with these options. It is ready when the block of `with` begins."""

    def __init__(self, *options, usual_ports=False, build=None):
        self.folder = Path(tempfile.mkdtemp(prefix="dev."))
        ports = [] if usual_ports else ["--base-port", free_ports(16)]
        super().__init__(program(CONCLAVE, build), "dev", *ports, *options, env={"TMPDIR": self.folder})

    def __enter__(self):
        try:
            self.await_text("Ctrl-C")
        except BaseException:
            self.kill()
            shutil.rmtree(self.folder)
            raise
        exports = dict(re.findall(r"export CONCLAVE_(\w+)='?([^'\n]+)", self.output()))
        self.endpoints, self.credentials = exports["ENDPOINTS"], exports.get("CREDENTIALS")
        return self

    def __exit__(self, *_):
        try:
            self.stop()
        finally:
            shutil.rmtree(self.folder)
