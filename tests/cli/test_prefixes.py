"""`del --prefix` and `forget --prefix`: their round trips, and what they leave alone."""

import struct
import unittest

from harness.cases import ClusterTest
from harness.cluster import Cluster
from test_results import Relay

DENIED = 8
REQUEST, COMMIT = 32, 23


def fill(cluster, creator, names):
    cluster.conclave("shell", "--fail-at-end", input="".join(f"{creator} {name} v\n" for name in names))


def numbered(prefix, count):
    return [f"{prefix}{number:06}" for number in range(count)]


def left(cluster, creator):
    listed = cluster.conclave(*(["get", "--keys-only"] if creator == "put" else ["decided"]), "--prefix")
    return [line.split()[0] for line in listed.splitlines()]


def requests_in(frame):
    """Session, sequence and operation of each. A repeated request has the same."""
    at = 48
    while at < len(frame):
        if frame[at] == REQUEST:
            yield struct.unpack_from("<QQH", frame, at + 8)
        at += int.from_bytes(frame[at + 2 : at + 4], "little")


class Open(ClusterTest):
    settings = "[node]\ndurability = memory\n[limits]\nkeys = 80000\n"

    def logged_and_read(self, *words, before_first_commit=None):
        """Returns the output, and how many commands and reads it has sent. Each takes a round trip."""
        seen = set()

        def passes(frame):
            for request in requests_in(frame):
                if before_first_commit and request[2] == COMMIT and not any(one[2] == COMMIT for one in seen):
                    before_first_commit()
                seen.add(request)
            return True

        with Relay(self.cluster.ports[1], passes) as endpoint:
            output = self.native(*words, "-e", endpoint)
        # Not the session's opening and closing, and not the questions about the cluster.
        commands = sum(1 < op < 64 and op != 18 for *_, op in seen)
        return output, commands, sum(64 <= op < 96 for *_, op in seen)

    def test_300_names_take_one_command(self):
        cases = ("put", "del", ("deleted=300", 1, 3)), ("decide", "forget", ("forgotten=300", 1, 0))
        for creator, words, counts in cases:
            fill(self.cluster, creator, ["a", "a0", *numbered("a/", 300)])
            self.assertEqual(self.logged_and_read(words, "a/", "--prefix"), counts)
            self.assertEqual(left(self.cluster, creator), ["a", "a0"])

    def test_more_keys_than_one_range_may_have(self):
        for first in range(0, 70_000, 7_000):
            self.cluster.conclave("txn", input="".join(f"put a/{first + n} v\n" for n in range(7_000)))
        self.assertEqual(self.logged_and_read("del", "a/", "--prefix"), ("deleted=70000", 9, 19))
        self.assertEqual(left(self.cluster, "put"), [])

    def test_more_decisions_than_one_command_forgets(self):
        fill(self.cluster, "decide", numbered("a/", 2049))
        self.assertEqual(self.logged_and_read("forget", "a/", "--prefix"), ("forgotten=2049", 3, 0))

    def test_a_writer_in_the_range_costs_one_more_command(self):
        fill(self.cluster, "put", numbered("a/", 300))
        told = self.logged_and_read(
            "del", "a/", "--prefix", before_first_commit=lambda: fill(self.cluster, "put", ["a/000001x"])
        )
        self.assertEqual(told, ("deleted=301", 2, 3))

    def test_names_with_any_bytes(self):
        names = r"\xff", r"\xff\x00", r"\xff\x00\x00", "\\xff" * 254, "\\xff" * 255
        for prefix, count in (r"\xff\x00", 2), ("\\xff" * 254, 2), (r"\xff", 5):
            for name in r"\xfe", *names:
                self.native("put", "--escapes", name, "v")
            self.assertEqual(self.native("del", "--escapes", prefix, "--prefix"), f"deleted={count}")
        self.assertEqual(len(left(self.cluster, "put")), 1)


class Permissions(unittest.TestCase):
    """It removes the names that it may read, in their order, up to the first one that it may not write."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(settings="[limits]\nkeys = 20000", secure=True))
        cls.cluster.conclave("identity", "set", "app", "own")
        cls.cluster.conclave("credentials", "new", "app", "--authority", "cluster/authority", cwd=cls.cluster.folder)

    def check(self, top, rules, status, kept):
        """The names are in the folders a, b and c below `top`."""
        self.cluster.conclave("role", "set", "own", *(rule.replace(":", ":" + top) for rule in rules))
        variables = self.cluster.variables() | {"CONCLAVE_CREDENTIALS": str(self.cluster.folder / "app.pem")}
        names = [name for folder in "abc" for name in numbered(f"{top}{folder}/", 40)]
        for creator, words, output in ("put", "del", "deleted"), ("decide", "forget", "forgotten"):
            with self.subTest(words):
                fill(self.cluster, creator, names)
                done = self.cluster.run(words, top, "--prefix", variables=variables)
                self.assertEqual((done.returncode, done.stdout), (status, f"{output}={120 - 40 * len(kept)}\n"), done)
                self.assertEqual("Not all of them were deleted: Denied." in done.stderr, status == DENIED)
                remaining = [name for name in left(self.cluster, creator) if name.startswith(top)]
                self.assertEqual(remaining, [name for name in names if name[len(top)] in kept])

    def test_names_that_it_may_not_read_stay(self):
        self.check("1/", ["write:", "read:a/", "read:c/"], 0, "b")

    def test_a_permission_for_a_part_is_enough(self):
        self.check("2/", ["read,write:b/"], 0, "ac")

    def test_it_stops_where_it_may_not_write(self):
        self.check("3/", ["read:", "write:a/", "write:c/"], DENIED, "bc")

    def test_it_needs_to_read(self):
        self.check("4/", ["write:"], DENIED, "abc")
