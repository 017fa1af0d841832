"""Hosts that are switched off cost the living nothing, with the usual socket buffers and without privileges.

The class TwoMinutes measures time, so it needs the machine for itself. The others only count.
"""

import re
import time
import unittest
from tempfile import TemporaryDirectory

from harness.cluster import Cluster
from harness.folders import own_disk
from harness.programs import program
from harness.subnet import Subnet
from harness.waiting import eventually
from harness.watchers import Watchers

BYZANTINE = dict(secure=True, options=["--protocol", "bft"])
ELECTION_MS = 150  # the default


class InSubnet(unittest.TestCase):
    def setUp(self):
        self.subnet = self.enterContext(Subnet())

    def start_cluster(self, size, **how):
        cluster = self.enterContext(Cluster(size, subnet=self.subnet, **how))
        cluster.conclave("put", "key", 0)
        return cluster

    def start_writer(self, cluster, at_once=1, pause_ms=0):
        command = program("tests/cluster/writer"), "key", at_once, pause_ms
        writer = self.subnet.add_host().start(*command, env=cluster.variables())
        self.addCleanup(writer.kill)
        writer.await_text("written")
        return writer

    def await_writes(self, writer, hundreds):
        before = writer.output().count("written")
        writer.await_that(lambda: writer.output().count("written") >= before + hundreds, "more writes")

    def stop_writer(self, writer):
        """Returns its figures and counters."""
        writer.stop()
        figures = {name: int(value) for name, value in re.findall(r"(\w+) = (\d+)", writer.output())}
        self.assertEqual(figures["sends_failed"], 0)
        return figures

    def followers(self, cluster, count):
        leader = cluster.leader()
        return [number for number in cluster.nodes if number != leader][-count:]

    def total(self, cluster, counter):
        return sum(cluster.counter(number, counter) for number in cluster.nodes)

    def bring_back(self, cluster, numbers):
        cluster.conclave("put", "after", "all")
        applied = max(node["applied"] for node in cluster.status().values())
        cluster.switch_on(*numbers)
        for number in numbers:
            eventually(lambda: cluster.status().get(number, {}).get("applied", 0) >= applied, f"node {number}")


class Members(InSubnet):
    def lose_and_regain(self, cluster, dead):
        writer = self.start_writer(cluster, at_once=4)
        cluster.switch_off(*dead)
        self.subnet.forget_neighbours()
        self.await_writes(writer, 4)
        self.stop_writer(writer)
        self.assertEqual(self.total(cluster, "port.tx_drop_full"), 0)
        self.bring_back(cluster, dead)

    def test_a_follower_and_two_learners(self):
        cluster = Cluster(5, subnet=self.subnet)
        voters = ",".join(f"{number}@{cluster.endpoint(number)}" for number in (1, 2, 3))
        for number in cluster.ports:
            cluster.configure(number, f"[cluster]\nnodes = {voters}" if number <= 3 else "[cluster]\nbootstrap = off")
        self.enterContext(cluster)
        for number in 4, 5:
            cluster.conclave("member", "add", f"{number}@{cluster.endpoint(number)}", "--learner", "--wait", "1m")
        self.lose_and_regain(cluster, [1 if cluster.leader() != 1 else 2, 4, 5])

    def test_two_of_seven_in_the_byzantine_mode(self):
        cluster = self.start_cluster(7, **BYZANTINE)
        self.lose_and_regain(cluster, self.followers(cluster, 2))

    def test_one_of_three_with_dpdk(self):
        cluster = self.start_cluster(3, port="dpdk")
        self.lose_and_regain(cluster, self.followers(cluster, 1))


class Clients(InSubnet):
    def test_hundreds_of_dead_watchers(self):
        cluster = self.start_cluster(1)
        dead, living = self.subnet.add_host(addresses=500), self.subnet.add_host(addresses=20)
        returning = self.enterContext(Watchers(cluster, dead, "key"))
        watchers = self.enterContext(Watchers(cluster, living, "key"))
        dead.switch_off()
        self.subnet.forget_neighbours()
        for number in range(1, 4):
            cluster.conclave("put", "key", f"{number:<1000}")
            watchers.await_value(number)
        self.assertEqual(self.total(cluster, "port.tx_drop_full"), 0)
        self.assertGreater(self.total(cluster, "port.tx_sockets_replaced"), 0)
        dead.switch_on()
        returning.await_value(3)

    def test_a_busy_client_loses_the_leader_and_a_follower(self):
        cluster = self.start_cluster(5)
        writer, leader = self.start_writer(cluster, at_once=256), cluster.leader()
        cluster.switch_off(leader, *self.followers(cluster, 1))
        self.subnet.forget_neighbours()
        self.await_writes(writer, 10)
        self.stop_writer(writer)


class TwoMinutes(InSubnet):
    """The neighbour entries of the dead hosts expire by themselves.

    Each host has its own disk. With one for all, its pauses would hold up all nodes at once, whoever is switched off.
    """

    def start_with_disks(self, size, **how):
        folder = self.enterContext(TemporaryDirectory())
        cluster = Cluster(size, "[limits]\npieces = 65536", folder=folder, subnet=self.subnet, **how)
        for number in cluster.ports:
            self.enterContext(own_disk(cluster.data(number)))
        self.enterContext(cluster).conclave("put", "key", 0)
        return cluster

    def lose_followers(self, size, count, **how):
        cluster = self.start_with_disks(size, **how)
        writer, dead = self.start_writer(cluster, pause_ms=3), self.followers(cluster, count)
        leader = cluster.leader()
        term = cluster.status()[leader]["term"]
        cluster.switch_off(*dead)
        time.sleep(120)
        figures = self.stop_writer(writer)
        print(f"{count} of {size} off: {figures['writes']} writes, the longest in {figures['longest_ms']} ms")
        if how != BYZANTINE:  # whose primaries take turns
            self.assertEqual((cluster.leader(), cluster.status()[leader]["term"]), (leader, term))
        self.assertLess(figures["longest_ms"], ELECTION_MS)
        self.assertEqual(self.total(cluster, "port.tx_drop_full"), 0)
        self.bring_back(cluster, dead)

    def test_3(self):
        self.lose_followers(3, 1)

    def test_5(self):
        self.lose_followers(5, 2)

    def test_7(self):
        self.lose_followers(7, 3)

    def test_9(self):
        self.lose_followers(9, 4)

    def test_byzantine(self):
        self.lose_followers(7, 2, **BYZANTINE)
