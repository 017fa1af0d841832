"""Lasting risks: each finding begins and ends, in `conclave status --check`, in the log, and on the status port."""
import resource
import shutil
import unittest
import urllib.request

from harness.cluster import Cluster
from harness.faults import lossy_link, preloaded
from harness.network import free_ports
from harness.processes import Process
from harness.programs import CONCLAVED, program
from harness.subnet import Subnet
from harness.waiting import TIMEOUT_S, eventually

UNHEALTHY = 15


def write_much(cluster):
    cluster.conclave("shell", "--fail-at-end", input="".join(f"put key{number} value\n" for number in range(300)))


class Risks(unittest.TestCase):
    def await_finding(self, cluster, kind, level, logger=None):
        """`logger`: the node that logs it, if that is not the one that it is about."""
        finding = eventually(lambda: cluster.findings().get(kind), kind)
        self.assertEqual(finding["level"], level)
        eventually(
            lambda: finding["sentence"] in cluster.log(logger or finding["node"]), "the same sentence in the log"
        )
        return finding

    def await_end(self, cluster, kind, logger=None):
        eventually(lambda: kind not in cluster.findings(), f"the end of {kind}")
        if logger:
            cluster.nodes[logger].await_text(f"{kind} is no longer found")

    def restart(self, cluster, number):
        cluster.conclave("member", "ok-to-stop", number, "--wait", f"{TIMEOUT_S}s", "--timeout", "1s")
        cluster.stop(number)
        cluster.start(number)

    def test_a_sound_cluster_has_none_under_load(self):
        cluster = Cluster(3, "[raft]\nlog_entries = 1024", groups=2)
        for number in cluster.ports:
            cluster.configure(number, f"[status]\nlisten = 127.0.0.1:{free_ports()}")
        self.enterContext(cluster)

        def has_written_snapshots():
            write_much(cluster)
            self.assertEqual([kind for kind, one in cluster.findings().items() if one["level"] == "warning"], [])
            return cluster.counter(1, "node.snapshots") > 1 and cluster.status()[1]["uptime_ms"] > 4000

        eventually(has_written_snapshots)
        for number in cluster.ports:
            self.assertNotRegex(cluster.log(number), r"(warning|error) +[a-z]+_[a-z_]+( \(|:)")

    def test_the_data_survives_the_deletion_of_all_directories(self):
        cluster, port = Cluster(3, groups=2), free_ports()
        cluster.configure(1, f"[status]\nlisten = 127.0.0.1:{port}")
        self.enterContext(cluster).conclave("put", "key", "value")
        for number in cluster.ports:
            shutil.rmtree(cluster.data(number))
        advice = self.await_finding(cluster, "files_deleted", "problem")["sentence"]
        for text in "Save a backup now", "move the files back", "With fewer than three voters, restore the backup":
            self.assertIn(text, advice)
        self.assertEqual(cluster.run("status", "--check").returncode, UNHEALTHY)
        metrics = f"http://127.0.0.1:{port}/metrics"
        eventually(lambda: b'kind="files_deleted"' in urllib.request.urlopen(metrics).read(), "the metric")
        for number in cluster.ports:
            self.restart(cluster, number)
        eventually(lambda: cluster.run("status", "--check").returncode == 0, "a healthy cluster")
        cluster.kill()
        cluster.start()
        self.assertEqual(cluster.conclave("get", "key"), "value")

    def test_one_file_of_any_group_is_replaced_and_put_back(self):
        cluster = self.enterContext(Cluster(1, groups=2))
        cluster.conclave("put", "key", "value")
        file, aside = max(cluster.data(1).rglob("hard-state"), key=lambda path: len(path.parts)), cluster.folder / "x"
        self.assertNotEqual(file.parent, cluster.data(1))
        file.rename(aside)
        shutil.copy(aside, file)
        self.await_finding(cluster, "files_deleted", "problem", 1)
        self.assertIn(f"files_deleted ({file})", cluster.log(1))
        aside.rename(file)
        self.await_end(cluster, "files_deleted", 1)

    def test_an_overflow_of_the_kernels_neighbours(self):
        cluster = self.enterContext(Cluster(subnet=self.enterContext(Subnet())))
        flag = cluster.folder / "full"
        cluster.kill()
        cluster.start(env=preloaded("tests/cluster/libfull_neighbours.so", FULL_WHILE=flag))
        eventually(lambda: cluster.status().get(1, {}).get("uptime_ms", 0) > 1500)
        self.assertNotIn("neighbours_full", cluster.findings())
        flag.touch()
        self.assertIn("gc_thresh3", self.await_finding(cluster, "neighbours_full", "warning")["sentence"])
        self.assertRegex(cluster.log(1), r"gc_thresh3 is [1-9]")

    def test_a_node_that_could_found_a_second_cluster(self):
        cluster = self.enterContext(Cluster(3))
        cluster.conclave("put", "key", "value")
        cluster.configure(2, f"[cluster]\nnodes = 2@{cluster.endpoint(2)}")
        self.assertIn("Node 2 would found", self.await_finding(cluster, "second_cluster", "warning", 2)["sentence"])
        cluster.configure(2, "[cluster]\nbootstrap = off")
        self.await_end(cluster, "second_cluster", 2)

        cluster.conclave("member", "ok-to-stop", 3, "--wait", f"{TIMEOUT_S}s")
        cluster.stop(3)
        node = self.enterContext(Process(program(CONCLAVED), "--config", cluster.config(3), "--first-start"))
        node.await_text("second_cluster .* still started with --first-start")
        eventually(lambda: cluster.findings().get("second_cluster", {}).get("node") == 3)

    def test_a_configuration_that_has_got_an_error(self):
        cluster = self.enterContext(Cluster(1))
        cluster.leader()
        good = cluster.config(1).read_text()
        changes = {
            "electoin": "[raft]\nelectoin = 1s",
            r"\[cluster\] id cannot": "[cluster]\nid = 2",
            "groups cannot": "[cluster]\ngroups = 2",
            "segments cannot": "[wal]\nsegments = 5",
            "is gone\\)": None,
        }
        for text, change in changes.items():
            if change:
                cluster.configure(1, change)
            else:
                cluster.config(1).unlink()
            self.await_finding(cluster, "config_unusable", "warning", 1)
            cluster.nodes[1].await_text(text)
            cluster.config(1).write_text(good)
            self.await_end(cluster, "config_unusable", 1)

    def test_a_limit_on_the_size_of_files(self):
        usual = resource.getrlimit(resource.RLIMIT_FSIZE)
        self.addCleanup(resource.setrlimit, resource.RLIMIT_FSIZE, usual)
        resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 30, usual[1]))
        cluster = self.enterContext(Cluster(1))
        self.await_finding(cluster, "file_size_limit", "note", 1)
        resource.setrlimit(resource.RLIMIT_FSIZE, usual)
        cluster.stop()
        cluster.start()
        cluster.leader()
        self.assertNotIn("file_size_limit", cluster.findings())

    def test_a_lossy_link_and_its_two_ends(self):
        cluster = self.enterContext(Cluster(3, "[raft]\nheartbeat = 5ms\nelection = 1s"))
        leader = cluster.leader()
        follower = leader % 3 + 1
        with lossy_link(cluster.ports[leader], cluster.ports[follower], percent=10):
            eventually(lambda: write_much(cluster) or "link_lossy" in cluster.findings(), "the finding")
            finding = self.await_finding(cluster, "link_lossy", "warning", leader)
        self.assertIn(f"nodes {leader} and {follower}", finding["sentence"])
        self.await_end(cluster, "link_lossy", leader)

    def test_the_endpoint_of_a_removed_node_is_only_a_note(self):
        cluster = self.enterContext(Cluster(4))
        cluster.conclave("put", "key", "value")
        cluster.stop(4)
        self.assertEqual(cluster.findings()["down"]["node"], 4)
        eventually(lambda: cluster.run("member", "remove", 4, "--wait", f"{TIMEOUT_S}s").returncode == 0)
        eventually(lambda: cluster.run("status", "--strict", "--timeout", "1s").returncode == 0)
        self.assertIn(
            f"{cluster.endpoint(4)} does not answer, and no member", cluster.findings()["not_member"]["sentence"]
        )
        cluster.stop(3)
        eventually(lambda: cluster.findings().get("down", {}).get("node") == 3)
