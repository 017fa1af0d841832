"""Nodes, their stats, and multi. tests/gateway/zookeeper/differential.py compares more with ZooKeeper."""

from concurrent.futures import ThreadPoolExecutor

from base import LONG_TIMEOUT, ZooKeeperTest
from harness.clients.zookeeper import EPHEMERAL, OPEN, SEQUENTIAL, Error, encode
from harness.faults import paused
from harness.waiting import eventually


class Nodes(ZooKeeperTest):
    def test_other_gateways_and_protocols_read_what_was_written(self):
        path, stat = self.client("create2", self.top + "/a", b"one")
        self.peer("sync")
        self.assertEqual(self.peer("get", path), (b"one", stat))
        self.assertEqual(self.native("get", "zookeeper" + path), "one")
        self.assertEqual((stat.mzxid, stat.pzxid, stat.length), (stat.czxid, stat.czxid, 3))

    def test_a_native_put_counts_as_set_data(self):
        before = self.client("exists", self.top, True)
        self.native("put", "zookeeper" + self.top, "native")
        self.assertEqual(self.client.take_events(), [("changed", self.top)])
        data, stat = self.client("get", self.top)
        self.assertEqual((data, stat.version, stat.czxid), (b"native", 1, before.czxid))
        self.assertGreater(stat.mzxid, before.mzxid)
        self.assertEqual(self.client("set", self.top, b"", 0), Error.BAD_VERSION)
        self.assertEqual(self.client("set", self.top, b"", 1).version, 2)

    def test_a_key_without_a_record_is_no_node(self):
        self.native("put", f"zookeeper{self.top}/bare", "old")
        self.client("sync")
        self.assertEqual(self.client("exists", self.top + "/bare"), Error.NO_NODE)
        self.assertEqual(self.client("children", self.top), [])
        self.assertEqual(self.client("create2", self.top + "/bare", b"new")[1].version, 0)
        self.assertEqual(self.client("set", self.top + "/bare", b"", 0).version, 1)

    def test_null_data_stays_null(self):
        self.client("set", self.top, None)
        self.assertIsNone(self.client("get", self.top)[0])
        self.client("set", self.top, b"")
        self.assertEqual(self.client("get", self.top)[0], b"")

    def test_the_nodes_that_always_exist(self):
        self.assertEqual(sorted(self.client("children", "/zookeeper")), ["config", "quota"])
        self.assertEqual(self.client("delete", "/zookeeper/quota"), Error.BAD_ARGUMENTS)
        self.assertEqual(self.client("create", "/"), Error.NODE_EXISTS)
        self.assertEqual(self.client("set", "/", b"root").version, 1)
        self.assertEqual(self.client("get", "/")[0], b"root")

    def test_a_parent_counts_its_children(self):
        child = self.client("create", self.top + "/a")
        born = self.client("exists", self.top)
        self.client("set", child, b"x")
        self.assertEqual(self.client("exists", self.top), born)
        self.assertEqual(self.client("delete", self.top), Error.NOT_EMPTY)
        self.client("delete", child)
        stat = self.client("exists", self.top)
        self.assertEqual((born.cversion, stat.cversion, stat.children), (1, 2, 0))
        self.assertGreater(stat.pzxid, born.pzxid)

    def test_a_parent_can_go_after_its_ephemeral_children(self):
        self.peer("create", self.top + "/a", b"", OPEN, EPHEMERAL)
        born = self.peer("exists", self.top)
        self.peer("close")
        self.client("sync")
        stat = self.client("exists", self.top)
        self.assertEqual((stat.cversion, stat.children), (2, 0))
        self.assertGreater(stat.pzxid, born.pzxid)
        self.assertEqual(self.another_gateway().connect()("exists", self.top)[:-1], stat[:-1])
        self.assertIsNone(self.client("delete", self.top))

    def test_a_busy_parent_gives_each_number_once_and_in_the_order_of_zxids(self):
        request = ("create2", self.top + "/n", b"", OPEN, SEQUENTIAL | EPHEMERAL)
        clients = [self.connect(gateway) for gateway in [self.gateway, self.other] * 3]
        with ThreadPoolExecutor(len(clients)) as pool:
            work = pool.map(lambda each: [each.pipeline(*[request] * 4) for _ in range(25)], clients)
            nodes = sorted(node for rounds in work for replies in rounds for node in replies)
        self.assertEqual([int(path[-10:]) for path, _ in nodes], list(range(600)))
        zxids = [stat.czxid for _, stat in nodes]
        self.assertEqual(zxids, sorted(set(zxids)))

    def test_ten_thousand_requests_at_once_keep_their_order(self):
        paths = [f"{self.top}/{number}" for number in range(10_000)]
        self.assertEqual(self.client.pipeline(*[("create", path) for path in paths]), paths)
        self.assertEqual(self.client("count", self.top), len(paths))

    def test_names_of_all_lengths(self):
        paths = [self.top + "/" + "x" * length for length in [*range(200, 240), 1000, 16000]]
        for path in paths:
            self.assertEqual(self.client("create", path, b"data"), path)
            self.assertEqual(self.client("create", path + "/c"), path + "/c")
        for client in [self.client, self.another_gateway(LONG_TIMEOUT).connect()]:
            self.assertEqual(client("count", self.top), 2 * len(paths))
            for path in paths:
                self.assertEqual(client("get", path)[0], b"data")
                self.assertEqual(client("children", path), ["c"])
        for path in paths:
            self.assertEqual(self.client.pipeline(("delete", path + "/c"), ("delete", path)), [None] * 2)
        self.assertEqual(self.client("count", self.top), 0)
        self.assertEqual(self.client("create", "/" + "x" * 16384), Error.BAD_ARGUMENTS)

    def test_the_largest_data(self):
        data = bytes(range(256)) * 4090
        self.assertEqual(self.client("set", self.top, data).length, len(data))
        self.peer("sync")
        self.assertEqual(self.peer("get", self.top)[0], data)

    def test_gateways_with_other_prefixes_see_other_trees(self):
        for settings in ["prefix = elsewhere/", "[mirror]\nprefix = team/"]:
            client = self.another_gateway(LONG_TIMEOUT + settings).connect()
            self.assertEqual(client("children", "/"), ["zookeeper"])
            self.assertEqual(client("create", "/a", b"there", OPEN, EPHEMERAL), "/a")
            self.assertEqual(client("ephemerals"), ["/a"])
        self.assertEqual(self.native("get", "team/zookeeper/a"), "there")

    def test_an_empty_container_goes_only_after_it_has_had_a_child(self):
        client = self.another_gateway(LONG_TIMEOUT + "container_check = 100ms").connect()
        unused, used, full = (f"{self.top}/{name}" for name in ["unused", "used", "full"])
        client.pipeline(*[("create_container", path) for path in [unused, used, full]])
        client.pipeline(("create", full + "/a"), ("create", used + "/a"), ("delete", used + "/a"))
        eventually(lambda: client("exists", used) == Error.NO_NODE)
        self.assertEqual(sorted(client("children", self.top)), ["full", "unused"])

    def test_what_is_refused(self):
        ttl = ("create_ttl", self.top + "/a", b"", OPEN, 5, 1000)
        self.assertEqual(self.client(*ttl), Error.UNIMPLEMENTED)
        self.assertEqual(self.client("create", "/zookeeper/quota/a"), Error.UNIMPLEMENTED)
        self.assertEqual(self.client("reconfig"), Error.RECONFIG_DISABLED)
        self.client.socket.sendall(encode("b", encode("ii", 7, 16)))  # a reconfig without its fields
        self.assertEqual(self.client.read_packet()[12:], encode("i", Error.MALFORMED.value))
        self.assertEqual(self.client("sasl", b""), Error.AUTH_FAILED)
        self.assert_closed(self.client)


class Lag(ZooKeeperTest):
    """The other gateway gets a request before it has heard of a change."""

    def late(self, request, change):
        self.peer("sync")
        with paused(self.other):
            self.peer.send(request)
            self.native("put", "elsewhere", "")  # only this is on its way to the paused gateway
            change()
        return self.peer.read()

    def test_a_node_with_a_new_child_stays(self):
        reply = self.late(("delete", self.top), lambda: self.client("create", self.top + "/a"))
        self.assertEqual(reply, Error.NOT_EMPTY)

    def test_a_deleted_node_gets_no_child(self):
        self.assertEqual(self.late(("create", self.top + "/a"), lambda: self.client("delete", self.top)), Error.NO_NODE)

    def test_a_check_notices_a_native_put(self):
        for version in range(20):  # sometimes the gateway hears of the put first, and needs no guard
            multi = ("multi", [("check", self.top, version), ("create", self.top + "/a")])
            reply = self.late(multi, lambda: self.native("put", "zookeeper" + self.top, "native"))
            self.assertEqual(reply, [Error.BAD_VERSION, Error.NOT_TRIED])
            self.assertEqual(self.peer("exists", self.top).version, version + 1)

    def test_a_stat_counts_no_child_whose_session_has_ended(self):
        for request in [("set", self.top, b""), ("set_acl", self.top, OPEN)]:
            owner = self.connect(self.gateway)
            owner("create", self.top + "/a", b"", OPEN, EPHEMERAL)
            self.assertEqual(self.late(request, lambda: owner("close")).children, 0)

    def test_a_node_whose_last_child_has_ended_is_empty_also_in_a_batch(self):
        self.client("create", self.top + "/a", b"", OPEN, EPHEMERAL)
        self.peer("sync")
        with paused(self.other):
            self.peer.send(("delete", self.top), ("set", "/zookeeper/quota", b""))
            self.native("put", "elsewhere", "")
            self.client("close")
        self.assertIsNone(self.peer.read())


class Multi(ZooKeeperTest):
    def test_a_failed_one_has_all_results_and_fires_no_watch(self):
        self.client("children", self.top, True)
        child = self.top + "/a"
        results = self.client("multi", [("create", child), ("check", child, 7), ("delete", child)])
        self.assertEqual(results, [Error.ROLLED_BACK, Error.BAD_VERSION, Error.NOT_TRIED])
        self.assertEqual(self.client.take_events(), [])
        self.assertEqual(self.client("exists", self.top).cversion, 0)

    def test_a_node_is_created_and_set_with_one_zxid(self):
        child = self.top + "/a"
        _, stat = self.client("multi", [("create", child), ("set", child, b"x", 0)])
        self.assertEqual((stat.version, stat.mzxid), (1, stat.czxid))
        self.assertEqual(self.client("get", child), (b"x", stat))
        self.assertEqual(self.client("set", child, b"y", 1).version, 2)

    def test_a_node_that_is_created_and_deleted_has_had_a_zxid_of_its_own(self):
        zxids = [self.client("set", self.top, b"").mzxid]
        for _ in range(2):
            (_, stat), _ = self.client("multi", [("create2", self.top + "/a"), ("delete", self.top + "/a")])
            self.assertGreater(stat.czxid, zxids[-1])
            self.assertEqual(stat.czxid, self.client("exists", self.top).pzxid)
            zxids.append(stat.czxid)
        fresh = self.another_gateway().connect()
        self.assertLessEqual(fresh("exists", self.top).pzxid, fresh.zxid)

    def test_the_mode_decides_what_it_creates(self):
        fields = self.top + "/a", b"", OPEN
        self.assertEqual(self.client("multi", [("create", *fields, 5)]), Error.MALFORMED)
        self.assertEqual(self.client("multi", [("create", *fields[:2], None, 0)]), Error.MALFORMED)
        self.assertEqual(self.client("multi", [("create_ttl", *fields, 5, 1000)]), [Error.UNIMPLEMENTED])
        self.assertEqual(self.client("multi", [("create_ttl", *fields, 7, 1000)]), [Error.BAD_ARGUMENTS])
        self.assertEqual(self.client("multi", [("create_ttl", *fields, 0, 1000)]), [fields[0]])

    def test_a_node_that_is_replaced_is_a_new_one(self):
        old = self.client("set", self.top, b"x")
        self.client("multi", [("delete", self.top), ("create", self.top, b"new")])
        data, stat = self.client("get", self.top)
        self.assertEqual((data, stat.version), (b"new", 0))
        self.assertGreater(stat.czxid, old.mzxid)

    def test_a_thousand_deletions_fit_and_more_are_refused_as_a_whole(self):
        paths = [f"{self.top}/{number}" for number in range(5000)]
        self.client.pipeline(*[("create", path) for path in paths])
        deletions = [("delete", path, 0) for path in paths]
        self.assertIn(Error.BAD_ARGUMENTS, self.client("multi", deletions))
        self.assertEqual(self.client("exists", self.top).children, 5000)
        self.assertEqual(self.client("multi", deletions[:1000]), [None] * 1000)
        self.assertEqual(self.client("exists", self.top).children, 4000)

    def test_each_read_of_a_multi_has_its_own_result(self):
        requests = [("children", self.top), ("get", "/missing"), ("get", self.top)]
        self.assertEqual(self.client("multi_read", requests), self.client.pipeline(*requests))
