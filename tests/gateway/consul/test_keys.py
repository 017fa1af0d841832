"""Entries and transactions. tests/gateway/consul/differential.py compares more with Consul."""

from concurrent.futures import ThreadPoolExecutor

from base import ConsulTest
from harness.clients.consul import operation
from harness.faults import paused
from harness.waiting import eventually

SEMAPHORE_FLAGS = 16210313421097356768


class Keys(ConsulTest):
    def test_other_gateways_and_protocols_read_what_was_written(self):
        self.assertTrue(self.client.put(self.key, b"one", flags=SEMAPHORE_FLAGS))
        reply = self.peer("GET", "kv/" + self.key)
        entry = {"LockIndex": 0, "Key": self.key, "Flags": SEMAPHORE_FLAGS, "Value": "b25l"}
        self.assertEqual(reply.json, [{**entry, "CreateIndex": reply.index, "ModifyIndex": reply.index}])
        self.assertEqual(self.peer("GET", "kv/" + self.key, raw=True).body, b"one")
        self.assertEqual(self.native("get", "consul/" + self.key), "one")

    def test_a_put_that_changes_nothing_keeps_the_index(self):
        self.client.put(self.key, b"one", flags=1)
        before = self.client.get(self.key)
        self.peer.put(self.key, b"one", flags=1)
        self.assertEqual(self.client.get(self.key), before)
        self.peer.put(self.key, b"one")
        self.assertGreater(self.client.get(self.key)["ModifyIndex"], before["ModifyIndex"])
        self.assertEqual(self.internal_keys(), 0)

    def test_compare_and_set(self):
        self.assertEqual([self.client.put(self.key, cas=index) for index in [1, 0, 0]], [False, True, False])
        index = self.client.get(self.key)["ModifyIndex"]
        self.assertEqual([self.peer.put(self.key, b"x", cas=index) for _ in range(2)], [True, False])
        self.assertFalse(self.client.delete(self.key, cas=index))
        self.assertTrue(self.client.delete(self.key, cas=self.client.get(self.key)["ModifyIndex"]))
        self.assertIsNone(self.peer.get(self.key))

    def test_no_two_values_have_an_index_that_a_client_has_seen(self):
        def write(client):
            changes = [operation("set", self.key, b"%d %d" % (id(client), number)) for number in range(50)]
            return [client.txn(change)["Results"][0]["KV"]["ModifyIndex"] for change in changes]

        clients = [self.connect(gateway) for gateway in [self.gateway, self.other] * 4]
        with ThreadPoolExecutor(len(clients)) as pool:
            indexes = sum(pool.map(write, clients), [])
        self.assertEqual(len(set(indexes)), 400)

    def test_a_gateway_that_lags_gives_no_lock_to_a_second_holder(self):
        first, second = self.client.session(), self.client.session()
        for number in range(10):  # it may also hear of the change before it reads the request
            key = f"{self.key}{number}"
            self.assertIsNone(self.peer.get(key))
            with paused(self.other):
                self.peer.send("PUT", "kv/" + key, acquire=second)
                self.client.put(self.top + "filler", b"%d" % number)  # it has asked for the next change
                self.assertTrue(self.client.put(key, acquire=first))
            self.assertIs(self.peer.read().json, False)

    def test_a_native_put_keeps_the_record_and_a_native_deletion_voids_it(self):
        self.client.put(self.key, flags=7)
        self.native("put", "consul/" + self.key, "native")
        self.assertEqual(self.client.get(self.key)["Flags"], 7)
        with paused(self.gateway), paused(self.other):
            self.native("del", "consul/" + self.key)
            self.native("put", "consul/" + self.key, "again")
        self.assertEqual(self.client.get(self.key)["Flags"], 0)
        eventually(lambda: self.internal_keys() == 0)

    def test_a_write_frees_its_entry_from_a_native_lease(self):
        lease, session = self.native("lease", "grant", "1h"), self.client.session()
        for name, how in ("locked", {"acquire": session}), ("same", {}):
            self.native("put", "consul/" + self.top + name, "v", "--lease", lease)
            self.assertTrue(self.client.put(self.top + name, b"v", **how))
        self.native("lease", "revoke", lease)
        self.assertEqual(self.peer.get(self.top, keys=True), [self.top + "locked", self.top + "same"])

    def test_the_prefix_itself_is_no_entry(self):
        client = self.connect(self.another_gateway("prefix = bare/"))
        self.native("put", "bare/", "native")
        client.put("a")
        self.assertEqual(client.get("", keys=True), ["a"])
        self.assertEqual([entry["Key"] for entry in client.get("", recurse=True)], ["a"])

    def test_lists(self):
        names = [self.top + name for name in ["a", "a/b", "a/c/d", "b/", "b/x", "\u00e4 +?%"]]
        for name in names:
            self.client.put(name, b"x")
        self.assertEqual([entry["Key"] for entry in self.peer.get(self.top, recurse=True)], names)
        self.assertEqual(self.peer.get(self.top, keys=True), names)
        folded = [self.top + name for name in ["a", "a/", "b/", "\u00e4 +?%"]]
        self.assertEqual(self.peer.get(self.top, keys=True, separator="/"), folded)
        self.assertIsNone(self.peer.get(self.top + "c", keys=True))

    def test_a_tree_goes_with_its_records(self):
        for part in range(30):
            self.client.txn(*[operation("set", f"{self.key}/{part}/{each}", Flags=1) for each in range(128)])
        self.client.put(self.top + "other")
        self.assertEqual(len(self.peer.get(self.key, recurse=True)), 30 * 128)
        self.assertTrue(self.client.delete(self.key, recurse=True))
        self.assertEqual(self.peer.get(self.top, keys=True), [self.top + "other"])
        eventually(lambda: self.internal_keys() == 0)

    def test_names_of_all_lengths(self):
        session = self.client.session()
        names = [self.top + "x" * length for length in [*range(210, 230), 8000]]
        for name in names:
            self.assertTrue(self.client.put(name, b"x", acquire=session, flags=3))
        self.assertEqual({entry["Session"] for entry in self.peer.get(self.top, recurse=True)}, {session})
        self.peer.destroy(session)
        entries = self.client.get(self.top, recurse=True)
        self.assertEqual(
            [(each["Key"], each["Flags"], "Session" in each) for each in entries], [(name, 3, False) for name in names]
        )
        other = self.client.session()
        self.assertEqual({self.client.put(name, acquire=other) for name in names}, {False})

    def test_gateways_with_other_prefixes_see_other_keys(self):
        self.client.put(self.key)
        for settings in ["prefix = elsewhere/", "[mirror]\nprefix = team/"]:
            client = self.connect(self.another_gateway(settings))
            self.assertEqual(client.get("", keys=True), [])
            session = client.session()
            self.assertTrue(client.put("a", b"there", acquire=session))
            client.destroy(session)
            self.assertNotIn("Session", client.get("a"))
        self.assertEqual(self.native("get", "team/consul/a"), "there")


class Transactions(ConsulTest):
    def test_operations_see_the_earlier_ones(self):
        reply = self.client.txn(operation("set", self.key, b"one", Flags=SEMAPHORE_FLAGS), operation("get", self.key))
        entry = self.peer.get(self.key)
        self.assertEqual(reply, {"Results": [{"KV": {**entry, "Value": None}}, {"KV": entry}], "Errors": None})
        self.assertEqual(entry["Flags"], SEMAPHORE_FLAGS)

    def test_a_failed_one_reports_each_error_and_changes_nothing(self):
        self.client.put(self.key)
        before = self.client.get(self.top, recurse=True)
        operations = [operation("cas", self.key), operation("delete-tree", self.top), operation("get", self.key)]
        reply = self.client("PUT", "txn", operations + [operation("other", "a")])
        errors = [f'failed to set key "{self.key}", index is stale', f'key "{self.key}" doesn\'t exist']
        expected = [{"OpIndex": at, "What": what} for at, what in zip([0, 2, 3], errors + ['unknown KV verb "other"'])]
        self.assertEqual((reply.status, reply.json), (409, {"Results": None, "Errors": expected}))
        self.assertEqual(self.client.get(self.top, recurse=True), before)

    def test_a_tree_is_replaced_at_once(self):
        self.client.txn(*[operation("set", self.top + name, Flags=5) for name in "abc"])
        changes = [
            operation("delete-tree", self.top),
            operation("set", self.top + "b"),
            operation("set", self.top + "d"),
        ]
        results = self.client.txn(*changes, operation("get-tree", self.top))["Results"]
        entries = self.peer.get(self.top, recurse=True)
        self.assertEqual([result["KV"] for result in results[2:]], entries)
        self.assertEqual([(entry["Key"][-1], entry["Flags"]) for entry in entries], [("b", 0), ("d", 0)])
        self.assertEqual(entries[0]["CreateIndex"], entries[0]["ModifyIndex"])

    def test_a_tree_with_a_long_name_is_replaced_too(self):
        for length in range(222, 226):  # with the prefix. The cluster compares at most 223 bytes of a name
            tree = self.top.ljust(length - len("consul/"), "abcd"[length % 4])
            self.client.txn(*[operation("set", tree + name, b"old", Flags=5) for name in "ab"])
            self.client.txn(operation("delete-tree", tree), operation("set", tree + "b"))
            entries = self.peer.get(tree, recurse=True)
            self.assertEqual([(each["Key"], each["Flags"], each["Value"]) for each in entries], [(tree + "b", 0, None)])

    def test_one_that_only_reads_has_the_headers_of_a_read(self):
        self.client.txn(operation("set", self.key, Value=[0, 255]))
        reply = self.peer("PUT", "txn", [operation("get", self.key)])
        self.assertEqual(reply.json["Results"][0]["KV"]["Value"], "AP8=")
        self.assertEqual((reply.headers["X-Consul-KnownLeader"], reply.headers["X-Consul-LastContact"]), ("true", "0"))

    def test_a_write_is_fenced_by_its_session(self):
        session = self.client.session(LockDelay=0)
        fenced = [operation("check-session", self.key, Session=session), operation("set", self.top + "data")]
        self.assertIsNone(self.client.txn(operation("lock", self.key, Session=session), *fenced)["Errors"])
        with paused(self.gateway):
            self.client.send("PUT", "txn", [fenced[0], operation("set", self.top + "late")])
            self.peer.put(self.top + "filler")  # the paused gateway has asked for the next change
            self.peer.destroy(session)
        self.assertEqual(self.client.read().status, 409)
        self.assertIsNone(self.peer.get(self.top + "late"))

    def test_a_session_that_no_gateway_has_seen_end_fences_a_write(self):
        def leases():
            return {line.split()[0] for line in self.native("lease", "list").splitlines()}

        for number in range(5):  # it may also hear of the end before it reads the request
            key, before = f"{self.key}{number}", leases()
            session = self.client.session(LockDelay=0)
            (lease,) = leases() - before
            self.assertTrue(self.client.put(key, acquire=session))
            fenced = [operation("check-session", key, Session=session), operation("set", self.top + "late")]
            with paused(self.other):  # or it would release the lock, and so change the entry
                with paused(self.gateway):
                    self.client.send("PUT", "txn", fenced)
                    self.native("put", f"consul/{self.top}filler", str(number))
                    self.native("lease", "revoke", lease)
                self.assertEqual(self.client.read().status, 409)
        self.assertIsNone(self.peer.get(self.top + "late"))

    def test_the_limit_of_trees_counts_keys_that_give_no_result(self):
        for part in range(8):
            self.client.txn(*[operation("set", f"{self.key}/{part}/{each}") for each in range(128)])
        failing = [operation("delete-tree", self.key), operation("get", self.key)]
        for count, status in (64, 409), (65, 413):
            operations = failing + [operation("get-tree", self.key)] * count
            self.assertEqual(self.client("PUT", "txn", operations).status, status)

    def test_the_limit_of_operations(self):
        operations = [operation("set", f"{self.key}{number}") for number in range(129)]
        refusal = (413, "Transaction contains too many operations (129 > 128)")
        self.assertEqual(self.client("PUT", "txn", operations).refusal, refusal)
        self.assertEqual(len(self.client.txn(*operations[:128])["Results"]), 128)
