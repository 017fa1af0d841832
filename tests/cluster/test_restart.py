"""What a real node reads when it starts. tests/unit/storage/test_store_stopped.c has the damage."""

import re
import unittest
from pathlib import Path

from harness.cluster import Cluster

SEGMENT_MIB, SEGMENTS = 16, 4


def mib_read_by_start(cluster):
    cluster.start()
    cluster.conclave("get", "key")
    return int(re.search(r"read_bytes: (\d+)", Path(f"/proc/{cluster.nodes[1].pid}/io").read_text())[1]) >> 20


class Restart(unittest.TestCase):
    def test_only_a_crash_makes_a_node_read_all_segments(self):
        with Cluster(1, f"[wal]\nsegment_size = {SEGMENT_MIB}MiB\nsegments = {SEGMENTS}") as cluster:
            cluster.conclave("put", "key", "value")
            cluster.kill()
            if not Path("/proc/self/io").exists() or mib_read_by_start(cluster) < SEGMENT_MIB:
                self.skipTest("the kernel does not count the reads of this file system")
            for _ in range(2):
                cluster.stop()
                self.assertLess(mib_read_by_start(cluster), SEGMENT_MIB)
            cluster.kill()
            self.assertGreaterEqual(mib_read_by_start(cluster), SEGMENT_MIB * SEGMENTS)
