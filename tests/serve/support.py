"""Starts the server of the tests, and makes certificates."""
import os
import ssl
import subprocess
import unittest
import warnings

from wire import PATIENCE_S, Address, field, framed


def probe(method):
    return "/probe.Probe/" + method


class ServerTest(unittest.TestCase):
    def setUp(self):
        warnings.simplefilter("ignore", ResourceWarning)

    def serve(self, before=(), tls=None, **settings):
        environment = {**os.environ, **{name: str(value) for name, value in settings.items()}}
        command = ["setpriv", "--pdeathsig", "KILL", *before, os.environ["PROBE_SERVER"]]
        self.process = subprocess.Popen(command, env=environment, stdout=subprocess.PIPE)
        self.addCleanup(self.stop, self.process)
        return Address(int(self.process.stdout.readline()), settings.get("host", "127.0.0.1"), tls)

    def stop(self, process):
        process.terminate()
        self.assertEqual(process.wait(PATIENCE_S), 0)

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
