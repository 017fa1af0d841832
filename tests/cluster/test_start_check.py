"""A node refuses a start that would lose security or durability by omission."""

import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness.cluster import Cluster
from harness.programs import CONCLAVED, program
from harness.waiting import TIMEOUT_S, eventually

CANNOT_START, WRONG_CONFIGURATION = 1, 2
OPEN = "[security]\nopen = on"


class StartCheck(unittest.TestCase):
    def unstarted(self, *arguments, **options):
        cluster = Cluster(*arguments, **options)
        self.addCleanup(cluster.__exit__)
        return cluster

    def refuses(self, cluster, text, status=WRONG_CONFIGURATION):
        for options, expected in ([], status), (["--check"], WRONG_CONFIGURATION):
            command = program(CONCLAVED), "--config", cluster.config(1), *options
            done = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S)
            self.assertEqual(done.returncode, expected, done.stderr)
            self.assertIn(text, done.stderr)

    def lose_security(self, cluster):
        file = cluster.config(1)
        secure = file.read_text()
        file.write_text(re.sub(r"\[security\]\n[^[]*", "", secure))
        return secure

    def secure_node_with_data(self):
        cluster = self.enterContext(Cluster(1, groups=2, secure=True))
        cluster.conclave("put", "password", "hunter2")
        return cluster

    def serves_anybody(self, cluster):
        cluster.credentials = None
        cluster.start()
        self.assertEqual(cluster.conclave("get", "password"), "hunter2")

    def test_a_directory_remembers_that_it_was_secure(self):
        cluster = self.secure_node_with_data()
        secure = self.lose_security(cluster)
        eventually(lambda: "config_unusable" in cluster.findings())
        cluster.kill()
        self.refuses(cluster, "has the data of a secure node")
        cluster.configure(1, OPEN)  # as in the template from before the cluster became secure
        self.refuses(cluster, "delete the file 'secure'")

        cluster.config(1).write_text(secure)
        cluster.configure(1, "[security]\naccept = both")
        self.serves_anybody(cluster)
        cluster.stop()
        self.lose_security(cluster)
        cluster.configure(1, OPEN)
        self.serves_anybody(cluster)

    def test_a_directory_of_the_last_release_shows_it_too(self):
        cluster = self.secure_node_with_data()
        eventually((cluster.data(1) / "ticket-keys").exists)
        cluster.kill()
        (cluster.data(1) / "secure").unlink()  # which is all that 0.8.0 lacks
        self.lose_security(cluster)
        self.refuses(cluster, "has the data of a secure node")

    def test_a_node_beyond_loopback_is_open_only_by_name(self):
        cluster = self.unstarted(1)
        cluster.configure(1, f"[node]\nlisten = 0.0.0.0:{cluster.ports[1]}")
        self.refuses(cluster, "set [security] open = on")
        self.assertFalse(cluster.data(1).exists())

    def test_the_secret_needs_a_choice(self):
        cluster = self.unstarted(1, secure=True)
        self.assertEqual(list(cluster.folder.glob("**/*.secret")), [])
        done = cluster.run("credentials", "new", "shop", "--pre-shared", cwd=cluster.folder)
        self.assertIn("uses only certificates", done.stderr)
        file = cluster.config(1)
        file.write_text(file.read_text().replace("pre_shared = off", "secret = cluster.secret"))
        self.refuses(cluster, "Set on if any client has a password")

    def test_a_durable_node_refuses_tmpfs(self):
        if "/dev/shm tmpfs" not in Path("/proc/mounts").read_text():
            self.skipTest("it needs a tmpfs")
        memory = Path(self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm")))
        cluster = self.unstarted(1, groups=2)
        cluster.data(1).mkdir()
        (cluster.data(1) / "group-1").symlink_to(memory)
        self.refuses(cluster, "group-1 is on tmpfs", CANNOT_START)
        cluster.configure(1, f"[node]\ndata_dir = {memory}/data")
        self.refuses(cluster, "durability = memory", CANNOT_START)
        self.assertEqual(list(memory.iterdir()), [])
        cluster.configure(1, "[node]\ndurability = memory")
        cluster.start()
        cluster.conclave("put", "key", "value")
