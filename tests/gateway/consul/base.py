"""A cluster with two gateways for each class of tests."""

from harness.cases import GatewaysTest
from harness.waiting import eventually


class ConsulTest(GatewaysTest):
    """self.client is connected to self.gateway, and self.peer to self.other.

    Each test has a key of its own, self.key, and the keys that begin with self.top.
    """

    protocol, settings = "consul", "min_ttl = 1s"

    def setUp(self):
        self.client, self.peer = self.connect(self.gateway), self.connect(self.other)
        self.top = self._testMethodName + "/"
        self.key = self.top + "key"

    def block(self, path, gateway=None, **parameters):
        """Returns a client whose query waits for the next change."""
        gateway = gateway or self.other
        client, before = self.connect(gateway), gateway.metric("consul_blocked")
        if "index" not in parameters:
            parameters["index"] = client("GET", path, **parameters).index
        client.send("GET", path, **parameters)
        eventually(lambda: gateway.metric("consul_blocked") > before)
        return client

    def internal_keys(self):
        return self.native("internal", "list", "consul/" + self.top).count(self.top)
