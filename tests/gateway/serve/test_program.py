"""The command line and the configuration of conclave-gateway."""

import os
import re
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from harness.network import free_ports
from harness.processes import Process
from harness.programs import CONCLAVE, GATEWAY, program
from harness.waiting import eventually
from support import make_certificate

PAGE = (Path(__file__).resolve().parents[3] / "docs/reference/settings.md").read_text()
TABLES = re.findall(r"settings gateway (\w+): begin(.*?): end", PAGE, re.S)
KEYS = [(f"[{section}]", key) for section, table in TABLES for key in re.findall(r"^\| `(\w+)`", table, re.M)]


class Program(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.file = Path(folder.name, "g.ini")

    def run_gateway(self, *words):
        done = subprocess.run([program(GATEWAY), *words], capture_output=True, text=True, timeout=60)
        return done.returncode, (done.stdout + done.stderr).replace(f"{self.file.parent}/", "")

    def check(self, text, *words):
        self.file.write_text(text)
        return self.run_gateway("--check", "--config", self.file, *words)

    def test_flags_replace_the_file(self):
        status, text = self.check("[Mirror]\r\nPrefix = 'a' ; b\r\nhistory = 1 gib\r\n", "--endpoints", "a:1, b:2")
        self.assertEqual(status, 0)
        for line in "endpoints = a:1,b:2", "prefix = a", "history = 1GiB", "listen = 127.0.0.1:2379":
            self.assertIn(line + "\n", text)
        self.assertEqual(self.check(text), (0, text))

    def test_addresses_take_variables_but_prefixes_do_not(self):
        text = "[etcd]\nadvertise = http://${POD}.db:2379\n[mirror]\nprefix = ${POD}"
        self.assertIn("needs the environment variable POD", self.check(text)[1])
        with mock.patch.dict(os.environ, POD="gateway-1"):
            for line in "advertise = http://gateway-1.db:2379", "prefix = '${POD}'":
                self.assertIn(line + "\n", self.check(text)[1])

    def test_mistakes_are_explained(self):
        for text, message in [
            ("[etcd]\nport = 1", "g.ini:2: [etcd] port: no such key; allowed: listen, "),
            ("[mirror]\nhistory = 64MB", 'g.ini:2: [mirror] history: "64MB" is not a size'),
            ("[mirror]\nprefix = " + "a" * 129, "is too long; allowed: 0 to 128 bytes"),
            ("[etcd]\nlisten = 2379", 'g.ini:2: [etcd] listen: "2379" is not an address with a port'),
            ("[etcd]\nlisten = https://a:1", "needs [tls] certificate and key"),
            ("[etcd]\nlisten = off", "would serve nobody"),
            ("[redis]\nlisten = http://a:1", "also after redis:// or rediss://"),
            ("[redis]\nlisten = rediss://a:1", "needs [tls] certificate and key"),
            ("[redis]\nlisten = a:65535\ninstances = 3", "leaves too few ports"),
            ("[redis]\nlisten = a:7, a:9\ninstances = 3", "overlaps the ports"),
            ("[redis]\nlisten = 127.0.0.1:2378\ninstances = 2", "needs a port of"),
            ("[status]\nlisten = 127.0.0.1:2379", "needs a port of [etcd] listen"),
            ("[redis]\nlisten = a:7\ninstances = 3\n[status]\nlisten = a:9", "needs a port of [redis] listen"),
            ("[status]\nlisten = https://a:1", "needs [tls] certificate and key"),
            ("[etcd]\nlisten = off\n[status]\nlisten = a:1", "would serve nobody"),
            ("[redis]\ninstances = 10", "g.ini:2: [redis] instances"),
            ("[redis]\nscript_time = 0s", "g.ini:2: [redis] script_time"),
            ("[etcd]\nadvertise = a:1", "is not a URL"),
            ("[etcd]\norigins = *, https://a:8443, https://b/", '"https://b/" is not an origin'),
            ("[etcd]\norigins = console.example", "is not an origin"),
            ("[etcd]\norigins = https://a:443", "unless it is the usual one"),
            ("[redis]\nlisten = a:1\nadvertise = redis://a:1, redis://b:1", "is not one URL"),
            ("[redis]\nlisten = a:1\nadvertise = redis://0.0.0.0:1", "is a wildcard"),
            ("[redis]\nlisten = a:1\nadvertise = rediss://a:1", "needs the scheme"),
            ("[redis]\nmaster_name = my master", "may have only letters"),
            ("[cluster]\nendpoints = http://a:2379", "is not a node"),
            ("[security]\ncredentials = c", "Cannot read the key file c: No such file"),
            ("[tls]\nkey = k", "needs [tls] certificate"),
            ("[tls]\nclient_certificates = required", "needs [tls] client_authority"),
            ("[tls]\ncertificate = c\nkey = c", "cannot use c: No such file or directory"),
        ]:
            status, said = self.check(text)
            self.assertEqual(status, 2, text)
            self.assertIn(message, said)
        self.assertEqual(
            [self.run_gateway(word)[0] for word in ("--what", "file", "--help", "--version")], [2, 2, 0, 0]
        )

    def test_mistakes_about_zookeeper_are_explained(self):
        for text, message in [
            ("listen = 2181", 'g.ini:2: [zookeeper] listen: "2181" is not an address with a port'),
            ("listen = redis://a:1", "also after zk:// or zks://"),
            ("listen = zks://a:1", "needs [tls] certificate and key"),
            ("listen = 127.0.0.1:2379", "needs a port of [etcd] listen"),
            ("listen = a:9\n[redis]\nlisten = a:7\ninstances = 3", "needs a port of [redis] listen"),
            ("listen = a:9\n[status]\nlisten = a:9", "needs a port of [zookeeper] listen"),
            ("listen = a:9, a:9", "overlaps the ports of an earlier address; leave it out"),
            ("listen = a:1\nadvertise = a:1", "allowed: zk://HOST:PORT or zks://HOST:PORT"),
            ("listen = a:1\nadvertise = zks://a:1", "the scheme of [zookeeper] listen, which is zk://"),
            ("prefix = kafka", "g.ini:2: [zookeeper] prefix: must end with a slash"),
            ("prefix = " + "a" * 64 + "/", "is too long"),
            ("min_timeout = 41s", "g.ini:2: [zookeeper] min_timeout: is more than"),
            ("max_timeout = 3s", "is more than [zookeeper] max_timeout"),
            ("max_timeout = 40000", "g.ini:2: [zookeeper] max_timeout"),
            ("packet = 2MiB", "g.ini:2: [zookeeper] packet"),
            ("container_check = 0s", "g.ini:2: [zookeeper] container_check"),
            ("super_user = digest:super:secret", "g.ini:2: [zookeeper] super_user: is no id"),
        ]:
            status, said = self.check("[zookeeper]\n" + text)
            self.assertEqual(status, 2, text)
            self.assertIn(message, said)

    def test_zookeeper_is_shown_only_if_it_is_served(self):
        self.assertNotIn("zookeeper", self.check("")[1])
        user = "digest:super:D/InIHSb7yEEbrWz8b9l71RjZJU="
        status, text = self.check(
            f"[etcd]\r\nlisten = off\r\n[ZooKeeper]\r\nlisten = a:1\r\nsuper_user = {user}\r\n", "--open"
        )
        for line in "prefix = zookeeper/", "min_timeout = 4s", f"super_user = {user}":
            self.assertIn(line + "\n", text)
        self.assertEqual(self.check(text), (0, text))

    def test_prefixes_that_overlap_get_a_warning(self):
        for name in "zookeeper", "consul":
            for prefix, warns in (name[:3], True), (name + "/app/", True), (name + "-redis/", False), ("''", False):
                text = f"[security]\nopen = on\n[redis]\nlisten = a:1\nprefix = {prefix}\n"
                self.assertEqual(f"overlaps [{name}]" in self.check(text, f"--{name}-listen", "a:2")[1], warns, prefix)
                self.assertNotIn("overlaps", self.check(text)[1])

    def test_zookeeper_without_a_way_to_log_in_gets_a_warning(self):
        secure, tls = self.secure_settings()
        required = secure + tls + "client_authority = own.pem\n"
        for text, listen, warning in [
            (secure + tls, "0.0.0.0:1", "port 1 of 0.0.0.0 refuses all clients"),
            (required, "0.0.0.0:1, zk://127.0.0.1:2", "port 2 of 127.0.0.1 refuses all clients"),
            (required, "0.0.0.0:1", None),
            (secure + "[users]\nidentity = gateway\n", "127.0.0.1:1", None),
            (secure + "[users]\nidentity = gateway\n" + tls, "0.0.0.0:1", "acts with the gateway's credentials"),
        ]:
            status, said = self.check(text, "--zookeeper-listen", listen, "--open")
            self.assertEqual((status, said.count("[zookeeper] listen: ")), (0, bool(warning)), said)
            self.assertIn(warning or "", said)

    def test_mistakes_about_consul_are_explained(self):
        for text, message in [
            ("listen = 8500", 'g.ini:2: [consul] listen: "8500" is not an address with a port'),
            ("listen = zk://a:1", "also after http:// or https://"),
            ("listen = https://a:1", "needs [tls] certificate and key"),
            ("listen = 127.0.0.1:2379", "needs a port of [etcd] listen"),
            ("listen = a:9\n[zookeeper]\nlisten = a:9", "needs a port of [zookeeper] listen"),
            ("listen = a:9\n[status]\nlisten = a:9", "needs a port of [consul] listen"),
            ("listen = a:1\n[security]\ncredentials = c", "would open a secure cluster to the network"),
            ("listen = a:1\nadvertise = https://a:1", "the scheme of [consul] listen, which is http://"),
            ("prefix = vault", "g.ini:2: [consul] prefix: must end with a slash"),
            ("prefix = " + "a" * 64 + "/", "is too long"),
            ("listen = a:1\nprefix = zookeeper/kv/\n[zookeeper]\nlisten = a:2", "overlaps [zookeeper] prefix"),
            ("listen = a:1\n[zookeeper]\nlisten = a:2\nprefix = consul/zk/", "overlaps [zookeeper] prefix"),
            ("datacenter = East", "g.ini:2: [consul] datacenter: may have only small letters"),
            ("hosts = a, b:8500", 'g.ini:2: [consul] hosts: "b:8500" is no host name'),
            ("body = 2MiB", "g.ini:2: [consul] body"),
            ("min_ttl = 500ms", "g.ini:2: [consul] min_ttl"),
        ]:
            status, said = self.check("[consul]\n" + text)
            self.assertEqual(status, 2, text)
            self.assertIn(message, said)

    def test_consul_is_shown_only_if_it_is_served(self):
        self.assertNotIn("consul", self.check("")[1])
        # Without its listener, the prefix of [zookeeper] means nothing.
        status, text = self.check(
            "[etcd]\r\nlisten = off\r\n[Consul]\r\nlisten = a:1\r\nprefix = zookeeper/\r\n", "--open"
        )
        for line in "prefix = zookeeper/", "datacenter = dc1", "body = 512KiB", "min_ttl = 10s":
            self.assertIn(line + "\n", text)
        self.assertEqual(self.check(text), (0, text))

    def test_an_empty_value_turns_no_protection_off(self):
        tls = "[tls]\ncertificate = c\nkey = c\n"
        for start in "[tls]\ncertificate", "[tls]\nkey", tls + "client_authority", "[security]\ncredentials":
            for nothing in "", "''", "; unset":
                status, said = self.check(f"{start} = {nothing}\n")
                self.assertEqual((status, "is empty; name a file" in said), (2, True), (start, nothing, said))
        self.assertEqual(self.run_gateway("--check", "--credentials", "")[0], 2)
        self.assertIn(("[tls]", "key"), KEYS)
        for key in KEYS:
            status, said = self.check("%s\n%s =\n" % key, "--redis-listen", "127.0.0.1:1")
            is_harmless = key[1] in ("advertise", "name", "node", "hosts", "origins", "super_user")
            is_harmless |= key == ("[redis]", "listen")
            self.assertTrue(status == 2 or "%s %s is empty" % key in said or is_harmless, key)

    def test_exposed_keys_get_a_warning(self):
        own = Path(make_certificate(self.file.parent, "own"))
        own.with_suffix(".crt").write_text("".join(own.read_text().partition("-----BEGIN CERT")[1:]))
        tls = "[tls]\ncertificate = own.pem\nkey = own.pem\nclient_authority = own."
        self.assertNotIn("WARNING", self.check(tls + "crt")[1])
        self.assertIn("own.pem contains a private key", self.check(tls + "pem")[1])
        own.chmod(0o644)
        status, said = self.check(tls + "crt")
        self.assertEqual((status, "other users have access to the key file own.pem" in said), (0, True))

    def secure_settings(self):
        new = [program(CONCLAVE), "cluster", "new", "--nodes", "1@127.0.0.1:7100"]
        subprocess.run(new, cwd=self.file.parent, capture_output=True, check=True)
        secure = f"[security]\ncredentials = {next(self.file.parent.glob('cluster/admin*/*.pem'))}\n"
        make_certificate(self.file.parent, "own")
        tls = "[tls]\ncertificate = own.pem\nkey = own.pem\n"
        return secure, tls

    def test_open_listeners_beside_protections_get_a_warning(self):
        secure, tls = self.secure_settings()
        required, shared = tls + "client_authority = own.pem\n", secure + "[users]\nidentity = gateway\n"
        for text, listen, warning in [
            (required, "0.0.0.0:1, http://127.0.0.1:2", "port 2 of 127.0.0.1 has no TLS"),
            (shared + tls, "0.0.0.0:1", "acts with the gateway's credentials"),
            (shared + required + "client_certificates = optional", "0.0.0.0:1", "acts with the gateway's"),
            (shared + required, "0.0.0.0:1", None),
            (secure + required, "0.0.0.0:1, http://127.0.0.1:2", None),
        ]:
            status, said = self.check(text, "--listen", listen, "--open")
            self.assertEqual((status, "[etcd] listen: " in said), (0, bool(warning)), said)
            self.assertIn(warning or "", said)

    def test_advertised_addresses_that_clients_cannot_use_get_a_warning(self):
        make_certificate(self.file.parent, "own")
        tls = "[tls]\ncertificate = own.pem\nkey = own.pem\n"
        redis = "[redis]\nlisten = 0.0.0.0:1\n"
        for text, warning in [
            ("[etcd]\nadvertise = http://0.0.0.0:1", "sent to 0.0.0.0, which is a wildcard"),
            ("[etcd]\nadvertise = http://[::]:1", "which is a wildcard"),
            (tls + "[etcd]\nadvertise = http://localhost:1", "told to use no TLS"),
            (tls + "[etcd]\nadvertise = https://other:1", "other, which [tls] certificate does not name"),
            (tls + redis + "advertise = rediss://192.0.2.1:1", "[redis] advertise: clients are sent to 192.0.2.1"),
            (tls + redis + "advertise = rediss://localhost:1\n[etcd]\nadvertise = https://localhost:2", None),
            ("[etcd]\nadvertise = https://proxy:1", None),
            (redis + "[etcd]\nlisten = off\nadvertise = http://0.0.0.0:2", None),
        ]:
            status, said = self.check(text, "--open")
            self.assertEqual((status, "] advertise: " in said), (0, bool(warning)), said)
            self.assertIn(warning or "", said)

    def test_a_secure_cluster_is_not_opened_by_mistake(self):
        secure, tls = self.secure_settings()
        for text, listen, status in [
            (secure, "0.0.0.0:2379", 2),
            (secure + tls, "http://[::]:2379", 2),
            (secure, "localhost:2379, [::1]:2380", 0),
            (secure + "without_tls = on\n", "0.0.0.0:2379", 0),
            (secure + tls, "0.0.0.0:2379", 0),
        ]:
            self.assertEqual(self.check(text, "--listen", listen)[0], status, (text, listen))
            for option, scheme in ("--redis-listen", "redis"), ("--zookeeper-listen", "zk"):
                other = listen.replace("http", scheme).replace(":23", ":63")
                self.assertEqual(self.check(text, option, other)[0], status, (text, other))
        self.assertEqual(self.check(secure, "--status-listen", "0.0.0.0:2381")[0], 0)

    def test_beyond_loopback_it_is_open_only_if_its_settings_say_so(self):
        secure, tls = self.secure_settings()
        required, shared = tls + "client_authority = own.pem\n", secure + "[users]\nidentity = gateway\n"
        optional = required + "client_certificates = optional\n"
        for option in "--listen", "--redis-listen", "--zookeeper-listen", "--consul-listen":
            for text in "", tls, optional, shared + tls, shared + optional:
                status, said = self.check(text, option, "0.0.0.0:1")
                self.assertEqual((status, "[security] open = on" in said), (2, True), (option, text, said))
            self.assertEqual(self.check("[security]\nopen = on", option, "gateway.example:1")[0], 0)
        self.assertEqual(self.check(required, "--listen", "http://[::]:1")[0], 2)
        for text in required, shared + required, secure + tls:
            self.assertEqual(self.check(text, "--listen", "0.0.0.0:1")[0], 0, text)
        self.assertEqual(self.check("", "--listen", "localhost:1,[::1]:2", "--status-listen", "0.0.0.0:3")[0], 0)

    def test_a_mirror_remembers_that_it_was_secure(self):
        secure, _ = self.secure_settings()
        folder = self.file.with_name("mirror")
        mirror = f"[mirror]\ndata_dir = {folder}\n[etcd]\nlisten = 127.0.0.1:0\n"
        nobody = f"[cluster]\nendpoints = 127.0.0.1:{free_ports(1)}\n"

        def run_until(text, condition):
            self.file.write_text(nobody + text)
            with Process(program(GATEWAY), "--config", self.file):
                eventually(condition, "the gateway to open its directory")

        run_until(secure + mirror, (folder / "secure").exists)
        (folder / "mirror").write_text("keys of the secure cluster")
        self.file.write_text(nobody + mirror)
        for words in [], ["--check"]:
            status, said = self.run_gateway("--config", self.file, *words)
            self.assertEqual((status, "has the keys of a secure cluster" in said), (2, True), said)
        self.assertTrue((folder / "mirror").exists())
        run_until(mirror + "[security]\nopen = on", lambda: not any(folder.iterdir()))

    def test_a_port_in_use_is_reported_without_a_cluster(self):
        with socket.create_server(("127.0.0.1", 0)) as other:
            address = "%s:%d" % other.getsockname()
            status, said = self.run_gateway("--listen", address, "--endpoints", address)
        self.assertEqual(status, 1)
        self.assertIn("Address already in use", said)
