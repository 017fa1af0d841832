"""Runs the programs as an operator does, on their usual ports, for the tests of a protocol."""

import http.client
import os
import subprocess
import unittest
from contextlib import closing

from processes import ENDPOINTS, PATIENCE_S, has_own_network, start


def conclave(*words):
    """Returns all that it has printed."""
    command = [os.environ["CONCLAVE"], *words, "--endpoints", ENDPOINTS]
    return subprocess.run(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout


def fetch(port, page):
    with closing(http.client.HTTPConnection("127.0.0.1", port, PATIENCE_S)) as connection:
        connection.request("GET", "/" + page)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


def listening_ports():
    with open("/proc/net/tcp") as file:
        return {int(row[1][-4:], 16) for row in map(str.split, file) if row[3] == "0A"}


def has_old_node():
    return "OLD_CONCLAVE" in os.environ


@unittest.skipUnless(has_own_network(), "the usual ports may belong to others")
class ProgramsTest(unittest.TestCase):
    """A subclass names its protocol as the gateway's log does."""

    title = ""

    def run_until(self, words, *command):
        """Returns what it has printed up to these words."""
        process, text = start(*command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT), ""
        self.addCleanup(process.communicate)
        self.addCleanup(process.terminate)
        while words not in text:
            text += (line := process.stdout.readline())
            self.assertTrue(line, text)
        return text

    def start_dev(self, options, program="CONCLAVE"):
        return self.run_until("Ctrl-C", os.environ[program], "dev", "--durability", "memory", *options.split())

    def start_old_node(self):
        self.start_dev("--nodes 1 --etcd-port 0", "OLD_CONCLAVE")

    def start_gateway(self, options):
        self.run_until("ready for " + self.title, os.environ["GATEWAY"], "--endpoints", ENDPOINTS, *options.split())
