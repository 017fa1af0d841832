"""A client's leases fill the default tables, and end together. Nobody else may notice.

The nodes have the default timing. It prints the time of their longest entry.
"""

import os
import time
import unittest
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import conclave
from harness.cluster import Cluster
from harness.processes import Process
from harness.programs import program
from harness.waiting import eventually

HOARDER = "tests/harness/hoarder"
LEASES, KEYS = 15, 65536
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


class HeavyLeases(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(3, DEFAULTS))
        self.cluster.leader()  # the first election does not count
        os.environ.update(self.cluster.variables())
        self.owner = self.enterContext(conclave.Client(timeout=60))
        self.other = self.enterContext(conclave.Client(timeout=60))

    def elections(self) -> list[int]:
        return [self.cluster.counter(node, "raft.elections_started") for node in self.cluster.nodes]

    @contextmanager
    def unnoticed(self, in_slices: bool = True) -> Iterator[None]:
        elections = self.elections()
        with self.other.lock("canary"):  # it raises an error at its end if the lock was lost
            yield
        self.assertEqual(self.elections(), elections)
        for node in self.cluster.nodes:
            if in_slices:
                self.assertGreater(self.cluster.counter(node, "node.entries_interrupted"), 0)
            print(f"node {node}: the longest entry took {self.cluster.counter(node, 'node.longest_entry_us')} us")

    def await_tables(self, **sizes: int) -> None:
        """Of all nodes. Such a question does not wait for the log."""
        seen = []

        def have_them() -> bool:
            seen[:] = [{name: node[name] for name in sizes} for node in self.cluster.status().values()]
            return seen == [sizes] * len(self.cluster.nodes)

        eventually(have_them, lambda: f"{sizes}, and not {seen}", 120, 0.2)

    def leases_with_keys(self, ttl: float) -> list[int]:
        leases = [self.owner.grant_lease("owner", ttl=ttl) for _ in range(LEASES)]
        filler = Process(program(HOARDER), *leases)
        self.addCleanup(filler.kill)
        while filler.exit_status() is None:
            self.assertFalse(self.owner.renew_leases(leases))
            time.sleep(0.2)
        self.assertEqual(filler.wait(), 0, filler.log())
        self.await_tables(keys=LEASES * KEYS)
        return leases

    def test_keys_expire(self) -> None:
        leases = self.leases_with_keys(5)
        with self.unnoticed():
            self.assertFalse(self.owner.renew_leases(leases))  # so they all end at the same moment
            self.await_tables(keys=0)

    def test_keys_are_revoked(self) -> None:
        leases = self.leases_with_keys(600)
        with self.unnoticed(), ThreadPoolExecutor(LEASES) as pool:
            self.assertTrue(all(pool.map(self.owner.revoke_lease, leases)))
            self.await_tables(keys=0)

    def test_all_leases_expire(self) -> None:
        with self.unnoticed(in_slices=False):
            hoarder = Process(program(HOARDER), "leases")
            self.addCleanup(hoarder.kill)
            self.assertEqual(hoarder.wait(), 0, hoarder.log())
            self.await_tables(leases=2**20)
            self.await_tables(leases=1)

    def test_a_client_dies_with_all_locks_and_waiters(self) -> None:
        with self.unnoticed():
            hoarder = Process(program(HOARDER))
            try:
                hoarder.await_that(lambda: "full" in hoarder.output(), "full tables", 400)
                # It asks for 16 names at once, and the canary has one.
                self.await_tables(locks=2**20 - 15, claims=2**21 - 31)
            finally:
                hoarder.kill()
            self.await_tables(leases=1, locks=1, claims=1)
