"""[wal] write_budget with real nodes."""

import time
import unittest
from contextlib import contextmanager

from harness.cluster import Cluster
from harness.processes import Process
from harness.programs import program
from harness.waiting import eventually


@contextmanager
def load(cluster):
    bench = Process(program("bench/conclave-bench"), "-c", "8", "-t", "600", env=cluster.variables())
    try:
        yield
    finally:
        bench.kill()


class WriteBudget(unittest.TestCase):
    def test_the_groups_divide_a_configured_budget(self):
        with Cluster(1, "[wal]\nwrite_budget = 100", groups=2) as cluster:
            cluster.leader()
            self.assertEqual(cluster.counter(1, "wal.write_budget"), 50)
            began, before = time.monotonic(), cluster.counter(1, "wal.appends")
            with load(cluster):
                eventually(lambda: cluster.counter(1, "wal.budget_used_up") > 20, "a busy log")
                appends = cluster.counter(1, "wal.appends") - before
            self.assertLessEqual(appends, 50 * (time.monotonic() - began) + 6)
            self.assertNotIn("too low for elections", cluster.log(1))

    def test_a_budget_that_is_too_low_for_elections_gets_a_warning(self):
        with Cluster(1, "[wal]\nwrite_budget = 10") as cluster:
            cluster.nodes[1].await_text("too low for elections")
