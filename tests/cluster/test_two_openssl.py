"""Nodes and clients with different releases of OpenSSL trust each other. newer_openssl.sh provides both builds."""

import os
import re
import subprocess
import unittest

from harness.cluster import Cluster
from harness.programs import CONCLAVE, CONCLAVED, old_build, program


def openssl_of(build):
    return re.search(rb"libssl\.so\.\d+", program(CONCLAVED, build).read_bytes())[0]


class TwoReleases(unittest.TestCase):
    def test_a_majority_has_one_node_of_each(self):
        if openssl_of(None) == openssl_of(old_build()):
            self.skipTest("both builds have the same major version of OpenSSL")
        cluster = Cluster(3, secure=True)
        self.addCleanup(cluster.__exit__)
        cluster.start(1, 3)
        cluster.build = old_build()
        cluster.start(2)
        cluster.leader()
        cluster.kill(3)
        cluster.conclave("put", "key", "value")
        for build in None, old_build():
            for number in 1, 2:
                command = [program(CONCLAVE, build), "counters", "--endpoints", cluster.endpoint(number)]
                subprocess.run(command, env=os.environ | cluster.variables(), check=True, capture_output=True)
