"""A gateway that has lost the cluster says so, and sends its clients away."""
from contextlib import suppress

from base import ServiceTest
from harness.clients.etcd import GOAWAY, PREFACE, SETTINGS, frame
from harness.clients.redis import Error
from harness.faults import paused
from harness.waiting import eventually


def greet_with_http2(gateway):
    connection = gateway.connect(protocol="etcd").connect()
    connection.sendall(PREFACE + frame(SETTINGS, 0, 0))
    return connection.makefile("rb")


def types_of_frames(file):
    while head := file.read(9):
        file.read(int.from_bytes(head[:3], "big"))
        yield head[3]


def ask(gateway, *words):
    """A connection is sent away when it is some seconds old."""

    def answer():
        with suppress(EOFError, ConnectionResetError):
            return gateway.connect()(*words)

    return eventually(answer, f"an answer to {words}")


class Faults(ServiceTest):
    def test_it_sends_clients_away_until_a_leader_answers(self):
        gateway, _ = self.gateway(1, ttl="5s"), self.gateway(2)
        idle, subscriber, caching = (gateway.connect() for _ in range(3))
        subscriber("SUBSCRIBE", "news")
        caching.pipeline(("HELLO", 3), ("CLIENT", "TRACKING", "ON"), ("GET", "key"))
        frames = types_of_frames(greet_with_http2(gateway))
        next(frames)
        with paused(self.cluster.nodes[1]):
            for client in idle, subscriber, caching:
                self.assert_closed(client)
            self.assertIn(GOAWAY, frames)
            self.assert_error(ask(gateway, "PING"), "^MASTERDOWN")
            self.assertEqual(ask(gateway, "ROLE")[0], "slave")
            self.assertIn("role:slave\r\nmaster_link_status:down", ask(gateway, "INFO"))
            self.assert_closed(gateway.connect())  # one that has come back
        eventually(lambda: not isinstance(ask(gateway, "PING"), Error))
        self.assertEqual(ask(gateway, "ROLE")[0], "master")

    def test_hello_fails_if_there_is_another_gateway(self):
        """Otherwise Lettuce never asks its next Sentinel."""
        gateway, _ = self.gateway(1), self.gateway(2)
        eventually(lambda: gateway.connect()("SENTINEL", "SENTINELS", "mymaster"))
        with paused(self.cluster.nodes[1]):
            eventually(lambda: gateway.metric("has_leader") == 0)
            client = gateway.connect()
            self.assert_error(client("HELLO", 3), "^LOADING")
            self.assert_closed(client)
        eventually(lambda: not isinstance(gateway.connect()("HELLO", 3), Error))

    def test_an_outage_within_the_ttl_closes_nothing(self):
        gateway = self.gateway(1)
        subscriber = gateway.connect()
        subscriber("SUBSCRIBE", "news")
        with paused(self.cluster.nodes[1]):
            eventually(lambda: gateway.metric("has_leader") == 0)
            self.assertNotIsInstance(gateway.connect()("HELLO", 3), Error)  # there is no other gateway
        self.assertEqual(gateway.connect()("PUBLISH", "news", "back"), 1)
        self.assertEqual(subscriber.read(), ["message", "news", "back"])
        self.assertEqual(gateway.metric("clients_sent_away_total"), 0)
