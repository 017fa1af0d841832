"""The hosts of a Subnet are what they claim to be."""

import socket
import sys
import time
import unittest

from harness.cluster import Cluster
from harness.subnet import TEST_ADDRESS, Subnet
from harness.watchers import Watchers


class Hosts(unittest.TestCase):
    def setUp(self):
        self.subnet = self.enterContext(Subnet())

    def python(self, host, code):
        done = host.run(sys.executable, "-Sc", f"from socket import *\ns = socket(type=SOCK_DGRAM)\n{code}")
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.strip()

    def test_a_host_that_is_off_fills_the_usual_buffer_of_a_sender(self):
        sender, other = self.subnet.add_host(), self.subnet.add_host(addresses=3)
        flood = f"""s.setsockopt(SOL_SOCKET, SO_SNDBUF, 1 << 22)
try:
    for address in {other.addresses}: s.sendto(b"", (address, 9))
    __import__("time").sleep(0.1)
    for address in {other.addresses} * 200: s.sendto(bytes(1400), MSG_DONTWAIT, (address, 9))
except BlockingIOError:
    print("full at", s.getsockopt(SOL_SOCKET, SO_SNDBUF) // 2)"""
        other.switch_off()
        self.assertEqual(self.python(sender, flood), "full at 212992")
        other.switch_on()
        self.subnet.forget_neighbours()
        self.assertEqual(self.python(sender, flood), "")

    def test_a_slow_link_takes_its_time(self):
        host, receiver = self.subnet.add_host(), self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        receiver.bind((str(TEST_ADDRESS), 0))
        receiver.settimeout(60)
        host.limit_rate("1mbit")
        began = time.monotonic()
        self.python(host, f"for _ in range(50): s.sendto(bytes(1250), {receiver.getsockname()})")
        for _ in range(50):
            receiver.recv(1250)
        self.assertGreater(time.monotonic() - began, 0.35)

    def test_clients_on_many_addresses_reach_both_kinds_of_port(self):
        for port in "udp", "dpdk":
            with self.subTest(port), Cluster(subnet=self.subnet, port=port) as cluster:
                cluster.conclave("put", "key", 1)
                with Watchers(cluster, self.subnet.add_host(addresses=20), "key") as watchers:
                    cluster.conclave("put", "key", 2)
                    watchers.await_value(2)
