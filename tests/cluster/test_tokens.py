"""Tokens rise from one cluster to the next: after a new start, a restore and a recovery."""
import json
import shutil
import time
import unittest

from harness.cluster import Cluster
from harness.waiting import eventually

MEMORY = "[node]\ndurability = memory\n"
HIGH = 8_800_000_000_000_000  # the clock gets there in 2078


def clock():
    """The number of the present date, as docs/reference/backups.md describes it."""
    epoch_s = 1767225600
    return (epoch_s << 20) + ((time.time_ns() - epoch_s * 10**9) << 22) // 10**9 + 2**31


def token(cluster, name="printer"):
    return int(cluster.conclave("lock", name, "--", "sh", "-c", "echo $CONCLAVE_TOKEN"))


def notes(cluster):
    """Of a cluster that must pass the check."""
    words = "status", "--check", "--strict", "-w", "json"
    eventually(lambda: cluster.run(*words).returncode == 0, "a healthy cluster")
    return {note["kind"]: note["sentence"] for note in json.loads(cluster.conclave(*words))["notes"]}


class NewCluster(unittest.TestCase):
    def test_a_new_cluster_begins_at_the_date(self):
        cluster = Cluster(2, MEMORY)
        self.addCleanup(cluster.__exit__)
        cluster.configure(2, "[raft]\nelection = 10s")  # so node 1 leads, whose process is older
        cluster.start(1)
        cluster.nodes[1].await_text("its data directory is new")
        before = clock()
        cluster.start(2)
        self.assertTrue(before < token(cluster) < clock() + 100)
        self.assertNotIn("tokens_ahead", cluster.run("status", "--check", "-w", "json").stdout)
        self.assertNotIn("the tokens", cluster.log(1))

    def test_it_begins_above_a_given_token_in_each_group_and_warns(self):
        with Cluster(1, f"{MEMORY}[cluster]\ntokens_above = {HIGH}", groups=2) as cluster:
            for name in "abcdef":
                self.assertTrue(HIGH < token(cluster, name) < 2**53)
            cluster.nodes[1].await_text(r"warn.*the tokens are \d+ s ahead.* give it 88\d+ as \[cluster\] tokens_above")
            self.assertRegex(notes(cluster)["tokens_ahead"], r"give it 88\d+ as \[cluster\] tokens_above\.")

    def test_a_byzantine_primary_cannot_begin_lower_than_the_others_want(self):
        cluster = Cluster(4, secure=True, options=["--protocol", "bft"])
        self.addCleanup(cluster.__exit__)
        for number in 1, 3, 4:  # node 2 is the first primary
            cluster.configure(number, f"[cluster]\ntokens_above = {HIGH}")
        cluster.start()
        self.assertGreater(token(cluster), HIGH)

    def test_a_setting_that_came_too_late_is_reported(self):
        with Cluster() as cluster:
            token(cluster)
            cluster.stop()
            cluster.configure(1, f"[cluster]\ntokens_above = {HIGH}")
            cluster.start()
            cluster.nodes[1].await_text(r"below \[cluster\] tokens_above")


class SmallNumbers(unittest.TestCase):

    def test_they_need_a_token_and_stay_small_through_a_restore_and_a_recovery(self):
        with Cluster(1, "[cluster]\nsmall_numbers = on") as cluster:
            tokens, backup = [token(cluster)], cluster.folder / "backup"
            cluster.conclave("snapshot", "save", backup)
            cluster.kill()
            recover = "cluster", "recover", cluster.data(1), "--yes", "--lock-delay", "0s"
            self.assertIn("--yes --lock-delay 0s --above TOKEN\n", cluster.run(*recover).stderr)
            cluster.conclave(*recover, "--above", tokens[-1])
            cluster.start()
            tokens.append(token(cluster))
            cluster.kill()
            shutil.move(cluster.data(1), cluster.folder / "old")
            done = cluster.run("snapshot", "restore", backup, "--config", cluster.config(1), "--lock-delay", "0s")
            self.assertEqual((done.returncode, "--above TOKEN" in done.stderr), (2, True))
            cluster.data(1).mkdir()
            cluster.restore(backup, "--above", tokens[-1])
            tokens.append(token(cluster))
        self.assertTrue(tokens[0] < 100 < tokens[1] < tokens[2] < 10**14, tokens)


class Restores(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster())

    def save(self, name):
        self.cluster.conclave("snapshot", "save", self.cluster.folder / name)
        return self.cluster.folder / name

    def recover(self, *options):
        self.cluster.kill()
        done = self.cluster.run("cluster", "recover", self.cluster.data(1), "--yes", "--lock-delay", "0s", *options)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.cluster.start()
        return done.stderr

    def test_they_rise_through_restores_recoveries_and_new_clusters(self):
        tokens = [token(self.cluster)]
        older = self.save("older")
        self.cluster.restore(older, "--above", tokens[-1])
        tokens.append(token(self.cluster))
        self.assertNotIn("--above", self.recover())
        tokens.append(token(self.cluster))
        self.cluster.restore(older)
        tokens.append(token(self.cluster))
        self.cluster.kill()
        self.cluster.erase(1)
        self.cluster.start()
        tokens.append(token(self.cluster))
        self.assertEqual(tokens, sorted(set(tokens)))
        self.assertLess(tokens[-1], clock())

    def test_a_recovery_says_when_the_next_one_needs_a_token(self):
        token(self.cluster)
        self.assertRegex(self.recover("--above", HIGH), r"Until 207\d.* needs --above 88\d+")
        self.assertIn("or as --above", notes(self.cluster)["tokens_ahead"])
        self.cluster.kill()
        done = self.cluster.run("cluster", "recover", self.cluster.data(1), "--yes", "--lock-delay", "0s")
        self.assertEqual((done.returncode, "ahead of this machine's clock" in done.stderr), (2, True))
