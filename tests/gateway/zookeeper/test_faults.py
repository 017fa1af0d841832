"""Sessions while gateways, nodes and the network fail."""

import itertools
import statistics
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from base import LONG_TIMEOUT
from harness.cases import ClusterTest
from harness.clients.zookeeper import EPHEMERAL, OPEN, SEQUENTIAL, Error, ask, encode
from harness.faults import cut_off, paused
from harness.network import needs_own_network
from harness.waiting import TIMEOUT_S, eventually

SESSION_S = 6
BEYOND_S = SESSION_S * 5 / 4 + 1  # a session that nobody renews has ended by then
NOT_FOUND = 10  # an exit status


class FaultTest(ClusterTest):
    settings = "[limits]\nhistory = 4MiB"

    def gateway(self, **how):
        """It asks no other one for its history, since that may be dead."""
        settings = LONG_TIMEOUT + "min_timeout = 1s\n[service]\nhistory_timeout = 0s"
        return self.start_gateway("zookeeper", settings=settings, **how)

    def connect(self, gateway, **how):
        """Tries again while the gateway cannot serve."""

        def connected():
            with suppress(EOFError):
                return ClusterTest.connect(self, gateway, **how)

        return eventually(connected, "a session")

    def resume(self, gateway, old):
        client = self.connect(gateway, session=old.session, zxid=old.zxid)
        self.assertEqual(client.session, old.session, "the session has expired")
        return client

    def assert_closed(self, connection):
        self.assertRaises(EOFError, connection.read_packet)

    def holder(self, gateway, timeout_s=SESSION_S):
        client = self.connect(gateway, timeout_ms=timeout_s * 1000)
        self.assertEqual(client("create", "/lock", b"", OPEN, EPHEMERAL), "/lock")
        return client

    def keep(self, client, gateway, seconds):
        """Pings for so long, and connects again if it must."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            try:
                client("ping")
            except (EOFError, ConnectionError):
                client = self.resume(gateway, client)
            time.sleep(0.2)
        return client

    def assert_holds(self, client):
        self.assertEqual(client("set", "/lock", b"still").owner, client.session.id)

    def is_free(self):
        return self.cluster.run("get", "zookeeper/lock").returncode == NOT_FOUND


class Survival(FaultTest):
    size = 3

    def test_the_death_of_its_gateway_and_of_the_leader(self):
        first, second, leader = self.gateway(), self.gateway(), self.cluster.leader()
        client = self.holder(first)
        first.kill()
        self.cluster.kill(leader)
        self.assert_holds(self.keep(self.resume(second, client), second, BEYOND_S))

    def test_a_pause_of_all_nodes(self):
        gateway = self.gateway()
        client = self.holder(gateway)
        with paused(*self.cluster.nodes.values()):
            time.sleep(BEYOND_S)
        self.assert_holds(self.resume(gateway, client))

    def test_a_restart_of_all_nodes_and_gateways(self):
        gateway = self.gateway(ttl="3s")  # the next one waits until this one has left the registry
        client = self.holder(gateway)
        self.cluster.kill()
        gateway.kill()
        time.sleep(BEYOND_S)
        self.cluster.start()
        self.assert_holds(self.resume(self.gateway(), client))


class Belief(FaultTest):
    def test_a_gateway_that_is_cut_off_falls_silent_in_time(self):
        gateway, canary = self.gateway(), self.connect(self.gateway())
        client, answered = self.holder(gateway), time.monotonic()
        deadline = answered + TIMEOUT_S
        canary("sync")
        self.enterContext(cut_off(gateway))
        with suppress(EOFError, ConnectionError):
            while canary("exists", "/lock") != Error.NO_NODE and time.monotonic() < deadline:
                asked = time.monotonic()
                client("ping")
                answered = asked
                time.sleep(0.01)
        eventually(lambda: canary("exists", "/lock") == Error.NO_NODE)
        self.assertGreater(time.monotonic() - answered, SESSION_S * 2 / 3)
        self.assertEqual(gateway.metric("zookeeper_uncertain_total"), 1)

    def test_a_gateway_that_is_cut_off_sends_clients_with_long_timeouts_away(self):
        gateway, other = self.gateway(ttl="5s"), self.gateway()
        client = self.holder(gateway, 600)
        self.enterContext(cut_off(gateway))
        self.assert_closed(client)
        self.assertEqual((ask(gateway.port, "ruok"), ask(gateway.port, "isro")), ("", "null"))
        self.assertRaises(EOFError, gateway.connect, session=client.session)
        self.assert_holds(self.resume(other, client))

    def test_a_gateway_that_was_paused_answers_nothing(self):
        gateway = self.gateway()
        client = self.holder(gateway, 3)
        with paused(gateway):
            self.enterContext(cut_off(gateway))  # so that it does not hear of the end
            client.send(("ping",), ("get", "/lock"))
            eventually(self.is_free)
        self.assert_closed(client)

    def leave_unread(self, gateway, client):
        """Asks for more than the sockets take, and makes the gateway end the connection."""

        def produced():
            return gateway.metric("sent_bytes_total") + gateway.metric("response_bytes")

        client("set", "/lock", bytes(500_000))
        client.send(*[("get", "/lock")] * 40)
        client.socket.sendall(encode("i", -5))
        eventually(lambda: produced() > 40 * 500_000 or self.is_free())

    def test_a_slow_reader_does_not_get_the_rest_of_an_ended_connection(self):
        gateway, timeout_s = self.gateway(), 30  # after the whole timeout, it loses its connection in any case
        client = self.holder(gateway, timeout_s)
        self.leave_unread(gateway, client)
        for _ in range(8):  # so that the gateway writes again after the end
            client.read()
        time.sleep(timeout_s * 2 / 3)  # a byte would now make it believe for longer than its lease lasts
        with self.assertRaises(EOFError):
            for _ in range(32):
                client.read()

    def test_a_client_that_never_reads_its_last_replies_loses_its_connection(self):
        gateway = self.gateway()
        self.leave_unread(gateway, self.holder(gateway))
        eventually(lambda: gateway.metric("zookeeper_connections") == 0)


class Losses(FaultTest):
    def test_a_write_with_an_unknown_outcome_closes_the_connection(self):
        gateway, other = self.gateway(timeout="3s"), self.gateway()
        client = self.holder(gateway, 600)
        self.enterContext(cut_off(gateway, only_answers=True))
        client.send(("create", "/once-", b"", OPEN, SEQUENTIAL), ("get", "/lock"))
        self.assert_closed(client)
        self.assertEqual(gateway.metric("zookeeper_unknown_total"), 1)
        self.assertEqual(sum(name.startswith("once-") for name in self.resume(other, client)("children", "/")), 1)

    def test_a_mirror_that_is_reset_closes_connections_and_watches_catch_up(self):
        gateway, writer = self.gateway(), self.connect(self.gateway())
        writer.pipeline(*[("create", path) for path in ["/filler", "/set", "/deleted", "/parent", "/calm"]])
        client = self.holder(gateway, 600)
        data, missing, parents = ["/set", "/deleted", "/calm"], ["/created"], ["/parent"]
        client("set_watches", client.zxid, data, missing, parents)
        with paused(gateway):
            writer("set", "/filler", bytes(10**6))  # what is on its way to the gateway has only this
            writer.pipeline(("set", "/set", b""), ("delete", "/deleted"))
            writer.pipeline(("create", "/created"), ("create", "/parent/child"))
            for _ in range(6):
                writer("set", "/filler", bytes(10**6))
        self.assert_closed(client)
        self.assertEqual(gateway.metric("mirror_reloads_total"), 1)
        back = self.resume(gateway, client)
        back("set_watches", client.zxid, data, missing, parents)
        missed = [("changed", "/set"), ("deleted", "/deleted"), ("created", "/created"), ("children", "/parent")]
        self.assertEqual(back.take_events(), missed)
        writer("set", "/calm", b"")
        self.assertEqual(back.take_events(), [("changed", "/calm")])
        self.assert_holds(back)

    def test_ephemeral_nodes_end_while_no_gateway_runs(self):
        gateway = self.gateway()
        old = self.holder(gateway, 3)
        old.pipeline(("create", "/parent"), ("create", "/parent/child", b"", OPEN, EPHEMERAL))
        gateway.kill()
        eventually(self.is_free)
        gateway = self.gateway()
        self.assertEqual(self.connect(gateway, session=old.session).timeout_ms, 0)
        client = self.connect(gateway)
        children, stat = client("children2", "/parent")
        self.assertEqual((children, stat.cversion, client("exists", "/lock")), ([], 2, Error.NO_NODE))
        self.assertGreater(stat.pzxid, old.zxid)
        self.assertIsNone(client("delete", "/parent"))

    def test_a_restore_ends_sessions_and_keeps_nodes(self):
        gateway = self.gateway()
        old = self.holder(gateway, 600)
        old.pipeline(("create", "/kept", b"old"), ("set", "/kept", b"saved"), ("create", "/kept/child"))
        saved = old.pipeline(("get", "/kept"), ("children", "/kept"), ("get_acl", "/kept"))
        self.native("snapshot", "save", self.cluster.folder / "backup")
        old.pipeline(("set", "/kept", b"lost"), ("create", "/lost"))
        self.cluster.restore(self.cluster.folder / "backup", "--lock-delay", "600s")
        self.assert_closed(old)
        for each in gateway, self.gateway():
            self.assertEqual(self.connect(each, session=old.session, zxid=old.zxid).timeout_ms, 0)
            client = self.connect(each, zxid=old.zxid)
            self.assertEqual(client.pipeline(("get", "/kept"), ("children", "/kept"), ("get_acl", "/kept")), saved)
            self.assertEqual(client("exists", "/lost"), Error.NO_NODE)
            self.connect(each).send(("create", "/other", b"", OPEN, EPHEMERAL))
            eventually(lambda: each.metric("zookeeper_delayed_total") == 1)
            self.assertEqual(client("exists", "/other"), Error.NO_NODE)
        self.assertEqual(client("exists", "/lock").owner, old.session.id)  # until its timeout has passed
        path, stat = client("create2", "/kept/next-", b"", OPEN, SEQUENTIAL)
        self.assertEqual(path, "/kept/next-0000000001")
        self.assertGreater(stat.czxid, old.zxid)

    def test_a_session_outlasts_a_power_failure_after_which_one_gateway_comes_late(self):
        gateways = [self.gateway(ttl="5s") for _ in range(2)]
        old = self.holder(gateways[0], 3)
        self.cluster.kill()
        for gateway in gateways:
            gateway.kill()
        self.cluster.start()
        time.sleep(4)
        self.assert_holds(self.resume(self.gateway(ttl="5s"), old))

    def test_a_client_that_waits_for_the_lock_delay_gets_signs_without_a_ping(self):
        self.native("snapshot", "save", self.cluster.folder / "backup")
        self.cluster.restore(self.cluster.folder / "backup", "--lock-delay", "600s")
        client = self.connect(self.gateway(), timeout_ms=SESSION_S * 1000)
        client.send(("create", "/lock", b"", OPEN, EPHEMERAL))
        for _ in range(6):  # for longer than its timeout
            self.assertEqual(client.read_packet()[:4], encode("i", -2))

    def test_an_ephemeral_node_waits_for_the_lock_delay_and_pings_pass(self):
        self.native("snapshot", "save", self.cluster.folder / "backup")
        began = time.monotonic()
        self.cluster.restore(self.cluster.folder / "backup", "--lock-delay", "8s")
        gateway = self.gateway()
        client = self.connect(gateway)
        client.send(("create", "/lock", b"", OPEN, EPHEMERAL))
        eventually(lambda: gateway.metric("zookeeper_delayed_total") == 1)
        self.assertIsNone(client("ping"))
        self.assertEqual(client.read(), "/lock")
        self.assertGreater(time.monotonic() - began, 8)


class Full(FaultTest):
    keys = 100
    settings = f"[limits]\nhistory = 4MiB\nkeys = {keys}"

    def test_a_full_cluster_refuses_only_what_needs_room(self):
        gateway, other = self.gateway(), self.gateway()
        filler, client = self.connect(gateway), self.holder(gateway)
        replies = filler.pipeline(*[("create", f"/{number}") for number in range(self.keys)])
        self.assertEqual((replies[0], replies[-1]), ("/0", Error.QUOTA_EXCEEDED))
        self.cluster.run("put", "last", "1")  # a node needs two keys
        self.assertEqual(client("exists", "/0").version, 0)
        with other.counting("renewals") as rises:
            client = self.keep(self.resume(other, client), other, SESSION_S / 2)
        self.assertGreater(rises[0], 1)
        self.assert_holds(client)
        self.assertIsNone(client("delete", "/0"))
        self.assertEqual(client("create", "/again"), "/again")
        self.assertIsNone(client("close"))

    def test_a_new_client_reads_and_makes_room_and_then_has_an_ordinary_session(self):
        filler = self.connect(self.gateway())
        filler.pipeline(*[("create", f"/{number}") for number in range(self.keys)])
        self.cluster.run("put", "last", "1")  # a node needs two keys
        gateway = self.gateway()
        client, leaver = self.connect(gateway, timeout_ms=40000), self.connect(gateway)
        self.assertEqual(gateway.metric("zookeeper_unstored_total"), 2)
        self.assertEqual(client("exists", "/0").version, 0)
        self.assertEqual(client("create", "/lock", b"", OPEN, EPHEMERAL), Error.QUOTA_EXCEEDED)
        self.assertEqual(client("set", "/0", b""), Error.QUOTA_EXCEEDED)
        self.assertIn("it can only read and delete", gateway.log())
        self.assertEqual(self.connect(gateway, session=leaver.session).timeout_ms, 0)

        self.assertEqual(client.pipeline(*[("delete", f"/{number}") for number in range(9)]), [None] * 9)
        self.assertEqual(client("create", "/lock", b"", OPEN, EPHEMERAL), "/lock")
        self.assertIsNone(self.resume(gateway, client)("close"))
        self.assertEqual(self.connect(gateway)("exists", "/lock"), Error.NO_NODE)


@needs_own_network
class Herd(FaultTest):
    def test_clients_behind_a_crowded_link_stay_connected(self):
        gateway = self.start_gateway("zookeeper", settings=LONG_TIMEOUT + "[limits]\nbuffers = 64MiB")
        for command in [
            "ip link set lo mtu 1500",
            "tc qdisc add dev lo root handle 1: htb",
            "tc class add dev lo parent 1: classid 1:1 htb rate 100mbit burst 1mb",
            f"tc filter add dev lo parent 1: protocol ip u32 match ip sport {gateway.port} 0xffff flowid 1:1",
        ]:
            subprocess.run(command.split(), check=True, capture_output=True)
        clients = [self.connect(gateway) for _ in range(200)]
        clients[0]("create", "/config", bytes(900_000))
        with ThreadPoolExecutor(len(clients)) as pool:
            lengths = pool.map(lambda client: len(client("get", "/config")[0]), clients)
            time.sleep(1)
            with paused(gateway):  # as on a busy machine, the kernel sends all that it has
                time.sleep(3)
            self.assertEqual(set(lengths), {900_000})
        self.assertGreater(gateway.metric("reads_postponed_total"), 0)


class Fairness(FaultTest):
    @staticmethod
    def crowd(clients, is_over):
        """Each client always has changes waiting at its gateway."""
        pairs = [[("create", f"/busy/{number}"), ("delete", f"/busy/{number}")] for number in range(len(clients))]
        for client, pair in zip(clients, pairs):
            client.send(*pair * 20)
        for client, pair in itertools.cycle(zip(clients, pairs)):
            if is_over.is_set() or [client.read(), client.read()] != [pair[0][1], None]:
                return
            client.send(*pair)

    def test_a_lone_client_gets_its_turns_on_a_busy_parent(self):
        quiet, crowded, third, is_over = self.gateway(), self.gateway(), self.gateway(), threading.Event()
        lone = self.connect(quiet)
        lone("create", "/busy")
        clients = [self.connect(gateway) for gateway in [crowded] * 24 + [third] * 2]
        crowd = threading.Thread(target=self.crowd, args=[clients, is_over])
        crowd.start()
        self.addCleanup(crowd.join)
        self.addCleanup(is_over.set)
        numbers = []
        while len(numbers) < 100 or min(client.xid for client in clients) < 200:
            path = lone("create", "/busy/lone-", b"", OPEN, SEQUENTIAL)
            numbers.append(int(path[-10:]))
            self.assertIsNone(lone("delete", path))
            self.assertTrue(crowd.is_alive())
        # With equal shares, each other client would have created one node in between.
        overtakers = statistics.median(later - earlier - 1 for earlier, later in itertools.pairwise(numbers))
        self.assertLess(overtakers, 10 * len(clients))
