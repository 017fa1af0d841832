"""Clients that wait for an element of a list, or for messages."""
import time

from base import RedisTest
from harness.faults import paused
from harness.waiting import eventually


class Waiting(RedisTest):
    def block(self, gateway, *command):
        before, client = gateway.metric("redis_blocked"), gateway.connect()
        client.send(command)
        self.await_waiters(gateway, before + 1)
        return client

    def await_waiters(self, gateway, count):
        """An element wakes all waiters. Those that do not get it may still be running after the reply to the first."""
        eventually(lambda: gateway.metric("redis_blocked") == count)

    def subscribe(self, gateway, *command, instance=0):
        client = gateway.connect(instance)
        self.assertEqual(client(*command)[2], 1)
        return client

    def test_each_element_goes_to_one_waiter_in_their_order(self):
        waiters = [self.block(self.other, "BLPOP", "none", "list", 0) for _ in range(5)]
        self.client("RPUSH", "list", 0, 1)
        self.assertEqual([waiter.read()[1] for waiter in waiters[:2]], ["0", "1"])
        for number in 2, 3, 4:
            self.await_waiters(self.other, len(waiters) - number)
            self.client("RPUSH", "list", number)
            self.assertEqual(waiters[number].read(), ["list", str(number)])

    def test_a_waiter_does_not_sleep_through_a_signal_that_has_expired(self):
        signal = "EVAL", "redis.call('lpush', 'signal', 1) redis.call('pexpire', 'signal', ARGV[1])", 0
        waiters = [self.block(self.other, "BLPOP", "signal", 0) for _ in range(3)]
        for waiter, left in zip(waiters, (2, 1)):
            self.client(*signal, 600000)
            self.assertEqual(waiter.read(), ["signal", "1"])
            self.await_waiters(self.other, left)
        with paused(self.other):
            self.client(*signal, 1)
            eventually(lambda: self.client("EXISTS", "signal") == 0)
        self.assertIsNone(waiters[2].read())

    def test_a_waiter_that_was_woken_in_vain_keeps_its_place(self):
        first = self.block(self.gateway, "BLPOP", "other", "list", 0)
        second = self.block(self.gateway, "BLPOP", "list", 0)
        self.assertEqual([self.client("SET", "other", "no list"), self.client("EXISTS", "other")], ["OK", 1])
        self.await_waiters(self.gateway, 2)
        self.client("RPUSH", "list", 1, 2)
        self.assertEqual([first.read()[1], second.read()[1]], ["1", "2"])

    def test_a_timeout_and_the_commands_behind_it(self):
        began = time.monotonic()
        self.assertEqual(self.client.pipeline(["INCR", "n"], ["BRPOP", "list", 0.1], ["INCR", "n"]), [1, None, 2])
        self.assertGreaterEqual(time.monotonic() - began, 0.1)

    def test_a_waiter_that_has_left_takes_nothing(self):
        self.block(self.gateway, "BLPOP", "list", 0).close()
        self.await_waiters(self.gateway, 0)
        self.client("RPUSH", "list", 1)
        self.assertEqual(self.client("LLEN", "list"), 1)

    def test_messages_reach_all_gateways_in_their_order(self):
        exact = self.subscribe(self.other, "SUBSCRIBE", "news")
        pattern = self.subscribe(self.gateway, "PSUBSCRIBE", "n*")
        elsewhere = self.subscribe(self.other, "PSUBSCRIBE", "*", instance=1)
        texts = ["", "\0\r\n", "x" * 500000, *map(str, range(1000))]
        self.client.pipeline(*[("PUBLISH", "news", text) for text in texts])
        self.assertEqual([exact.read() for _ in texts], [["message", "news", text] for text in texts])
        self.assertEqual([pattern.read() for _ in texts], [["pmessage", "n*", "news", text] for text in texts])
        self.gateway.connect(1)("PUBLISH", "c" * 1000, "own")
        self.assertEqual(elsewhere.read(), ["pmessage", "*", "c" * 1000, "own"])

    def test_the_work_for_patterns_has_limits(self):
        for command in ["PUBLISH", "c" * 2049, 1], ["SUBSCRIBE", "c" * 2049]:
            self.assert_error(self.client(*command), "channel 2 KiB")
        patterns = [f"*{'?' * 125}{number:03}*" for number in range(129)]
        replies = self.client.pipeline(*[("PSUBSCRIBE", pattern) for pattern in patterns])
        self.assert_error(replies[-1], "too many patterns")
        self.assertEqual(self.client("PSUBSCRIBE", "simple*")[2], 129)
        self.assertEqual(self.client("PSUBSCRIBE", patterns[0])[2], 129)
        self.assertEqual(self.client("RESET"), "RESET")
        self.assertEqual(self.client("PSUBSCRIBE", patterns[-1])[2], 1)

    def test_a_message_commits_with_its_script(self):
        subscriber = self.subscribe(self.other, "SUBSCRIBE", "news")
        self.assert_error(self.client("EVAL", "redis.call('publish', 'news', 1) while true do end", 0), "^BUSY")
        self.client("EVAL", "redis.call('publish', 'news', 2) redis.call('set', 'key', 2)", 0)
        self.assertEqual(subscriber.read(), ["message", "news", "2"])
        self.assertEqual(self.other.connect()("GET", "key"), "2")

    def test_a_stopping_gateway_ends_those_who_wait(self):
        gateway = self.another_gateway()
        clients = self.block(gateway, "BLPOP", "list", 0), self.subscribe(gateway, "SUBSCRIBE", "news")
        gateway.terminate()
        for client in clients:
            self.assert_closed(client)
        self.assertEqual(gateway.wait(), 0)
