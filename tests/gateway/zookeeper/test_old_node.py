"""A cluster that is too old for this protocol. ../old_node.sh builds its node."""
from harness.cases import ProgramsTest
from harness.clients.etcd import Address
from harness.clients.zookeeper import Client
from harness.programs import old_build
from harness.waiting import eventually
from test_operations import ALONE


class OldNode(ProgramsTest):
    protocol = "zookeeper"

    def test_a_gateway_is_ready_only_if_it_serves_others(self):
        self.start_dev("--nodes 1 --etcd-port 0", old_build())
        self.start_with_flags(ALONE)
        self.start_with_flags("--zookeeper-listen 127.0.0.1:2182")
        eventually(
            lambda: Address(2379).fetch("GET", "/readyz")[0] == 200
            and "FEATURE LEVEL" in Address(2381).fetch("GET", "/health")[1]
        )
        self.assertEqual(Address(2381).fetch("GET", "/readyz")[0], 503)
        self.assertRaises(EOFError, Client, 2182)
