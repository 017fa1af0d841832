"""A DPDK node follows a host that has got another MAC address and has not announced it."""

import unittest

from harness.cluster import Cluster
from harness.programs import CONCLAVE, program
from harness.subnet import Subnet


class NewMac(unittest.TestCase):
    def test_a_client_is_answered_long_before_its_entry_is_stale(self):
        with Subnet() as subnet, Cluster(1, subnet=subnet, port="dpdk") as cluster:
            host = subnet.add_host()

            def put():
                done = host.run(program(CONCLAVE), "--timeout", "15s", "put", "key", 1, env=cluster.variables())
                self.assertEqual(done.returncode, 0, done.stderr)

            cluster.conclave("put", "key", 0)
            put()
            host.change_mac()
            put()
