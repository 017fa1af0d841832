"""Starts the server of the tests, and makes certificates."""
import os
import ssl
import subprocess
import unittest

from harness.clients.etcd import Address, field, framed
from harness.processes import Process
from harness.programs import program


def probe(method):
    return "/probe.Probe/" + method


class ServerTest(unittest.TestCase):
    def serve(self, before=(), tls=None, **settings):
        self.process = self.enterContext(Process(*before, program("tests/gateway/serve/probe_server"), env=settings))
        return Address(int(self.process.await_text(r"^(\d+)\n")[1]), settings.get("host", "127.0.0.1"), tls)

    def assert_alive(self, client):
        self.assertEqual(client.call(probe("Echo"), framed(field(3, 7))).messages(), [field(3, 7)])


def make_certificate(folder, name, issuer=None):
    """Returns the path of a file with a certificate and its key."""
    path = f"{folder}/{name}.pem"
    command = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    command += ["-subj", "/CN=" + name, "-addext", "subjectAltName=DNS:localhost", "-keyout", "-"]
    text = subprocess.run(command + (["-CA", issuer] if issuer else []), capture_output=True, check=True).stdout
    with open(path, "wb") as file:
        file.write(text)
    os.chmod(path, 0o600)
    return path


def tls_client(authority, certificate=None, protocols=("h2",)):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(authority)
    context.set_alpn_protocols(protocols)
    if certificate:
        context.load_cert_chain(certificate)
    return context
