"""Gateways and nodes of the last release without a register. releases.sh builds them."""
from harness import ServiceTest, eventually


class OldNodes(ServiceTest):
    durability, node_program = "disk", "OLD_CONCLAVED"

    def test_gateways_work_alone_until_the_nodes_are_upgraded(self):
        one, two = self.gateway(1), self.gateway(2)
        old = self.gateway(3, ttl=None, program="OLD_GATEWAY")
        subscriber = one.connect()
        subscriber("SUBSCRIBE", "news")
        self.assertEqual(two.members(), [two.url])
        self.assertEqual(two.connect()("SENTINEL", "get-master-addr-by-name", "mymaster"), two.address)
        self.assertEqual(two.connect()("PUBSUB", "NUMSUB", "news"), ["news", 0])
        self.assertEqual(len(two.connect()("TIME")), 2)
        self.assertNotIn("register", one.log())

        self.node.terminate()
        self.node.wait()
        self.start_node("CONCLAVED")
        eventually(lambda: two.members() == [two.url, one.url])
        self.assertEqual(two.connect()("PUBSUB", "NUMSUB", "news"), ["news", 1])
        old.connect()("PUBLISH", "news", "from an old gateway")
        self.assertEqual(subscriber.read()[2], "from an old gateway")
        self.assertEqual((old.members(), old.metric("mirror_reloads_total")), ([old.url], 0))
