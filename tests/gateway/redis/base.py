"""A cluster with two gateways for each class of tests."""
from harness.cases import GatewaysTest
from harness.clients.redis import RedisAssertions


class RedisTest(RedisAssertions, GatewaysTest):
    """self.client is connected to self.gateway. self.other is a second gateway."""

    protocol, settings = "redis", "instances = 3\nflush = on"

    def setUp(self):
        self.client = self.gateway.connect()
        self.assertEqual(self.client("FLUSHALL"), "OK")
