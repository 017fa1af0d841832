"""Sequence numbers near 2^31."""

import os
import subprocess

from base import PATIENT, ZooKeeperTest
from processes import ENDPOINTS, eventually
from protocol import OPEN, SEQUENTIAL, Error

LAST = 2**31 - 2


def record_with(births):
    """See gateway/zookeeper/tree/record.h."""
    number = bytes(births >> shift & 0x7F | 0x80 * (shift < 28) for shift in range(0, 35, 7))
    return b"Z" + bytes(11) + number + bytes(3)


class Sequences(ZooKeeperTest):
    def test_the_end_is_announced_and_refused(self):
        line = f"{f'zookeeper{self.top}/'.encode().hex()} 0 0 {record_with(LAST).hex()}\n"
        subprocess.run([os.environ["HIDE"], ENDPOINTS, "0"], input=line, text=True, check=True)
        fresh = self.another_gateway(PATIENT)
        for gateway in [self.gateway, fresh]:
            eventually(lambda: gateway.metric("zookeeper_sequence") == LAST)

        create = ("create", self.top + "/n", b"", OPEN, SEQUENTIAL)
        with self.gateway.counting("zookeeper_sequences_ended") as rises:
            self.assertEqual(self.client.pipeline(create, create), [f"{self.top}/n{LAST}", Error.QUOTA_EXCEEDED])
        self.assertGreater(rises[0], 0)
        self.assertEqual(self.client("create", self.top + "/plain"), self.top + "/plain")

        paths = [f"{self.top}/n{LAST}", self.top + "/plain", self.top]
        self.client("multi", [("delete", path) for path in paths] + [("create", self.top)])
        self.assertEqual(self.client(*create), self.top + "/n0000000000")
        eventually(lambda: self.gateway.metric("zookeeper_sequence") < 10)
        self.assertEqual(self.gateway.stop().count(f'node "{self.top}" has used {LAST} of'), 1)
