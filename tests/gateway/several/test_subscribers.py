"""The counts of subscribers are those of all gateways."""
from base import ServiceTest
from harness.clients.redis import Error
from harness.faults import paused
from harness.waiting import eventually


def count(client, channel):
    return client("PUBSUB", "NUMSUB", channel)[1]


class Counts(ServiceTest):
    def test_they_include_all_gateways(self):
        one, long = self.gateway(1), "c" * 2000
        early, patterns = one.connect(), one.connect()
        early("SUBSCRIBE", "news", long), early.read()  # while it is alone
        two = self.gateway(2)
        asker, late = two.connect(), two.connect()
        late("SUBSCRIBE", "news")
        patterns("PSUBSCRIBE", "n*", "x*"), patterns.read()
        self.assertEqual(asker("PUBSUB", "NUMSUB", "news", long, "none"), ["news", 2, long, 1, "none", 0])
        self.assertEqual(sorted(asker("PUBSUB", "CHANNELS")), [long, "news"])
        self.assertEqual((asker("PUBSUB", "NUMPAT"), asker("PUBLISH", "news", 1)), (2, 3))
        self.assertEqual(asker("EVAL", "return redis.call('pubsub', 'numsub', 'news')", 0), ["news", 2])
        other_instance = two.connect(1).pipeline(("PUBSUB", "CHANNELS"), ("PUBSUB", "NUMPAT"), ("PUBLISH", "news", 1))
        self.assertEqual(other_instance, [[], 0, 0])

        early.read()
        early("UNSUBSCRIBE", long)
        self.assertEqual(asker("PUBSUB", "CHANNELS"), ["news"])
        early.close()
        eventually(lambda: count(asker, "news") == 1)
        one.stop()
        eventually(lambda: asker("PUBSUB", "NUMPAT") == 0)

    def test_a_confirmed_subscriber_is_counted_at_once(self):
        gateways = self.gateway(1), self.gateway(2)
        subscribers, askers = ([gateway.connect() for gateway in gateways] for _ in range(2))
        for number in range(20):
            for subscriber in subscribers:
                subscriber.send(("SUBSCRIBE", number))
            self.assertEqual([subscriber.read()[0] for subscriber in subscribers], ["subscribe"] * 2)
            for asker in askers:
                asker.send(("PUBSUB", "NUMSUB", number))
            self.assertEqual([asker.read()[1] for asker in askers], [2, 2])
        self.assertEqual(gateways[0].metric("commits_total"), 0)  # that is for the commits of clients

        many = range(1000, 4000)  # they take several commits
        subscribers[0]("SUBSCRIBE", *many)
        self.assertEqual(count(askers[1], many[-1]), 1)

    def test_no_message_overtakes_a_confirmation(self):
        subscriber, publisher = self.gateway(1).connect(), self.gateway(2).connect()
        channels = [str(number) for number in range(1000)]  # they take several commits
        subscriber.send(("SUBSCRIBE", *channels))
        eventually(lambda: publisher("PUBLISH", "0", "heard") == 1)
        self.assertEqual([subscriber.read()[:2] for _ in channels], [["subscribe", name] for name in channels])
        self.assertEqual(subscriber.read(), ["message", "0", "heard"])
        self.assertEqual(count(publisher, channels[-1]), 1)

    def test_a_gateway_whose_lease_is_revoked_closes_its_subscribers(self):
        one, asker = self.gateway(1), self.gateway(2).connect()
        holder, next_holder = one.connect(), one.connect()
        holder("SUBSCRIBE", "lock")
        self.native("lease", "revoke", str(int(next_holder("SENTINEL", "MYID"), 16)))
        self.assert_closed(holder)  # long before its next renewal
        self.assertEqual(next_holder("SUBSCRIBE", "lock"), ["subscribe", "lock", 1])
        self.assertEqual(count(asker, "lock"), 1)


class Faults(ServiceTest):
    def test_a_subscriber_that_no_longer_counts_hears_nothing(self):
        one, asker = self.gateway(1, ttl="5s"), self.gateway(2).connect()
        holder = one.connect()
        holder("SUBSCRIBE", "lock")
        with paused(one):
            eventually(lambda: count(asker, "lock") == 0)
            asker("PUBLISH", "lock", "still yours?")
        self.assert_closed(holder)
        next_holder = one.connect()
        self.assertEqual(next_holder("SUBSCRIBE", "lock"), ["subscribe", "lock", 1])
        self.assertEqual(count(asker, "lock"), 1)

    def test_an_open_command_does_not_keep_a_subscriber_beyond_the_lease(self):
        holder = self.gateway(1, ttl="5s").connect()
        holder("SUBSCRIBE", "lock")
        with paused(self.cluster.nodes[1]):
            holder.send(("SUBSCRIBE", "other"))  # it waits for [cluster] timeout
            self.assert_closed(holder)

    def test_nothing_is_counted_before_an_earlier_gateway_has_told(self):
        one = self.gateway(1)
        holder = one.connect()
        holder("SUBSCRIBE", "lock")
        with paused(one):
            asker = self.gateway(2).connect()
            self.assert_error(asker.pipeline(["MULTI"], ["PUBSUB", "NUMSUB", "lock"], ["EXEC"])[2][0], "^TRYAGAIN")
            asker.send(("PUBSUB", "NUMSUB", "lock"))
        self.assertEqual(asker.read(), ["lock", 1])


class Full(ServiceTest):
    limits = "keys = 16"

    def test_subscriptions_work_without_room_but_counts_do_not(self):
        one, asker = self.gateway(1), self.gateway(2).connect()
        subscriber = one.connect()
        subscriber.pipeline(*[("SUBSCRIBE", number) for number in range(30)])
        script = "EVAL", "return redis.call('pubsub', 'numsub', '29')", 0
        self.assert_error(asker(*script), "TRYAGAIN")
        self.assertIn("no room for this gateway's subscriptions", one.log())
        subscriber.pipeline(*[("UNSUBSCRIBE", number) for number in range(29)])
        eventually(lambda: not isinstance(asker(*script), Error))
        self.assertEqual(asker("PUBSUB", "CHANNELS"), ["29"])
