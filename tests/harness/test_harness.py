"""The harness fails where it sees nothing."""
import os
import signal
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.cases import ClusterTest
from harness.cluster import Cluster, Dev
from harness.faults import paused
from harness.metrics import value_in
from harness.processes import Process
from harness.settings import merged
from harness.waiting import TimedOut, eventually


class Parts(unittest.TestCase):
    def test_a_wait_in_vain_says_what_it_waited_for(self):
        self.assertEqual(eventually(iter([0, None, 7]).__next__), 7)
        with self.assertRaisesRegex(TimedOut, "for a miracle"):
            eventually(lambda: False, "a miracle", 0.01)
        with self.assertRaisesRegex(TimedOut, "1 > 2"):
            eventually(lambda: 1 > 2, seconds=0)

    def test_a_missing_metric_is_not_zero(self):
        page = "# HELP gone 1\nconclave_gateway_open 0\nopen_files 2.5\n"
        self.assertEqual([value_in(page, "open"), value_in(page, "open_files")], [0, 2.5])
        for text, name in (page, "gone"), (page, "ope"), ("", "open"):
            self.assertRaisesRegex(AssertionError, "no metric", value_in, text, name)

    def test_a_process_that_dies_while_it_starts_shows_its_log(self):
        with self.assertRaisesRegex(AssertionError, "(?s)ended by itself, with status 2.*\n.*--nonsense"):
            with Dev("--nonsense"):
                pass

    def test_a_process_that_has_ended_by_itself_cannot_be_ended_or_paused(self):
        for end in Process.kill, Process.stop, lambda process: self.enterContext(paused(process)):
            process = Process("true")
            os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
            self.assertRaisesRegex(AssertionError, "has ended", end, process)

    def test_a_process_must_stop_with_status_0(self):
        self.assertRaisesRegex(AssertionError, "status -15", Process("sleep", 600).stop)

    def test_later_settings_replace_earlier_ones(self):
        self.assertEqual(merged("[a]\nx = 1\n# y\n[b]\nx = 2", "[a]\nx =\n"), "[a]\nx =\n[b]\nx = 2\n")

    def test_a_run_without_a_test_does_not_pass(self):
        file = Path(self.enterContext(tempfile.TemporaryDirectory()), "test_it.py")
        for body, status in {
            "pass": 1,
            "def test(self): pass": 0,
            "def test(self): self.fail()": 1,
            "def test(self): self.skipTest('')": 77,
        }.items():
            file.write_text(f"import unittest\nclass It(unittest.TestCase):\n  {body}")
            done = subprocess.run([sys.executable, "-B", "-m", "harness", file], capture_output=True)
            self.assertEqual(done.returncode, status, body)


class Findings(unittest.TestCase):
    def test_silence_is_not_health(self):
        with Cluster(3, bootstrap=False) as cluster, ThreadPoolExecutor() as pool:
            with paused(*cluster.nodes.values()):
                findings = pool.submit(cluster.findings)
                self.assertRaises(TimeoutError, findings.result, 1.5)
            self.assertTrue(findings.result())


class Nodes(ClusterTest):
    def test_a_missing_counter_and_a_dead_node_fail(self):
        number = self.cluster.leader()
        self.native("put", "key", "1")
        self.assertGreater(self.cluster.counter(number, "node.requests"), 0)
        self.assertEqual(self.cluster.counter(number, "node.snapshots"), 0)
        self.assertRaisesRegex(AssertionError, "no counter", self.cluster.counter, number, "nonsense")
        os.kill(self.cluster.nodes[number].pid, signal.SIGKILL)
        eventually(self.cluster.nodes[number].exit_status)
        self.assertRaisesRegex(AssertionError, "ended by itself", self.cluster.kill)
