"""The gateways know each other, and etcd's clients learn them from the list of members."""
from base import ServiceTest
from harness.faults import paused
from harness.waiting import eventually


class Members(ServiceTest):
    def test_a_lease_names_the_host_of_its_client(self):
        self.gateway(1).post("lease/grant", TTL=60)
        newest = max((line.split()[0] for line in self.native("lease", "list").splitlines()), key=int)
        self.assertIn("host=127.0.0.1", self.native("lease", "ttl", newest, "--holder"))

    def test_the_metrics_are_right_as_soon_as_it_is_ready(self):
        for number in 1, 2, 3:
            gateway = self.gateway(number)
            self.assertEqual((gateway.metric("has_leader"), gateway.metric("mirror_open")), (1, 1))

    def test_all_gateways_are_members_until_they_stop(self):
        one, two = self.gateway(1), self.gateway(2, "[etcd]\nname = two")
        self.assertEqual((one.members(), two.members()), ([one.url, two.url], [two.url, one.url]))
        members = one.post("cluster/member/list")["members"]
        statuses = [gateway.post("maintenance/status") for gateway in (one, two)]
        self.assertEqual([member["ID"] for member in members], [each["header"]["member_id"] for each in statuses])
        self.assertEqual({each["leader"] for each in statuses}, {members[0]["ID"]})
        self.assertEqual(members[1]["name"], "two")

        one.kill()  # its successor does not wait for the end of its lease
        one = self.gateway(1)
        eventually(lambda: two.metric("gateways") == 2)
        self.assertEqual(two.members(), [two.url, one.url])
        one.stop()
        eventually(lambda: two.members() == [two.url])

    def test_a_client_learns_only_addresses_that_suit_it(self):
        plain, wildcard = self.gateway(1), self.gateway(2, host="0.0.0.0")
        named = self.gateway(3, "[etcd]\nadvertise = http://three.example:2379", host="0.0.0.0")
        listed = self.gateway(4, "[etcd]\nadvertise = https://a.example:1, https://b.example:1", host="0.0.0.0")
        apart = self.gateway(5, "[mirror]\nprefix = other/")
        self.assertEqual(plain.members(), [plain.url, "http://three.example:2379"])
        self.assertEqual(named.members(), ["http://three.example:2379", plain.url])
        self.assertEqual(listed.members(), ["https://a.example:1", "https://b.example:1"])
        self.assertEqual(apart.members(), [apart.url])
        self.assertIn("Set [etcd] advertise", wildcard.log())


class Faults(ServiceTest):
    durability = "disk"

    def test_a_silent_gateway_is_dropped_and_comes_back(self):
        one, two = self.gateway(1, ttl="2s"), self.gateway(2)
        with paused(one):
            eventually(lambda: two.members() == [two.url])
        eventually(lambda: two.members() == [two.url, one.url])
        self.assertIn("registers again", one.log())

    def test_entries_from_a_backup_do_not_count(self):
        one, gone = self.gateway(1), self.gateway(2)
        self.native("snapshot", "save", self.cluster.folder / "backup")
        gone.kill()
        self.cluster.restore(self.cluster.folder / "backup")
        new = self.gateway(3)
        eventually(lambda: new.members() == [new.url, one.url])


class Full(ServiceTest):
    limits = "keys = 16"

    def test_a_gateway_serves_without_room_and_registers_later(self):
        for number in range(16):
            self.native("put", f"key/{number}", "x")
        gateway = self.gateway(1)
        self.assertIn("cannot register", gateway.log())
        self.assertEqual(gateway.connect()("DEL", *(f"key/{number}" for number in range(16))), 16)
        eventually(lambda: gateway.metric("registered") == 1)
