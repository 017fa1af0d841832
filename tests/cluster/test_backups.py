"""Backups when they are needed most: without a leader, from nodes whose files are gone, and for a few keys."""
import json
import os
import re
import shlex
import shutil
import unittest
from pathlib import Path

from harness.cluster import NO_ANSWER, Cluster
from harness.network import free_ports
from harness.processes import Process
from harness.programs import CONCLAVE, CONCLAVED, program
from harness.waiting import eventually

MEMORY = "[node]\ndurability = memory\n"
ACCEPT = ("--accept-outdated",)
CHOICES = "--lock-delay", "0s", "--keep-credentials"
USAGE, HELD, REFUSED = 2, 3, 8
PAGE = Path(__file__).parents[2] / "docs/operating/restoring-keys.md"


def fill(cluster, rounds):
    """Each round writes about 1 MB into the log. Returns the last value."""
    for number in range(rounds):
        value = f"{number:04}" * 250
        cluster.conclave("shell", "--fail-at-end", input="".join(f"put bulk/{key} {value}\n" for key in range(1000)))
    return value


def settle(cluster):
    """Waits until the nodes that run have applied all that was confirmed, in each group."""

    def is_settled():
        done = cluster.run("status", "-w", "json", "-e", ",".join(map(cluster.endpoint, cluster.nodes)))
        nodes = json.loads(done.stdout)["nodes"]
        return len({(node.get("group"), node["applied"]) for node in nodes}) * len(cluster.nodes) == len(nodes)

    eventually(is_settled, "equal nodes")


def keep_only(cluster, number):
    settle(cluster)
    cluster.kill(*(other for other in cluster.nodes if other != number))


def try_rescue(cluster, *numbers, options=()):
    endpoints = ",".join(map(cluster.endpoint, numbers))
    return cluster.run("snapshot", "save", cluster.folder / "rescue", "--without-leader", "-e", endpoints, *options)


class BackupTest(unittest.TestCase):
    def rescue(self, cluster, *numbers, options=()):
        done = try_rescue(cluster, *numbers, options=options)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("may be outdated", done.stderr)
        self.said = done.stderr
        return cluster.folder / "rescue"

    def restored(self, backup, *options, groups=1):
        """An open cluster of one node."""
        cluster = Cluster(1, "[security]\nopen = on", groups=groups)
        self.addCleanup(cluster.__exit__)
        cluster.conclave("snapshot", "restore", backup, "--config", cluster.config(1), *CHOICES, *options)
        cluster.start()
        return cluster

    def assert_refused(self, done, text):
        self.assertEqual(done.returncode, REFUSED, done.stderr)
        self.assertIn(text, done.stderr)


class WithoutLeader(BackupTest):

    def test_the_backup_is_marked_and_needs_an_option(self):
        cluster = self.enterContext(Cluster(3))
        cluster.conclave("put", "key", "1")
        usual = json.loads(cluster.conclave("snapshot", "save", cluster.folder / "usual", "-w", "json"))
        self.assertNotIn("may_be_outdated", usual["groups"][0])
        cluster.conclave("put", "key", "2")
        keep_only(cluster, 2)
        eventually(lambda: cluster.find_leader() is None)
        done = cluster.run("snapshot", "save", cluster.folder / "none", "--timeout", "300ms")
        self.assertIn("add --without-leader", done.stderr)
        self.assertFalse((cluster.folder / "none").exists())

        backup = self.rescue(cluster, 2)
        self.assertIn("from node 2", self.said)
        shown = json.loads(cluster.conclave("snapshot", "inspect", backup, "-w", "json"))
        self.assertIs(shown["groups"][0]["may_be_outdated"], True)
        last = int(cluster.conclave("snapshot", "inspect", backup).split("revision=")[1].split()[0])
        cluster.erase(1)
        done = cluster.run("snapshot", "restore", backup, "--config", cluster.config(1), *CHOICES)
        self.assertEqual((done.returncode, done.stderr.split()[-1]), (USAGE, "--accept-outdated"))
        new = self.restored(backup, *ACCEPT)
        self.assertEqual(new.conclave("get", "key"), "2")
        self.assertGreater(int(new.conclave("lock", "printer", "--", "sh", "-c", "echo $CONCLAVE_TOKEN")), last)

    def test_the_newest_of_the_restarted_nodes_gives_its_snapshot_and_its_log(self):
        cluster = self.enterContext(Cluster(5))
        value = fill(cluster, 4)
        settle(cluster)
        self.assertGreater(cluster.status()[2]["snapshot"], 0)
        cluster.kill(1)
        cluster.conclave("put", "late", "1")
        settle(cluster)
        cluster.kill()
        cluster.start(1, 2)
        for numbers in (1, 2), (2, 1):
            backup = self.rescue(cluster, *numbers)
            self.assertIn("from node 2", self.said)
        new = self.restored(backup, *ACCEPT)
        self.assertEqual((new.conclave("get", "late"), new.conclave("get", "bulk/999")), ("1", value))
        self.assertEqual(self.restored(self.rescue(cluster, 1), *ACCEPT).run("get", "late").returncode, 10)

    def test_silent_and_empty_nodes_are_passed_over(self):
        cluster = self.enterContext(Cluster(3))
        cluster.conclave("put", "key", "1")
        keep_only(cluster, 3)
        eventually(lambda: cluster.find_leader() is None)
        cluster.erase(2)
        cluster.start(2)
        self.assert_refused(try_rescue(cluster, 2), "have no data")
        self.assertIn(try_rescue(cluster, 1, options=["--timeout", "200ms"]).returncode, NO_ANSWER)
        self.assertFalse((cluster.folder / "rescue").exists())
        self.rescue(cluster, 1, 2, 3, options=["--timeout", "3s"])
        self.assertIn("from node 3", self.said)

    def test_each_group_is_saved(self):
        cluster = self.enterContext(Cluster(3, groups=3))
        for name in "abcdefghij":
            cluster.conclave("put", name, name)
        keep_only(cluster, 1)
        new = self.restored(self.rescue(cluster, 1), *ACCEPT, groups=3)
        self.assertIn("Group 2 is from node 1", self.said)
        self.assertEqual([new.conclave("get", name) for name in "abcdefghij"], list("abcdefghij"))

    def test_a_state_in_memory_is_saved_with_and_without_the_start_of_its_log(self):
        for rounds in 1, 6:
            with self.subTest(rounds), Cluster(3, MEMORY) as cluster:
                value = fill(cluster, rounds)
                keep_only(cluster, 3)
                self.assertEqual(self.restored(self.rescue(cluster, 3), *ACCEPT).conclave("get", "bulk/999"), value)

    def test_the_byzantine_mode_says_whom_it_believes(self):
        for settings in "", MEMORY:
            with self.subTest(settings), Cluster(4, settings, secure=True, options=["--protocol", "bft"]) as cluster:
                cluster.conclave("put", "early", "1")
                cluster.conclave("snapshot", "save", cluster.folder / "usual")  # makes a checkpoint
                cluster.conclave("put", "late", "2")
                keep_only(cluster, 3)
                new = self.restored(self.rescue(cluster, 3), *ACCEPT)
                self.assertIn("from node 3, and no other node has confirmed it", self.said)
                self.assertEqual((new.conclave("get", "early"), new.conclave("get", "late")), ("1", "2"))


class Permissions(BackupTest):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3, secure=True))
        for name, rule in ("nightly", "backup"), ("app", "read"):
            self.cluster.conclave("role", "set", name, rule)
            self.cluster.conclave("identity", "set", name, name)
            self.cluster.conclave("credentials", "new", name, cwd=self.cluster.folder)

    def using(self, name):
        return ["--credentials", self.cluster.folder / f"{name}.pem"]

    def restart_alone(self):
        keep_only(self.cluster, 1)
        self.cluster.kill()
        self.cluster.start(1)

    def test_it_needs_the_permission_and_is_audited(self):
        done = self.cluster.run("snapshot", "save", self.cluster.folder / "usual", *self.using("nightly"))
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        keep_only(self.cluster, 1)
        for numbers in (1,), (1, 2):
            done = try_rescue(self.cluster, *numbers, options=[*self.using("app"), "--timeout", "3s"])
            self.assert_refused(done, "lacks the permission 'backup'")
        self.rescue(self.cluster, 1, options=self.using("nightly"))
        self.cluster.nodes[1].await_text("audit: .*nightly.* began a backup without a leader")

    def test_a_removed_node_gives_nothing_to_credentials_that_were_revoked_later(self):
        self.cluster.conclave("member", "remove", 3, "--wait", "1m")
        eventually(lambda: "removed" in self.cluster.run("status", "--check", "-e", self.cluster.endpoint(3)).stderr)
        self.cluster.conclave("identity", "revoke", "nightly")
        self.assert_refused(try_rescue(self.cluster, 3, options=self.using("nightly")), "were removed")

    def test_an_unapplied_change_leaves_only_administrators(self):
        fill(self.cluster, 4)  # so that a snapshot has the identity
        self.cluster.conclave("identity", "set", "nightly")
        self.restart_alone()
        self.assert_refused(try_rescue(self.cluster, 1, options=self.using("nightly")), "an administrator's")
        self.rescue(self.cluster, 1)

    def test_an_unapplied_revocation_stops_an_administrator(self):
        self.cluster.conclave("identity", "revoke", "admin")
        self.restart_alone()
        self.assert_refused(try_rescue(self.cluster, 1), "revoked")


class DeletedFiles(BackupTest):
    def test_both_kinds_of_backup_have_everything(self):
        for rounds in 1, 6:  # without a snapshot, and with several
            with self.subTest(rounds), Cluster(3) as cluster:
                cluster.conclave("put", "early", "1")
                for number in cluster.ports:
                    eventually(lambda: number in cluster.status())
                    shutil.rmtree(cluster.data(number))
                value = fill(cluster, rounds)
                cluster.conclave("snapshot", "save", cluster.folder / "usual")
                keep_only(cluster, 2)
                for new in self.restored(cluster.folder / "usual"), self.restored(self.rescue(cluster, 2), *ACCEPT):
                    self.assertEqual((new.conclave("get", "early"), new.conclave("get", "bulk/999")), ("1", value))


class Date(BackupTest):
    def lacks_backup(self, cluster):
        def check():
            done = cluster.run("status", "--check", "--strict", "-w", "json")
            return done.returncode == 0 and json.loads(done.stdout)

        return "no_backup" in [note["kind"] for note in eventually(check, "a healthy cluster").get("notes", [])]

    def test_the_note_stays_until_a_backup_is_complete(self):
        cluster = self.enterContext(Cluster(3, groups=2))
        eventually(lambda: self.lacks_backup(cluster))
        self.assertNotEqual(cluster.run("snapshot", "save", "/dev/full").returncode, 0)
        self.rescue(cluster, 1)
        self.assertTrue(self.lacks_backup(cluster))
        cluster.conclave("snapshot", "save", cluster.folder / "usual")
        self.assertFalse(self.lacks_backup(cluster))
        cluster.kill()
        cluster.start()
        self.assertFalse(self.lacks_backup(cluster))
        self.assertFalse(self.lacks_backup(self.restored(cluster.folder / "usual", groups=2)))


class Choices(BackupTest):
    def offered(self, cluster, *words):
        """The commands that a refusal prints, without the program's name."""
        done = cluster.run(*words)
        self.assertEqual(done.returncode, USAGE, done.stderr)
        return [shlex.split(line)[1:] for line in done.stderr.splitlines() if line.startswith("  conclave ")]

    def restore_words(self, cluster, backup):
        cluster.kill()
        for number in cluster.ports:
            cluster.erase(number)
        return "snapshot", "restore", backup, "--config", cluster.config(1)

    def test_locks_stay_closed_in_all_groups_until_they_are_opened(self):
        cluster = self.enterContext(Cluster(groups=2))
        backup = cluster.folder / "it's $HOME"
        cluster.conclave("snapshot", "save", backup)
        commands = self.offered(cluster, *self.restore_words(cluster, backup))
        self.assertEqual([words[-2:] for words in commands], [["--lock-delay", "1d1m"], ["--lock-delay", "0s"]])
        self.assertFalse(cluster.data(1).exists())
        self.assertIn("Versions, counters and decisions are back at 20", cluster.run(*commands[0]).stderr)
        cluster.start()
        for name in "abcdef":
            self.assertEqual(cluster.run("lock", name, "--try", "--detach").returncode, HELD)
        waiter = Process(program(CONCLAVE), "lock", "a", "--", "true", env=cluster.variables())
        eventually(lambda: cluster.run("queue", "a").stdout, "the waiter")
        opened = cluster.conclave("cluster", "open-locks")
        self.assertRegex(opened, r"^skipped=2\dh\S* group=0\nskipped=2\dh\S* group=1$")
        self.assertEqual(waiter.wait(), 0)
        for name in "abcdef":
            cluster.conclave("lock", name, "--try", "--detach")

        cluster.kill()
        commands = self.offered(cluster, "cluster", "recover", cluster.data(1))
        self.assertEqual(commands[0][-3:], ["--lock-delay", "1d1m", "--yes"])
        cluster.conclave(*commands[0][:-2], "400d", "--yes")  # leases can be that long
        cluster.start()
        self.assertEqual(cluster.run("lock", "new", "--try", "--detach").returncode, HELD)

    def test_a_secure_cluster_is_asked_about_credentials_and_stays_secure(self):
        cluster = self.enterContext(Cluster(secure=True))  # whose state shows no identity
        backup = cluster.folder / "backup"
        cluster.conclave("snapshot", "save", backup)
        plain = Cluster()
        self.addCleanup(plain.__exit__)
        done = plain.run("snapshot", "restore", backup, "--config", plain.config(1), *CHOICES)
        self.assert_refused(done, "open = on")

        words = self.restore_words(cluster, backup)
        self.assertEqual(len(self.offered(cluster, *words)), 4)
        self.assertEqual(self.offered(cluster, *words, *CHOICES, "--revoke-credentials"), [])
        revoke, keep = self.offered(cluster, *words, "--lock-delay", "0s")
        self.assertEqual((revoke[-1], keep[-1]), ("--revoke-credentials", "--keep-credentials"))
        cluster.conclave(*keep)
        revoke, _ = self.offered(cluster, "cluster", "recover", cluster.data(1), "--lock-delay", "0s")
        cluster.conclave(*revoke)
        cluster.start()
        eventually(lambda: "revoked" in cluster.run("get", "key").stderr)

    def test_a_byzantine_cluster_opens_its_locks(self):
        cluster = self.enterContext(Cluster(4, secure=True, options=["--protocol", "bft"]))
        cluster.conclave("snapshot", "save", cluster.folder / "backup")
        cluster.conclave(*self.offered(cluster, *self.restore_words(cluster, cluster.folder / "backup"))[2])
        cluster.start()
        self.assertEqual(cluster.run("lock", "a", "--try", "--detach").returncode, HELD)
        cluster.conclave("cluster", "open-locks")
        cluster.conclave("lock", "a", "--try", "--detach")

    def test_a_cluster_that_began_anew_does_not_replace_the_backup(self):
        cluster = self.enterContext(Cluster())
        backup = cluster.folder / "nightly"
        for options in [], ["--without-leader"], []:
            cluster.conclave("snapshot", "save", backup, *options)
        before = backup.read_bytes()
        cluster.kill()
        cluster.erase(1)
        cluster.start()
        self.assert_refused(cluster.run("snapshot", "save", backup), "a backup of another cluster")
        # Without conclave-tools, the UID comes from a snapshot or from the log.
        alone = shutil.copy(program(CONCLAVE), cluster.folder)
        for name, options, status in (backup, [], REFUSED), ("own", ["--without-leader"], 0), ("own", [], 0):
            words = "env", "PATH=/nonexistent", alone, "snapshot", "save", name, *options
            saving = Process(*words, env=cluster.variables(), cwd=cluster.folder)
            self.assertEqual(saving.wait(), status, saving.log())
        self.assertEqual(backup.read_bytes(), before)


class FewKeys(unittest.TestCase):
    def test_the_page_brings_them_back_into_a_secure_cluster(self):
        cluster = self.enterContext(Cluster(secure=True))
        value = bytes(range(256)) * 20 + b"\n"
        (cluster.folder / "value").write_bytes(value)
        cluster.conclave("put", "config/limits", f"@{cluster.folder}/value")
        cluster.conclave("put", "config/mode", "blue")
        cluster.conclave("put", "other", "old")
        cluster.conclave("snapshot", "save", cluster.folder / "monday.backup")
        cluster.conclave("del", "config/", "--prefix")
        cluster.conclave("put", "other", "new")

        commands = "".join(re.findall(r"^```sh\n(.*?)^```$", PAGE.read_text(), re.M | re.S))
        commands = "trap 'kill $(jobs -p) || true' EXIT\n" + commands.replace(":7900", f":{free_ports(1)}")
        path = f"{program(CONCLAVE).parent}:{program(CONCLAVED).parent}:{os.environ['PATH']}"
        shell = Process("bash", "-ec", commands, env={"PATH": path, **cluster.variables()}, cwd=cluster.folder)
        self.assertEqual(shell.wait(), 0, shell.log())
        self.assertEqual((cluster.conclave("get", "config/mode"), cluster.conclave("get", "other")), ("blue", "new"))
        self.assertEqual(cluster.conclave("get", "config/limits", "--hex"), value.hex())
        self.assertFalse((cluster.folder / "scratch").exists())
