"""Native clients take the files of `credentials new --split`. gateway_files.sh tries them at a gateway."""
import subprocess
import unittest

from harness.cluster import Cluster


def write_as_shop(cluster):
    return cluster.run("put", "a", "1", "--credentials", cluster.folder / "shop")


def admit_shop(cluster):
    cluster.conclave("role", "set", "writer", "read,write:")
    cluster.conclave("identity", "set", "shop", "writer")
    done = cluster.run("credentials", "new", "shop", "--split", cwd=cluster.folder)
    assert done.returncode == 0, done.stderr
    return done.stderr


class SplitFiles(unittest.TestCase):
    def assert_served(self, cluster):
        done = write_as_shop(cluster)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_they_serve_after_a_renewal_and_a_rotation(self):
        with Cluster(secure=True) as cluster:
            admit_shop(cluster)
            self.assert_served(cluster)
            cluster.conclave("credentials", "renew", "shop", cwd=cluster.folder)
            self.assert_served(cluster)
            for step in 1, 2, 3, 4:
                cluster.stop()
                cluster.conclave("cluster", "rotate", step, "shop", cwd=cluster.folder)
                cluster.start()
                self.assert_served(cluster)

    def test_they_have_the_voters_of_the_byzantine_mode(self):
        with Cluster(4, secure=True, options=["--protocol", "bft"]) as cluster:
            admit_shop(cluster)
            cluster.conclave("credentials", "renew", "shop", cwd=cluster.folder)
            self.assert_served(cluster)

    def test_without_an_authority_for_listeners(self):
        with Cluster(secure=True) as cluster:
            (cluster.folder / "cluster/authority/listeners.pem").unlink()
            self.assertIn("has no ca.crt", admit_shop(cluster))
            self.assertFalse((cluster.folder / "shop/ca.crt").exists())
            self.assert_served(cluster)

    def test_an_intermediate_authority_stays_trusted_beside_that_of_the_listeners(self):
        cluster = Cluster(secure=True)
        # The same name and key, but signed by a root that nobody has.
        script = """
            openssl req -x509 -newkey ed25519 -nodes -subj /CN=root -keyout root.key -out root.crt
            openssl pkey -in cluster/authority/authority.pem -out own.key
            openssl x509 -in cluster/authority.crt -CA root.crt -CAkey root.key -out own.crt
            cat own.key own.crt > cluster/authority/authority.pem"""
        with cluster:
            subprocess.run(["sh", "-ec", script], cwd=cluster.folder, check=True, capture_output=True)
            admit_shop(cluster)
            self.assert_served(cluster)

    def test_ca_crt_does_not_accept_a_node_as_a_server(self):
        with Cluster(secure=True) as cluster:
            admit_shop(cluster)
            for name, accepts in ("ca.crt", False), ("authority.crt", True):
                words = "openssl", "verify", "-purpose", "sslserver", "-CAfile", "shop/" + name
                words += ("cluster/node-1/node.pem",)
                done = subprocess.run(words, cwd=cluster.folder, capture_output=True)
                self.assertEqual(done.returncode == 0, accepts, name)

    def test_a_missing_authority_is_named_and_may_also_be_in_ca_crt(self):
        with Cluster(secure=True) as cluster:
            admit_shop(cluster)
            shop = cluster.folder / "shop"
            authority = (shop / "authority.crt").read_text()
            (shop / "authority.crt").unlink()
            self.assertIn("the cluster's authority.crt", write_as_shop(cluster).stderr)
            (shop / "ca.crt").write_text((shop / "ca.crt").read_text() + authority)  # as 0.8.0 has made it
            self.assert_served(cluster)
