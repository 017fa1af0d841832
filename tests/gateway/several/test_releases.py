"""Gateways of the last release. releases.sh builds them."""

from harness.programs import old_build
from harness.waiting import eventually
from test_history import HistoryTest


class OldGateways(HistoryTest):
    def assert_true_copy(self, gateway):
        self.assertTrue(self.has_history(gateway))
        eventually(lambda: gateway.metric("mirror_verifying") == 0)
        self.assertEqual(gateway.metric("mirror_differences_total"), 0)

    def test_their_files_open_and_go_back(self):
        settings = f"[mirror]\ndata_dir = {self.cluster.folder / 'copy'}"
        self.gateway_with_history(settings, build=old_build()).stop()
        self.assert_true_copy(new := self.gateway(1, settings))
        new.stop()
        self.assertTrue(self.has_history(self.gateway(1, settings, build=old_build())))

    def test_they_send_and_fetch_the_state(self):
        old = self.gateway_with_history(build=old_build())
        self.assert_true_copy(self.gateway(2))
        old.stop()
        self.assertTrue(self.has_history(self.gateway(3, build=old_build())))
