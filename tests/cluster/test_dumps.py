"""No core dump has a key. The processes really abort. tests/unit/security/test_dumps.c looks into a handshake."""

import base64
import mmap
import re
import resource
import signal
import sys
import tempfile
import unittest
from pathlib import Path

from harness.cluster import Cluster
from harness.processes import Process
from harness.programs import CONCLAVE, GATEWAY, is_sanitized, program

CANARY = "tests/cluster/canary"  # a program that uses the library
SECRET_AT = {"ed25519": 30, "p256": 48, "rsa": 624}  # an offset in the block


def forms_of(path, kind):
    """A piece of the key as text, as bytes, and as a little-endian number."""
    text = re.search(rb"BEGIN [A-Z -]*KEY-----\n([^-]*)", Path(path).read_bytes())[1].replace(b"\n", b"")
    piece = base64.b64decode(text)[SECRET_AT[kind] :][:16]  # noqa: E203
    return text[SECRET_AT[kind] // 3 * 4 :][:16], piece, piece[::-1]  # noqa: E203


class Dumps(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if not re.fullmatch(r"core[^/|]*\n", Path("/proc/sys/kernel/core_pattern").read_text()):
            raise unittest.SkipTest("core dumps do not go to the working directory")
        if resource.getrlimit(resource.RLIMIT_CORE)[1] != resource.RLIM_INFINITY or is_sanitized(CONCLAVE):
            raise unittest.SkipTest("core dumps are limited")
        cls.cluster = cls.enterClassContext(Cluster(secure=True, options=["--gateways", "1@127.0.0.1"]))
        cls.cluster.conclave("role", "set", "all", "read,write,lock:")
        cls.cluster.conclave("identity", "set", "app", "all")

    def dump_of(self, ready, *command, credentials=""):
        """Aborts the command when it has printed `ready`. Returns its core dump, or None."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        env = {"CONCLAVE_ENDPOINTS": self.cluster.endpoints, "CONCLAVE_CREDENTIALS": credentials}
        process = Process("prlimit", "--core=unlimited", *command, env=env, cwd=folder)
        self.addCleanup(process.kill)
        process.await_text(ready)
        process.terminate(signal.SIGABRT)
        self.assertEqual(process.wait(), -signal.SIGABRT)
        for path in folder.glob("core*"):
            with path.open("rb") as file:
                return self.enterContext(mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ))

    def test_the_search_finds_a_key(self):
        path = self.cluster.credentials
        script = f"import signal; key = open('{path}').read(); print('read', flush=True); signal.pause()"
        self.assertGreaterEqual(
            self.dump_of("read", sys.executable, "-c", script).find(forms_of(path, "ed25519")[0]), 0
        )

    def test_a_program_with_the_library_keeps_its_dump_but_no_key(self):
        for kind in "ed25519", "p256", "rsa":
            path = self.cluster.folder / f"{kind}.pem"
            self.cluster.conclave("credentials", "new", "app", "--key-type", kind, "--out", path, cwd=path.parent)
            dump = self.dump_of(r"^\d", program(CANARY), self.cluster.endpoints, kind, credentials=path)
            self.assertEqual([dump.find(form) for form in forms_of(path, kind)], [-1, -1, -1], kind)

    def test_the_command_line_makes_none(self):
        self.cluster.conclave("put", "mode", "blue")
        for ready, *words in ("blue", "watch", "mode", "--present"), (r"^\d", "lock", "job"):
            self.assertIsNone(self.dump_of(ready, program(CONCLAVE), *words, credentials=self.cluster.credentials))

    def test_a_node_makes_none(self):
        cluster = Cluster(secure=True, folder=self.enterContext(tempfile.TemporaryDirectory()))
        self.assertIsNone(self.dump_of("security", program("dataplane/conclaved"), "--config", cluster.config(1)))

    def test_a_gateway_with_any_key_makes_none(self):
        files, file = self.cluster.folder / "cluster/gateway-1", self.cluster.folder / "gateway.ini"
        for settings in (
            f"[tls]\ncertificate = {files}/listener.pem\nkey = {files}/listener.pem",
            f"[security]\ncredentials = {files}/gateway.pem",
            "[zookeeper]\nlisten = 127.0.0.1:0",
        ):
            file.write_text(
                f"[cluster]\nendpoints = {self.cluster.endpoints}\n[etcd]\nlisten = 127.0.0.1:0\n{settings}"
            )
            self.assertIsNone(self.dump_of("conclave-gateway ", program(GATEWAY), "--config", file), settings)
