"""A cluster that is too old for this protocol. ../old_node.sh builds its node."""
from harness.clients.etcd import Address
from harness.programs import old_build
from harness.waiting import eventually
from test_operations import ALONE, ConsulPrograms


class OldNode(ConsulPrograms):
    def test_a_gateway_is_ready_only_if_it_serves_others(self):
        self.start_dev("--nodes 1 --etcd-port 0", old_build())
        self.start_with_flags(ALONE)
        self.start_with_flags("--consul-listen 127.0.0.1:8501")
        eventually(
            lambda: Address(2379).fetch("GET", "/readyz")[0] == 200
            and "FEATURE LEVEL" in Address(2381).fetch("GET", "/health")[1]
        )
        self.assertEqual(Address(2381).fetch("GET", "/readyz")[0], 503)
        for request in ("PUT", "kv/key"), ("GET", "kv/key"), ("PUT", "session/create"):
            self.assertRegex("%d %s" % self.ask(8501, *request).refusal, "^500 .*feature level is too low")
