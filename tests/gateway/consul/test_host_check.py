"""[consul] host_check. All cases wait together, because the lease of such a session lasts for 30 s."""

import time

from base import ConsulTest
from harness.waiting import eventually

LEASE_S = 30


class HostCheck(ConsulTest):
    def test_a_session_ends_with_its_host_or_its_ttl_and_not_before(self):
        doomed, steady = (self.another_gateway("host_check = on") for _ in range(2))
        ordinary, began = self.another_gateway(), time.monotonic()
        sessions = {
            "dead": self.connect(doomed).session(TTL="1h"),
            "moved": self.connect(doomed).session(TTL="1h"),
            "unchecked": self.connect(doomed).session(TTL="1h", Checks=[]),
            "balanced": self.connect(ordinary).session(TTL="1h"),
            "living": self.connect(steady).session(TTL="1h"),
            "silent": self.connect(steady).session(TTL="19s"),
        }
        self.assertEqual(self.client("PUT", "session/renew/" + sessions["moved"]).status, 200)
        doomed.kill()
        ordinary.kill()

        def ended():
            peer = self.connect(self.other)
            return {name for name, session in sessions.items() if not peer("GET", "session/info/" + session).json}

        time.sleep(LEASE_S)
        eventually(lambda: "silent" in ended())
        self.assertGreaterEqual(time.monotonic() - began, 2 * 19)
        eventually(lambda: "dead" in ended())
        self.assertEqual(ended(), {"dead", "silent"})
        self.assertEqual(steady.metric("consul_kept"), 1)
