"""A cluster with two gateways for each class of tests."""

from processes import PATIENCE_S, GatewayProcess, GatewaysTest
from protocol import Client

PATIENT = "max_timeout = 600s\n"  # so that clients need not ping


class Gateway(GatewayProcess):
    section, title, scheme = "zookeeper", "ZooKeeper", "zk"

    def connect(self, **how):
        return Client(self.ports[0], patience_s=PATIENCE_S, **how)


class ZooKeeperTest(GatewaysTest):
    """self.client is connected to self.gateway, and self.peer to self.other.

    Each test has a node of its own, self.top.
    """

    kind, settings = Gateway, PATIENT + "min_timeout = 1s"

    def setUp(self):
        super().setUp()
        self.client, self.top = self.connect(self.gateway), "/" + self._testMethodName
        self.assertEqual(self.client("create", self.top), self.top)
        self.peer = self.connect(self.other)

    def connect(self, gateway, **how):
        client = gateway.connect(**how)
        self.addCleanup(client.close)
        return client

    def assert_closed(self, connection):
        self.assertRaises(EOFError, connection.read_packet)
