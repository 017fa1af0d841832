"""[wal] write_budget with real nodes: as configured, and as found under the limit of a cgroup."""
import os
import time
import unittest
from contextlib import contextmanager
from pathlib import Path

from harness.cluster import Cluster
from harness.processes import Process
from harness.programs import program
from harness.waiting import eventually

FOUND = "seems to limit its operations"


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
            self.assertNotRegex(cluster.log(1), FOUND + "|too low for elections")

    def test_a_budget_that_is_too_low_for_elections_gets_a_warning(self):
        with Cluster(1, "[wal]\nwrite_budget = 10") as cluster:
            cluster.nodes[1].await_text("too low for elections")

    def limited_cgroup(self, directory, rate):
        device = f"{os.major(directory.stat().st_dev)}:{os.minor(directory.stat().st_dev)}"
        top = Path("/sys/fs/cgroup")
        old = (top / "blkio").exists()
        cgroup = (top / "blkio" if old else top) / f"write-budget-{os.getpid()}"
        try:
            cgroup.mkdir()
            self.addCleanup(cgroup.rmdir)
            limit = cgroup / ("blkio.throttle.write_iops_device" if old else "io.max")
            limit.write_text(f"{device} {'' if old else 'wiops='}{rate}")
        except OSError as error:
            self.skipTest(f"cannot limit the writes of a cgroup: {error}")
        return cgroup

    def test_a_node_finds_the_limit_of_its_cgroup(self):
        with Cluster(1) as cluster:
            cluster.leader()
            (self.limited_cgroup(cluster.folder, 200) / "cgroup.procs").write_text(str(cluster.nodes[1].pid))
            with load(cluster):
                cluster.nodes[1].await_text(FOUND)
                eventually(lambda: 0 < cluster.counter(1, "wal.write_budget") < 250, "a budget near the limit")
