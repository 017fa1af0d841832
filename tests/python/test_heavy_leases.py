"""A client's leases fill the default tables, and end together. Nobody else may notice.

It prints the time of the longest entry, which docs/reference/limits.md quotes.
"""

import os
import unittest
from concurrent.futures import ThreadPoolExecutor

import conclave
from conclave import txn
from harness.cluster import Cluster
from harness.waiting import eventually

LEASES, KEYS, STEPS = 15, 65536, 2048
LONGEST = 2  # so many leases have the longest names and values, which then fill `[limits] pieces`
DEFAULTS = """[raft]
log_size = 16MiB
[wal]
segment_size = 64MiB
[limits]
sessions = 16384
leases = 1048576
locks = 1048576
claims = 2097152
keys = 1048576
"""  # the harness has smaller ones


def fill(client: conclave.Client, number: int, lease: int) -> None:
    padding, value = ("-" * 243, "v" * 1024) if number < LONGEST else ("", "v")
    for first in range(0, KEYS, STEPS):
        # The names are scattered, so that their order is not that of the memory.
        names = (f"{number:02}/{key * 2654435761 % 2**32:08x}/{padding}" for key in range(first, first + STEPS))
        client.commit((), [txn.put(name, value, lease=lease) for name in names])


class HeavyLeases(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(3, DEFAULTS))
        os.environ.update(self.cluster.variables())
        self.owner = self.enterContext(conclave.Client(timeout=60))
        self.other = self.enterContext(conclave.Client(timeout=60))

    def elections(self) -> list[int]:
        return [self.cluster.counter(node, "raft.elections_started") for node in self.cluster.nodes]

    def check(self, ttl: float, end) -> None:
        leases = []
        for number in range(LEASES):
            leases.append(self.owner.grant_lease("owner", ttl=ttl))
            with ThreadPoolExecutor(1) as pool:
                filling = pool.submit(fill, self.owner, number, leases[-1])
                eventually(lambda: not self.owner.renew_leases(leases) and filling.done(), "the keys", 120, 0.5)
                filling.result()
        elections = self.elections()
        with self.other.lock("canary"):  # it raises an error at its end if the lock was lost
            end(leases)
            eventually(lambda: not any(self.other.keys(f"{n:02}/", limit=1) for n in range(LEASES)), "the end", 120)
        self.assertEqual(self.elections(), elections)
        for node in self.cluster.nodes:
            self.assertGreater(self.cluster.counter(node, "node.entries_interrupted"), 0)
            print(f"node {node}: the longest entry took {self.cluster.counter(node, 'node.longest_entry_us')} us")

    def test_they_expire(self) -> None:
        self.check(10, self.owner.renew_leases)

    def test_they_are_revoked(self) -> None:
        with ThreadPoolExecutor(LEASES) as pool:
            self.check(600, lambda leases: self.assertTrue(all(pool.map(self.owner.revoke_lease, leases))))
