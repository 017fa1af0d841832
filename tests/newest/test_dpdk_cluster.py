"""Nodes with the newest DPDK, from the build that dpdk_cluster.sh names in NEWEST_DPDK_BUILD."""

import os
import unittest
from pathlib import Path

from harness.cluster import DPDK_PORT, Cluster
from harness.subnet import Subnet
from harness.watchers import Watchers

BUILD = Path(os.environ["NEWEST_DPDK_BUILD"])


class Nodes(unittest.TestCase):
    def cluster(self, size, settings=""):
        self.subnet = self.enterContext(Subnet())
        return Cluster(size, settings, subnet=self.subnet, port="dpdk", build=BUILD)

    def test_a_failover_and_a_restart(self):
        with self.cluster(3) as cluster:
            cluster.conclave("put", "key", 1)
            with Watchers(cluster, self.subnet.add_host(50), "key") as watchers:
                leader = cluster.leader()
                cluster.kill(leader)
                cluster.conclave("put", "key", 2)
                watchers.await_value(2)
                cluster.start(leader)
                cluster.stop(leader % 3 + 1)
                cluster.conclave("put", "key", 3)
                watchers.await_value(3)

    def test_a_typing_error_in_eal_gets_advice(self):
        cluster = self.cluster(1, DPDK_PORT.replace("--no-pci", "--no-pcii"))
        self.addCleanup(cluster.__exit__)
        cluster.start()
        node = cluster.nodes.pop(1)
        self.assertEqual(node.wait(), 1)
        self.assertRegex(node.log(), r"no-pcii.*\(.*no-pcii.*\)\. Correct \[port\] eal")
