"""The status port, and what a gateway does before it can serve. They run in a network of their own."""
import fcntl
import json
import os
import re
import signal
import ssl
from pathlib import Path

from harness.clients.etcd import PREFACE, Address, field, framed
from harness.network import is_listening
from harness.waiting import eventually
from support import make_certificate, tls_client
from test_running import PUT, RANGE, Running

ETCD, REDIS, STATUS = 2379, 6379, 2381
WITH_REDIS, WITH_STATUS = f"[redis]\nlisten = 127.0.0.1:{REDIS}\n", f"[status]\nlisten = 127.0.0.1:{STATUS}\n"


def expire(path):
    """Returns a file with the key of this one, and a certificate that has ended. Its signature is wrong."""
    key, start, rest = Path(path).read_text().partition("-----BEGIN CERT")
    dates = re.compile(rb"(?<=\x17\x0d)\d\d(?=\d{10}Z)")
    ended = dates.sub(b"20", ssl.PEM_cert_to_DER_cert(start + rest))
    Path(path + ".old").write_text(key + ssl.DER_cert_to_PEM_cert(ended))
    return path + ".old"


class WithoutCluster(Running):
    def start_gateway(self, port, settings):
        Path(path := self.folder + "/gateway.ini").write_text(settings)
        self.run_gateway("--config", path)
        self.gateway.await_that(lambda: is_listening(port), f"port {port}")

    def make_tls(self):
        self.authority = make_certificate(self.folder, "authority")
        self.own = make_certificate(self.folder, "own", self.authority)
        return "[tls]\ncertificate = own.pem\nkey = own.pem\n"

    def assert_starting(self, server):
        pages = [server.fetch("GET", page)[0] for page in ("/livez", "/readyz", "/health", "/metrics")]
        self.assertEqual(pages, [200, 503, 503, 200])
        checks = "livez/serializable_read", "readyz/non_learner", "readyz/linearizable_read", "livez/non_learner"
        self.assertEqual([server.fetch("GET", "/" + check)[0] for check in checks], [200, 200, 503, 404])
        verbose = server.fetch("GET", "/readyz?exclude=linearizable_read&verbose&exclude=serializable_read")
        self.assertEqual(verbose[:2], (200, "[+]data_corruption ok\n[+]non_learner ok\nok\n"))
        self.assertIn("[-]serializable_read failed: ", server.fetch("GET", "/readyz?verbose=1")[1])


class Starting(WithoutCluster):
    def test_the_status_port_has_only_pages_and_comes_first(self):
        settings = WITH_REDIS + f"[status]\nlisten = 127.0.0.1:{STATUS}, https://127.0.0.1:{STATUS + 1}\n"
        self.start_gateway(STATUS + 1, settings + self.make_tls() + "client_authority = authority.pem")
        status = Address(STATUS)
        self.assert_starting(status)
        self.assert_starting(Address(STATUS + 1, tls=tls_client(self.authority, protocols=["http/1.1"])))
        self.assertFalse(is_listening(ETCD) or is_listening(REDIS))
        self.assertEqual(status.fetch("POST", "/v3/kv/put", '{"key":"aw=="}')[0], 404)
        self.assertEqual(status.http2().call(PUT, framed(field(1, b"k"))).headers[":status"], "404")

    def test_it_needs_no_port_for_etcd_and_no_room(self):
        self.start_gateway(STATUS, "[etcd]\nlisten = off\n[limits]\nconnections = 1\n" + WITH_REDIS + WITH_STATUS)
        crowd = [Address(STATUS).connect() for _ in range(100)]
        self.assert_starting(Address(STATUS))
        self.assertEqual(crowd[0].recv(1), b"")
        self.gateway.stop()

    def test_without_it_probes_are_answered_and_clients_sent_away(self):
        settings = f"[etcd]\nlisten = http://127.0.0.1:{ETCD}, 127.0.0.1:{ETCD + 1}\n"
        self.start_gateway(ETCD + 1, settings + self.make_tls())
        server = Address(ETCD)
        self.assert_starting(server)
        secure = Address(ETCD + 1, tls=tls_client(self.authority, protocols=["h2", "http/1.1"]))
        self.assertEqual(secure.connect().selected_alpn_protocol(), "http/1.1")
        (grpc := server.connect()).sendall(PREFACE)
        self.assertEqual(server.post("/v3/cluster/member/list", {})[0], 503)
        self.assertEqual(grpc.recv(1), b"")
        self.assertEqual(server.metric("early_clients_total"), 2)

    def test_an_expired_certificate_is_named_until_it_is_replaced(self):
        tls = self.make_tls()
        renewed = make_certificate(self.folder, "renewed", self.authority)
        os.rename(expire(self.own), self.own)
        self.start_gateway(STATUS, WITH_STATUS + tls)
        status = Address(STATUS)
        self.assertIn("CERTIFICATE EXPIRED", status.fetch("GET", "/health?serializable=true")[1])
        self.assertIn("[tls] certificate has expired", status.fetch("GET", "/readyz")[1])
        os.rename(renewed, self.own)
        self.assertIn("RAFT NO LEADER", status.fetch("GET", "/health")[1])


class Loading(WithoutCluster):
    def test_probes_are_answered_while_the_file_is_read(self):
        settings = WITH_REDIS + WITH_STATUS + f"[mirror]\ndata_dir = {self.folder}/data\n"
        self.start_gateway(STATUS, settings)
        self.start_dev("--nodes", "1", "--etcd-port", "0")
        eventually(lambda: is_listening(ETCD) and is_listening(REDIS))
        eventually(lambda: json.loads(Address(STATUS).fetch("GET", "/health")[1])["health"] == "true")
        client = Address(ETCD).http2()
        for first in range(0, 6400, 128):
            puts = b"".join(field(2, field(2, field(1, b"%d" % key))) for key in range(first, first + 128))
            self.assertEqual(client.call("/etcdserverpb.KV/Txn", framed(puts)).status(), (0, ""))
        client.call(RANGE, framed(field(1, b"0")))
        eventually(lambda: Address(STATUS).metric("mirror_file_bytes") > 0)
        self.gateway.stop()

        signal.signal(signal.SIGIO, signal.SIG_IGN)
        with open(self.folder + "/data/mirror") as file:
            try:
                fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)  # the gateway waits in open()
            except OSError:
                self.skipTest("this file system has no leases")
            self.start_gateway(STATUS, settings)
            (probe := Address(STATUS).http1()).request("GET", "/readyz")
        self.assertIn(b"reading its file", probe.getresponse().read())
        eventually(lambda: Address(STATUS).fetch("GET", "/readyz")[0] == 200)
