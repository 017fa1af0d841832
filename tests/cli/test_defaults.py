"""With no option beyond those that it needs, a command does what it says, and its status tells the truth."""

import json
import re
import resource
import unittest
from pathlib import Path
from signal import SIGCONT, SIGSTOP

from harness.cases import ClusterTest
from harness.cluster import Cluster
from harness.network import free_ports
from harness.processes import Process

USAGE, WAITED, REFUSED, CONFLICT = 2, 4, 8, 11


def start(case, *words):
    process = Process(*case.cluster.command(*words), env=case.cluster.variables())
    case.addCleanup(process.kill)
    return process


class Members(ClusterTest):
    def setUp(self):
        super().setUp()
        self.native("put", "account", 100)
        self.cluster.ports[2] = free_ports(1)
        self.second = f"2@{self.cluster.endpoint(2)}"

    def start_second(self):
        cluster = self.cluster
        cluster.config(2).parent.mkdir()
        cluster.config(2).write_text(cluster.config(1).read_text())
        nodes = f"[cluster]\nnodes = 1@{cluster.endpoint(1)},{self.second}"
        cluster.configure(2, nodes, f"[node]\nid = 2\ndata_dir = {cluster.data(2)}")
        cluster.start(2)

    def test_a_replacement_succeeds_only_when_the_new_node_has_the_data(self):
        replace = start(self, "member", "replace", 1, "--with", self.second)
        replace.await_text("Waiting for the node to start")
        self.start_second()
        self.assertEqual(replace.wait(), 0, replace.log())
        self.cluster.kill(1)
        self.assertEqual(self.native("get", "account", "-e", self.cluster.endpoint(2)), "100")

    def test_a_cancelled_replacement_fails(self):
        replace = start(self, "member", "replace", 1, "--with", self.second)
        replace.await_that(lambda: "goal=gone" in self.native("member", "list"), "the goal")
        self.native("member", "remove", 2)
        self.assertEqual(replace.wait(), REFUSED, replace.log())
        self.assertIn("has cancelled this change", replace.log())

    def test_a_node_that_has_never_run_completes_nothing(self):
        moved = f"127.0.0.1:{free_ports(1)}"
        for words in ("add", self.second, "--learner"), ("move", 2, moved), ("promote", 2):
            with self.subTest(words):
                done = self.cluster.run("member", *words, "--wait", "100ms")
                self.assertEqual(done.returncode, WAITED, done.stderr)
                self.assertRegex(done.stderr, "the node to start.*add --no-wait")
                self.native("member", *words, "--no-wait")


class Keys(ClusterTest):
    def test_a_revision_from_before_a_restore_matches_no_other_value(self):
        self.native("put", "limit", "first")
        self.native("snapshot", "save", self.cluster.folder / "backup")
        self.native("put", "limit", "seen")
        revision, _ = self.native("get", "limit", "--with-revision").split()
        self.cluster.restore(self.cluster.folder / "backup", "--lock-delay", "0")
        self.assertIn("version=2", self.native("put", "limit", "unseen"))
        for words in ("put", "limit", "stale"), ("del", "limit"):
            self.assertEqual(self.cluster.run(*words, "--if-revision", revision).returncode, CONFLICT)
        self.assertEqual(self.native("get", "limit"), "unseen")


class Observe(ClusterTest):
    def test_a_cut_off_observer_does_not_know_and_goes_on(self):
        token = self.native("elect", "db", "first", "--detach")
        observer = start(self, "observe", "db", "--count", 1, "--timeout", "500ms")
        observer.await_text("value=first")
        self.cluster.nodes[1].send_signal(SIGSTOP)
        observer.await_text(r"^unknown reason=timeout\n\Z")
        self.cluster.nodes[1].send_signal(SIGCONT)
        observer.await_text("^unknown .*\nleader reason=present .*value=first$")
        self.native("resign", "db", "--token", token)
        self.assertEqual(observer.wait(), 0, observer.log())
        self.assertRegex(observer.output(), r"\nvacant reason=released .*\n\Z")


class Secure(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(secure=True))

    def after(self, *words):
        """The roles and quotas of the identity that the command sets."""
        self.cluster.conclave("identity", "set", *words)
        listed = json.loads(self.cluster.conclave("identity", "list", "-w", "json"))["identities"]
        one = next(one for one in listed if one["identity"] == words[0])
        return one["roles"], {name[4:]: most for name, most in one.items() if name.startswith("max_") and most}

    def test_an_identity_keeps_what_is_not_named(self):
        for neighbour in "sho", "shoo", "shoo~~", "shop2":
            self.assertEqual(self.after(neighbour, "--quota", "leases=9"), ("", {"leases": 9}))
        self.assertEqual(self.after("shop", "a", "--quota", "keys=1,bytes=50"), ("a", {"keys": 1, "bytes": 50}))
        self.assertEqual(self.after("shop", "a", "b"), ("a,b", {"keys": 1, "bytes": 50}))
        self.assertIn("keeps the quotas keys=1,bytes=50", self.cluster.run("identity", "set", "shop", "a", "b").stderr)
        self.assertEqual(self.cluster.run("identity", "set", "shop", "--quota", "keys=2").returncode, USAGE)
        self.assertEqual(self.after("shop", "--keep-roles", "--quota", "keys=2"), ("a,b", {"keys": 2, "bytes": 50}))
        self.assertEqual(self.after("shop", "a", "--quota", "keys=none"), ("a", {"bytes": 50}))
        self.assertEqual(self.after("shop"), ("", {"bytes": 50}))
        self.assertEqual(self.after("shop", "a", "--quota", "claims=3,none"), ("a", {"claims": 3}))
        self.assertEqual(self.after("shop", "a", "--quota", "none"), ("a", {}))

    def test_only_the_users_command_may_dump_core(self):
        soft, hard = resource.getrlimit(resource.RLIMIT_CORE)
        if 0 <= hard < 4096:
            self.skipTest("core dumps are not allowed here")
        self.addCleanup(resource.setrlimit, resource.RLIMIT_CORE, (soft, hard))
        resource.setrlimit(resource.RLIMIT_CORE, (4096, hard))
        show = "cat /proc/$PPID/limits /proc/self/limits"
        limits = self.cluster.conclave("lock", "job", "--", "sh", "-c", show)
        limits += self.cluster.conclave("shell", input=f"get --prefix\nlock job -- sh -c '{show}'")
        observer = start(self, "observe", "db")
        observer.await_text("vacant")
        limits += Path(f"/proc/{observer.pid}/limits").read_text()
        self.assertEqual(re.findall(r"core file size +(\w+)", limits), ["1", "4096", "1", "4096", "1"])
