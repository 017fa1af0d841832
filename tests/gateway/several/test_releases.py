"""Gateways and nodes of the last release without a register. releases.sh builds them."""
from base import ServiceTest
from harness.programs import old_build
from harness.waiting import eventually


class OldNodes(ServiceTest):
    durability, build = "disk", old_build()

    def test_gateways_work_alone_until_the_nodes_are_upgraded(self):
        one, two = self.gateway(1), self.gateway(2)
        old = self.gateway(3, ttl=None, build=old_build())
        subscriber = one.connect()
        subscriber("SUBSCRIBE", "news")
        self.assertEqual(two.members(), [two.url])
        self.assertEqual(two.connect()("SENTINEL", "get-master-addr-by-name", "mymaster"), two.address)
        self.assertEqual(two.connect()("PUBSUB", "NUMSUB", "news"), ["news", 0])
        self.assertEqual(len(two.connect()("TIME")), 2)
        self.assertNotIn("register", one.log())

        self.cluster.stop()
        self.cluster.build = None
        self.cluster.start()
        eventually(lambda: two.members() == [two.url, one.url])
        self.assertEqual(two.connect()("PUBSUB", "NUMSUB", "news"), ["news", 1])
        old.connect()("PUBLISH", "news", "from an old gateway")
        self.assertEqual(subscriber.read()[2], "from an old gateway")
        self.assertEqual((old.members(), old.metric("mirror_reloads_total")), ([old.url], 0))
