"""A node uses the cluster's limits and members, whatever its file says. So a former file can be put back."""
import itertools
import json
import os
import re
import shutil
import unittest

from harness.cluster import Cluster
from harness.network import free_ports
from harness.processes import Process
from harness.programs import CONCLAVED, program
from harness.waiting import eventually

FEW = "[limits]\nkeys = 8\nsessions = 16\nleases = 8\n"
MORE = "[limits]\nkeys = 12\nsessions = 300\nleases = 9\n"
ADOPTS = r"adopts the cluster's \[limits\].*: sessions = 300, leases = 9, keys = 12$"
NAMES = (f"key{number}" for number in itertools.count())


def await_health(cluster):
    """The tests fill the tables on purpose."""

    def is_healthy():
        return all(kind == "table_full" or one["level"] != "problem" for kind, one in cluster.findings().items())

    eventually(is_healthy, lambda: f"health: {cluster.findings()}")


def restart(cluster, number, settings, erase=False):
    cluster.stop(number)
    if erase:
        cluster.erase(number)
    cluster.configure(number, settings)
    cluster.start(number)
    await_health(cluster)


def roll_out(cluster, settings):
    for number in list(cluster.nodes):
        restart(cluster, number, settings)


def fill(cluster):
    """Returns the keys that had room."""
    names = []
    while (done := cluster.run("put", name := next(NAMES), name)).returncode == 0:
        names.append(name)
    assert "its limit of keys" in done.stderr, done.stderr
    return names


def raise_limits(cluster):
    roll_out(cluster, MORE)
    eventually(lambda: any("limits have grown" in cluster.log(number) for number in cluster.nodes), "larger limits")


class Limits(unittest.TestCase):
    def go_there_and_back(self, cluster):
        await_health(cluster)
        held = cluster.conclave("lock", "printer", "--detach", "--ttl", "1h", "-w", "json")
        names = fill(cluster)
        raise_limits(cluster)
        names += fill(cluster)
        self.assertEqual(len(names), 12)
        for number in cluster.ports:
            restart(cluster, number, FEW, erase=number == 2)
            cluster.nodes[number].await_text(ADOPTS)
            self.assertEqual(cluster.counter(number, "node.limits_adopted"), 1)
        eventually(lambda: "settings_differ" not in cluster.findings(), "equal settings")
        self.assertEqual([cluster.conclave("get", name) for name in names], names)
        self.assertIn(str(json.loads(held)["token"]), cluster.conclave("holders", "printer"))
        # The files now have one larger limit, and two smaller ones.
        roll_out(cluster, "[limits]\nkeys = 13")
        eventually(lambda: cluster.run("put", "last", 1).returncode == 0, "room for another key")
        self.assertEqual(fill(cluster), [])

    def test_on_disk(self):
        with Cluster(3, FEW, secure=True) as cluster:
            self.go_there_and_back(cluster)

    def test_in_memory(self):
        with Cluster(3, f"{FEW}[node]\ndurability = memory") as cluster:
            self.go_there_and_back(cluster)

    def test_byzantine(self):
        with Cluster(4, FEW, secure=True, options=["--protocol", "bft"]) as cluster:
            self.go_there_and_back(cluster)

    def test_snapshots_of_each_group(self):
        with Cluster(3, f"{MORE}[raft]\nlog_size = 64KiB", groups=2) as cluster:
            while "snapshot at" not in cluster.log(3):
                for name in "abcdef" * 10:
                    cluster.conclave("put", name, "x" * 1000)
                restart(cluster, 3, "")
            restart(cluster, 3, FEW)
            self.assertRegex(cluster.nodes[3].log(), r"(?s)adopts the cluster's.*snapshot at")
            restart(cluster, 3, FEW, erase=True)
            for group in 0, 1:
                cluster.nodes[3].await_text(f"group {group}: {ADOPTS}")
            self.assertIn("node.snapshots_received", cluster.conclave("counters", "-e", cluster.endpoint(3)))
            cluster.conclave("member", "lead", 3)
            self.assertEqual({cluster.conclave("get", name) for name in "abcdef"}, {"x" * 1000})

    def test_a_backup_brings_its_limits(self):
        with Cluster(1, MORE) as cluster:
            names = fill(cluster)
            cluster.conclave("snapshot", "save", cluster.folder / "backup")
            cluster.configure(1, FEW)
            cluster.restore(cluster.folder / "backup")
            self.assertEqual(cluster.conclave("get", names[-1]), names[-1])
            cluster.nodes[1].await_text(ADOPTS)

    def start_with(self, cluster, preparation):
        """Node 1, after some commands of the shell. Returns its log, when it has failed."""
        command = "sh", "-c", f'{preparation} && exec "$@"', "sh", program(CONCLAVED), "--config", cluster.config(1)
        node = Process("unshare", "--mount", *command)
        self.assertEqual(node.wait(), 3, node.log())
        return node.log()

    @unittest.skipUnless(os.getuid() == 0, "it needs root to mount the files of a cgroup")
    def test_too_little_memory_is_refused_with_the_figure(self):
        with Cluster(1, "[limits]\npieces = 16777216") as cluster:
            cluster.conclave("put", "before", 1)
            cluster.stop()
            cluster.configure(1, "[limits]\npieces = 1024")
            limit = f"mount -t tmpfs none /sys/fs/cgroup && echo {512 << 20} > /sys/fs/cgroup/memory.max"
            figures = r"need 1\d{3} MiB, but this node can use only 512 MiB\. .*\[limits\] pieces = 16777216\n"
            self.assertRegex(self.start_with(cluster, limit), figures)
            cluster.start()
            self.assertEqual(cluster.conclave("get", "before"), "1")


class Log(unittest.TestCase):
    def test_it_keeps_the_sizes_that_it_needs(self):
        with Cluster(1, "[wal]\nsegment_size = 8MiB") as cluster:
            value = "x" * 100_000
            for name in "abc":
                cluster.conclave("put", name, value)
            cluster.conclave("shell", "--fail-at-end", input="put small 1\n" * 1100)
            cluster.kill()
            cluster.configure(1, "[wal]\nsegment_size = 1MiB\n[raft]\nlog_size = 64KiB\nlog_entries = 1024")
            cluster.start()
            for size in "segment_size = 8192KiB", "log_size = 512KiB", "log_entries = 2048":
                cluster.nodes[1].await_text(f"adopted .* {size}")
            self.assertEqual(cluster.conclave("get", "c"), value)
            for name in "abc" * 5:
                cluster.conclave("put", name, value)


class Members(unittest.TestCase):
    def extend(self, cluster, number, **options):
        """Starts a further node with files from the directory `old`. Returns the ids in its list, and the warnings."""
        cluster.ports[number] = free_ports(1)
        node = f"{number}@{cluster.endpoint(number)}"
        done = cluster.run("cluster", "extend", node, "--dir", cluster.folder / "old", **options)
        self.assertEqual(done.returncode, 0, done.stderr)
        shutil.move(cluster.folder / f"old/node-{number}", cluster.config(number).parent)
        nodes = re.search("^nodes = (.*)", cluster.config(number).read_text(), re.M)[1]
        self.assertIn("bootstrap = off", cluster.config(number).read_text())
        own = f"[node]\ndata_dir = {cluster.data(number)}\n"
        cluster.configure(number, cluster.config(1).read_text(), FEW, f"{own}id = {number}\n[cluster]\nnodes = {nodes}")
        cluster.configure(number, f"[status]\nlisten = {cluster.endpoint(number)}")
        return [int(one.partition("@")[0]) for one in nodes.split(",")], done.stderr

    def test_commands_and_nodes_ignore_outdated_files(self):
        with Cluster(3, FEW, secure=True) as cluster:
            shutil.copytree(cluster.folder / "cluster", cluster.folder / "old")
            await_health(cluster)
            raise_limits(cluster)
            nodes, warnings = self.extend(cluster, 4)
            self.assertEqual(nodes, [1, 2, 3, 4])
            self.assertIn("keys = 12'", warnings)  # less than the default
            cluster.start(4)
            cluster.conclave("member", "replace", 2, "--with", f"4@{cluster.endpoint(4)}", "--wait", "1m")
            cluster.nodes[4].await_text(ADOPTS)
            cluster.stop(2)
            cluster.endpoints = ",".join(map(cluster.endpoint, cluster.nodes))

            shutil.rmtree(cluster.folder / "old/node-2")
            done = cluster.run("cluster", "extend", f"2@{cluster.endpoint(2)}", "--dir", cluster.folder / "old")
            self.assertIn("will not add node 2", done.stderr)
            shutil.rmtree(cluster.folder / "old/node-2")
            self.assertEqual(self.extend(cluster, 5, variables={})[0], [1, 3, 4, 5])
            cluster.start(5)
            cluster.conclave("member", "add", f"5@{cluster.endpoint(5)}", "--learner", "--wait", "1m")
            cluster.nodes[5].await_text(ADOPTS)
            cluster.conclave("cluster", "gateway", "1@127.0.0.1", "--dir", cluster.folder / "old")
            gateway = (cluster.folder / "old/gateway-1/gateway.ini").read_text()
            self.assertIn(",".join(map(cluster.endpoint, (1, 3, 4, 5))), gateway)

            # The file of node 3 lists a removed node, and lacks the leader.
            cluster.conclave("member", "lead", 4)
            for erase in False, True:
                restart(cluster, 3, FEW, erase)
                cluster.nodes[3].await_text(r"\[cluster\] nodes")

            cluster.stop()
            nodes, warnings = self.extend(cluster, 6)
            self.assertEqual(nodes, [1, 2, 3, 6])
            self.assertIn("has not told its members (timeout)", warnings)

    def test_a_new_node_keeps_names_and_needs_no_larger_limits(self):
        cluster = Cluster(1, "[limits]\nkeys = 2000000", secure=True)
        name = f"1@localhost:{cluster.ports[1]}"
        cluster.configure(1, f"[cluster]\nnodes = {name}")
        with cluster:
            shutil.copytree(cluster.folder / "cluster", cluster.folder / "old")
            await_health(cluster)
            self.assertNotIn(" keys = ", self.extend(cluster, 2)[1])
            self.assertIn(f"nodes = {name},2@", cluster.config(2).read_text())
