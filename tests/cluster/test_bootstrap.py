"""A cluster never guesses that it is new: empty nodes wait for `conclave cluster init`, or for a restore."""

import unittest

from harness.cluster import Cluster
from harness.processes import Process
from harness.programs import CONCLAVED, program
from harness.waiting import TIMEOUT_S, eventually

WAITED, REFUSED, ABSENT = 4, 8, 10
BYZANTINE = dict(secure=True, options=["--protocol", "bft"])


class Bootstrap(unittest.TestCase):

    def waiting(self, size, **options):
        return self.enterContext(Cluster(size, bootstrap=False, **options))

    def init(self, cluster, status=0, text="", *options):
        if status == WAITED:  # a busy machine can make it name another obstacle first
            eventually(lambda: text in self.run_init(cluster, status, "--wait", "100ms", *options))
        else:
            self.assertIn(text, self.run_init(cluster, status, "--wait", f"{TIMEOUT_S}s", *options))

    def run_init(self, cluster, status, *options):
        done = cluster.run("cluster", "init", "--timeout", "1s", *options)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stderr

    def check_waiting(self, cluster):
        for node in cluster.nodes.values():
            node.await_text("run 'conclave cluster init' once")
        finding = eventually(lambda: cluster.findings().get("bootstrap_off"))
        self.assertIn("conclave cluster init", finding["sentence"])
        self.assertEqual({node["term"] for node in eventually(cluster.status).values()}, {0})

    def lose_all_disks(self, cluster):
        cluster.kill()
        for number in cluster.ports:
            cluster.erase(number)
        cluster.start()

    def check_founding_and_loss(self, cluster):
        backup = cluster.folder / "backup"
        self.init(cluster)
        cluster.conclave("put", "saved", "value")
        self.init(cluster, REFUSED, "exists already")
        cluster.conclave("snapshot", "save", backup)

        self.lose_all_disks(cluster)
        self.check_waiting(cluster)
        cluster.kill()
        cluster.erase(1)
        choices = "--lock-delay", "0s", "--keep-credentials"
        cluster.conclave("snapshot", "restore", backup, "--config", cluster.config(1), *choices)
        cluster.start()
        self.assertEqual(cluster.conclave("get", "saved"), "value")
        eventually(lambda: "bootstrap_off" not in cluster.findings())

    def test_lost_disks_wait_for_a_restore(self):
        self.check_founding_and_loss(self.waiting(3, groups=2, secure=True))

    def test_the_byzantine_mode(self):
        self.check_founding_and_loss(self.waiting(4, **BYZANTINE))

    def test_no_order_counts_while_a_member_with_data_is_down(self):
        cluster = self.waiting(3)
        self.init(cluster)
        cluster.conclave("put", "key", "value")
        eventually(lambda: cluster.status().get(3, {}).get("keys") == 1)
        cluster.kill()
        cluster.erase(1)
        cluster.erase(2)
        cluster.start(1, 2)
        both = f"{cluster.endpoint(1)},{cluster.endpoint(2)}"
        eventually(lambda: len(cluster.status()) == 2)
        self.init(cluster, WAITED, f"{cluster.endpoint(3)} does not answer")
        self.init(cluster, WAITED, "which may have data", "-e", both)
        cluster.start(3)
        self.init(cluster, REFUSED, "exists already")

        cluster.kill(3)
        cluster.erase(3)
        cluster.start(3)
        self.check_waiting(cluster)
        self.init(cluster, WAITED, "only 1 of the 3 nodes", "-e", cluster.endpoint(1))
        self.init(cluster)
        self.assertEqual(cluster.run("get", "key").returncode, ABSENT)

    def test_the_first_node_of_a_grown_cluster_does_not_begin_again(self):
        cluster = self.enterContext(Cluster(3))
        cluster.conclave("put", "key", "value")
        cluster.kill()
        cluster.erase(1)
        first = cluster.config(1).read_text().replace("bootstrap = on\n", "")
        cluster.config(1).write_text(first)
        cluster.configure(1, f"[cluster]\nnodes = 1@{cluster.endpoint(1)}")
        cluster.start(1)
        self.check_waiting(cluster)
        self.init(cluster, WAITED, "does not answer")
        cluster.start(2, 3)
        eventually(lambda: cluster.status().get(1, {}).get("keys") == 1)

    def test_first_start_alone_founds_nothing(self):
        cluster = Cluster(3, bootstrap=False)
        self.addCleanup(cluster.__exit__)
        for number in 1, 2:
            cluster.nodes[number] = Process(program(CONCLAVED), "--config", cluster.config(number), "--first-start")
        cluster.endpoints = f"{cluster.endpoint(1)},{cluster.endpoint(2)}"
        self.check_waiting(cluster)
        self.init(cluster)
        cluster.conclave("put", "key", "value")

    def test_only_an_administrator_founds_a_cluster(self):
        cluster = self.waiting(1, secure=True)
        cluster.conclave("credentials", "new", "shop", cwd=cluster.folder)
        self.check_waiting(cluster)
        self.init(cluster, REFUSED, "administrators", "--credentials", cluster.folder / "shop.pem")
        self.check_waiting(cluster)
        self.init(cluster)
        cluster.nodes[1].await_text("admin.* ordered it to found")

    def test_bootstrap_on_needs_no_order(self):
        cluster = self.enterContext(Cluster(1, "[node]\ndurability = memory"))
        cluster.conclave("put", "key", "value")
        self.lose_all_disks(cluster)
        self.assertEqual(cluster.run("get", "key").returncode, ABSENT)
