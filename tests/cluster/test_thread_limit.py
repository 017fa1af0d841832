"""A node whose user has no thread to spare names that limit, and exits so that systemd restarts it."""

import os
import subprocess
import unittest

from harness.cluster import Cluster
from harness.processes import Process
from harness.programs import program
from harness.waiting import eventually

# The limit counts all processes of a user, and does not apply to root. The capability opens root's files.
AS_LONE_USER = ["setpriv", "--pdeathsig=keep", f"--reuid={2**30 + os.getpid()}"]
AS_LONE_USER += ["--inh-caps=+dac_override", "--ambient-caps=+dac_override"]


@unittest.skipIf(subprocess.run([*AS_LONE_USER, "true"], capture_output=True).returncode, "needs root")
class ThreadLimit(unittest.TestCase):
    def failure_with(self, cluster, threads):
        """The node's log, or None if it has written to its disk."""
        limit = ["prlimit", f"--nproc={threads}"]
        node = Process(*AS_LONE_USER, *limit, program("dataplane/conclaved"), "--config", cluster.config(1))

        def has_served_or_ended():
            return node.exit_status() is not None or cluster.run("put", "k", "v", "--timeout", "200ms").returncode == 0

        eventually(has_served_or_ended, "the node to serve or end")
        if node.exit_status() is None:
            node.kill()
            return None
        self.assertEqual(node.wait(), 1, node.log())
        return node.log()

    def test_each_thread_that_is_refused_names_the_limit(self):
        cluster = Cluster(1, "[wal]\nsubmit = worker", secure=True)
        self.addCleanup(cluster.__exit__)
        logs = []
        while log := self.failure_with(cluster, len(logs) + 1):
            self.assertIn("the limit of threads is reached", log)
            self.assertNotIn("Check the disk", log)
            logs.append(log)
        self.assertRegex(logs[-1], "io_uring cannot start a worker|the kernel refuses io_uring")
