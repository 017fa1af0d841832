"""The gateways answer as Sentinels."""
from base import ServiceTest
from harness.clients.redis import Error
from harness.faults import paused
from harness.waiting import eventually

MASTER = "SENTINEL", "get-master-addr-by-name", "mymaster"


def pairs(reply):
    return dict(zip(reply[::2], reply[1::2]))


def switch(old, new, instance=0):
    return f"mymaster {old.host} {old.port + instance} {new.host} {new.port + instance}"


class Questions(ServiceTest):
    def test_the_oldest_gateway_is_the_master_until_it_stops(self):
        one, two = self.gateway(1), self.gateway(2, host="127.0.0.2")
        self.gateway(3, "prefix = other/")
        for gateway, other, version in (one, two, 2), (two, one, 3):
            client = gateway.connect()
            client.pipeline(("HELLO", version), ("GET", "barrier"))
            self.assertEqual(client(*MASTER), one.address)
            (master,) = client("SENTINEL", "MASTERS")
            self.assertEqual(master, client("SENTINEL", "MASTER", "mymaster"))
            wanted = dict(name="mymaster", ip=one.host, port=str(one.port), flags="master")
            self.assertLessEqual({**wanted, "num-other-sentinels": "1"}.items(), pairs(master).items())
            (sentinel,) = map(pairs, client("SENTINEL", "SENTINELS", "mymaster"))
            self.assertEqual([sentinel["ip"], sentinel["port"], sentinel["flags"]], [*other.address, "sentinel"])
            self.assertEqual([client("SENTINEL", word, "mymaster") for word in ("slaves", "replicas")], [[], []])
        self.assertIsNone(client("SENTINEL", "get-master-addr-by-name", "other"))
        self.assert_error(client("SENTINEL", "MASTER", "other"), "No such master.*mymaster")

        by_name, by_pattern = two.connect(), two.connect(1)
        by_name("SUBSCRIBE", "+switch-master", "+replica-reconf-done"), by_name.read()
        by_pattern("PSUBSCRIBE", "*")
        self.assert_error(client("PUBLISH", "+switch-master", "mymaster a 1 b 2"), "only Sentinel")
        one.stop()
        self.assertEqual(by_name.read(), ["message", "+switch-master", switch(one, two)])
        self.assertEqual(by_pattern.read(), ["pmessage", "*", "+switch-master", switch(one, two, 1)])
        self.assertEqual(self.gateway(1).connect()(*MASTER), two.address)

    def test_a_wildcard_is_named_only_as_advertised(self):
        hidden = self.gateway(1, host="0.0.0.0")
        self.assertEqual(hidden.connect()(*MASTER), hidden.address)
        named = self.gateway(2, "advertise = redis://two.example:7000\nmaster_name = locks", host="0.0.0.0")
        self.assertEqual(named.connect(1)(*MASTER[:2], "locks"), ["two.example", "7001"])
        self.assertEqual(named.connect()("SENTINEL", "SENTINELS", "locks"), [])


class Faults(ServiceTest):
    def test_the_master_is_killed(self):
        one, two = self.gateway(1, ttl="5s"), self.gateway(2)
        listener = two.connect()
        listener("SUBSCRIBE", "+switch-master")
        one.kill()
        self.assertEqual(listener.read()[2], switch(one, two))
        self.assertEqual(two.connect()(*MASTER), two.address)

    def test_a_gateway_without_the_cluster_names_no_master(self):
        client = self.gateway(1).connect()
        with paused(self.cluster.nodes[1]):
            eventually(lambda: isinstance(client(*MASTER), Error))
            self.assert_error(client("SENTINEL", "MASTERS"), "^LOADING")
            self.assert_error(client(*MASTER), "^IDONTKNOW")
