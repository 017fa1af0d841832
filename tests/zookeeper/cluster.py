"""ZooKeeper's gateways and clients, on a new cluster for each test."""

import time

from base import PATIENT, Gateway
from nodes import NodesTest
from processes import PATIENCE_S


class ClusterTest(NodesTest):
    def gateway(self, **how):
        """It asks no other one for its history, since that may be dead."""
        settings = PATIENT + "min_timeout = 1s\n[service]\nhistory_timeout = 0s"
        gateway = Gateway(self.folder, settings, self.endpoints, **how)
        self.addCleanup(gateway.stop)
        return gateway

    def connect(self, gateway, **how):
        """Tries again while the gateway cannot serve."""
        deadline = time.monotonic() + PATIENCE_S
        while True:
            try:
                client = gateway.connect(**how)
                self.addCleanup(client.close)
                return client
            except EOFError:
                self.assertLess(time.monotonic(), deadline)
                time.sleep(0.05)

    def resume(self, gateway, old):
        client = self.connect(gateway, session=old.session, zxid=old.zxid)
        self.assertEqual(client.session, old.session, "the session has expired")
        return client

    def assert_closed(self, connection):
        self.assertRaises(EOFError, connection.read_packet)
