"""Thousands of hosts, slow links and floods of clients cost neither an event nor an election.

Class Quick runs beside other tests, so it has a longer election timeout. The others need the machine for themselves.
"""

import json
import sys
import time
import unittest
from contextlib import contextmanager

from harness.cluster import Cluster
from harness.programs import program
from harness.subnet import Subnet
from harness.waiting import eventually
from harness.watchers import Watchers

DROPS = "port.tx_drop_unresolved", "port.tx_drop_full", "port.neighbour_evictions", "node.drop_tx_full"
PORTS = "udp", "dpdk"
LONG = "x" * 1000


class Case(unittest.TestCase):
    settings = ""

    @contextmanager
    def cluster(self, port, size=3):
        settings = "[limits]\nsessions = 16384\nleases = 4096\nlocks = 4096\nclaims = 4096\n" + self.settings
        with Subnet() as self.subnet, Cluster(size, settings, subnet=self.subnet, port=port) as cluster:
            cluster.conclave("put", "key", 1)
            yield cluster

    @contextmanager
    def no_election(self, cluster):
        def term():
            return max(node["term"] for node in eventually(cluster.status, "a status").values())

        before = term()
        yield
        self.assertEqual(term(), before, "the term")

    @contextmanager
    def no_drops(self, cluster):
        before = {name: total(cluster, name) for name in DROPS}
        yield
        self.assertEqual({name: total(cluster, name) for name in DROPS}, before)

    @contextmanager
    def slow_links(self, cluster, rate):
        hosts = cluster.hosts.values() if rate else ()
        for host in hosts:
            host.limit_rate(rate)
        yield
        for host in hosts:
            host.end_limit()

    def watch(self, port, hosts, rate=None, size=3):
        with self.cluster(port, size) as cluster, Watchers(cluster, self.subnet.add_host(hosts), "key") as watchers:
            with self.no_election(cluster), self.no_drops(cluster), self.slow_links(cluster, rate):
                cluster.conclave("put", "key", "2" + LONG)
                print(f"{port}, {hosts} hosts, {rate or 'no limit'}: all had it within {watchers.await_value(2)} ms")
                if rate:  # an idle watcher asks for events and for the members, once a second each
                    eventually(lambda: requests_per_second(cluster) < 3 * hosts, "a calm link")
            if rate:
                self.assertGreater(total(cluster, "frame.tx_held"), hosts // 2)
            if port == "dpdk":
                self.assertLess(total(cluster, "port.tx_awaited_arp"), 100)  # only those between the nodes

    def flood(self, port, rate, *load):
        with self.cluster(port) as cluster:
            with self.no_election(cluster), self.slow_links(cluster, rate):
                words = program("bench/conclave-bench"), "--warm", 0, "-t", 4, *load
                done = self.subnet.add_host().run(*words, env=cluster.variables())
            self.assertEqual(done.returncode, 0, done.stderr)
            print(done.stdout)
            self.assertGreater(total(cluster, "frame.tx_held" if rate else "node.requests"), 2000)


def total(cluster, name):
    return sum(cluster.counter(number, name) for number in cluster.nodes)


def requests_per_second(cluster):
    began, before = time.monotonic(), total(cluster, "node.requests")
    time.sleep(1)
    return (total(cluster, "node.requests") - before) / (time.monotonic() - began)


class Quick(Case):
    settings = "[raft]\nelection = 600ms"

    def test_one_value_for_2000_hosts_on_a_slow_link(self):
        for port in PORTS:
            with self.subTest(port):
                self.watch(port, 2000, "10mbit")

    def test_more_hosts_than_the_limits_allow_are_reported(self):
        with Subnet() as subnet, Cluster(1, "[limits]\nwatches = 16", subnet=subnet, port="dpdk") as cluster:
            cluster.conclave("put", "key", 1)
            self.assertNotIn("neighbours_full", cluster.findings())
            host, node = subnet.add_host(1200), (cluster.hosts[1].address, cluster.ports[1])
            knock = f"s = __import__('socket').socket(type=2); s.bind((address, 0)); s.sendto(b'', {node})"
            host.run(sys.executable, "-Sc", f"for address in {host.addresses}: {knock}")
            eventually(lambda: "neighbours_full" in cluster.findings(), "the finding")


class Watches(Case):
    def test_one_value_for_2000_hosts_on_a_slow_link(self):
        for port in PORTS:
            with self.subTest(port):
                self.watch(port, 2000, "10mbit")

    def test_one_value_for_10000_hosts(self):
        self.watch("dpdk", 10000, size=1)


class Floods(Case):
    def test_reads_on_a_slow_link(self):
        for port in PORTS:
            with self.subTest(port):
                self.flood(port, "10mbit", "-m", "holder", "-c", 512, "--separate")

    def test_writes_at_full_speed(self):
        for port in PORTS:
            with self.subTest(port):
                self.flood(port, None, "-m", "put", "-c", 512, "--separate")

    def test_256_processes_make_no_more_work_than_their_calls(self):
        with self.cluster("udp") as cluster:
            variables = cluster.variables()
            words = program("bench/processes"), variables["CONCLAVE_ENDPOINTS"], 256, 2
            done = self.subnet.add_host().run(*words, env=variables)
        self.assertEqual(done.returncode, 0, done.stderr)
        print(done.stdout)
        self.assertLess(json.loads(done.stdout)["datagrams_per_pair"], 6)  # a pair needs 2
