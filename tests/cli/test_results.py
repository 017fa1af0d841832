"""A command that has lost a part of its result says so, and a failure is explained by its own reason."""
import json
import os
import socket
import subprocess
import threading

from harness.cases import ClusterTest
from harness.waiting import TIMEOUT_S
from pretend import crc32c

UNSURE, UNREACHABLE, COMPACTED = 6, 7, 12
REPLY, MEMBERS = 33, 99


def encoded(address):
    return address[1].to_bytes(2, "little") + socket.inet_aton(address[0])[::-1]


def lists_members(frame):
    """A client asks for them after a slow answer, and would then find its way around the relay."""
    at = 48
    while at < len(frame) and frame[at : at + 1] + frame[at + 24 : at + 26] != bytes([REPLY, MEMBERS, 0]):
        at += int.from_bytes(frame[at + 2 : at + 4], "little")
    return at < len(frame)


class Relay:
    """Passes datagrams between one client and a node. `passes` sees each request first, and may drop it."""

    def __init__(self, port, passes):
        self.node, self.passes = ("127.0.0.1", port), passes
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 0))
        self.address = self.socket.getsockname()
        self.thread = threading.Thread(target=self.run)

    def __enter__(self):
        self.thread.start()
        return "%s:%d" % self.address

    def __exit__(self, *_):
        self.socket.sendto(b"", self.address)
        self.thread.join()
        self.socket.close()

    def disguised(self, frame):
        """Otherwise the client learns the node's own address, and turns to that."""
        head, body = frame[:32], frame[48:].replace(encoded(self.node), encoded(self.address))
        return head + crc32c(head + bytes(16) + body).to_bytes(16, "little") + body

    def run(self):
        client = None
        while (received := self.socket.recvfrom(65536))[1] != self.address:
            data, sender = received
            if sender == self.node:
                if not lists_members(data):
                    self.socket.sendto(self.disguised(data), client)
            elif self.passes(data):
                client = sender
                self.socket.sendto(data, self.node)


def put_large(cluster, name):
    return json.loads(cluster.conclave("put", name, "-", "-w", "json", input="x" * 100_000))["revision"]


class Results(ClusterTest):
    settings = "[node]\ndurability = memory\n[limits]\nclaims = 256\n"

    def until(self, word, *words, **options):
        """Runs a command whose node is gone after the first request with this word."""
        seen = []

        def passes(data):
            seen.append(word in data)
            return not any(seen[:-1])

        with Relay(self.cluster.ports[1], passes) as endpoint:
            return self.cluster.run("-e", endpoint, "--timeout", "1500ms", *words, **options)

    def hold(self, name, count, *options):
        """Returns the leases."""
        words = "lock", name, "--detach", "--ttl", "10m", "-w", "json", *options
        return [json.loads(self.native(*words))["lease"] for _ in range(count)]

    def test_a_transaction_fails_if_it_has_lost_a_value(self):
        take = "txn", "get", "the-job", "del", "the-job"
        for words, lines in (take, None), ((*take, "-w", "json"), None), (["shell"], " ".join(take)):
            with self.subTest(words):
                put_large(self.cluster, "the-job")
                done = self.until(b"the-job", *words, input=lines)
                self.assertEqual(done.returncode, UNSURE, done)
                self.assertIn("The transaction has run, but 1 of its results", done.stderr)
                self.assertIn("too_large", done.stdout)

    def test_a_transaction_does_not_run_the_start_of_its_text(self):
        reader, writer = os.pipe2(os.O_NONBLOCK)
        self.addCleanup(os.close, reader)
        self.addCleanup(os.close, writer)
        os.write(writer, b"put first half")
        self.assertIn("Cannot read the text", self.cluster.run("txn", stdin=reader).stderr)
        self.assertEqual(self.native("get", "--prefix"), "")

    def test_a_list_fails_if_its_descriptions_do_not_come(self):
        self.hold("the-lock", 1)
        for subcommand in "holders", "locks":
            done = self.until(b"the-lock", subcommand, "the-lock")
            self.assertEqual(done.returncode, UNREACHABLE)
            self.assertEqual("token=" in done.stdout, subcommand == "holders")

    def test_all_holders_are_listed_although_the_list_moves_up(self):
        leases = self.hold("the-lock", 45, "--shared")
        pages, gone = [], leases[-10:]  # the newest come first

        def passes(data):
            if b"the-lock" in data:
                pages.append(data)
                if len(pages) == 2:
                    self.cluster.conclave("shell", input="".join(f"lease revoke {one}\n" for one in gone))
            return True

        with Relay(self.cluster.ports[1], passes) as endpoint:
            listed = json.loads(self.native("holders", "the-lock", "-e", endpoint, "-w", "json"))["holders"]
        self.assertEqual(sorted(one["lease"] for one in listed if one["lease"] not in gone), leases[:-10])

    def test_only_a_bulk_load_sends_a_line_before_the_last_one_is_answered(self):
        for options, is_pipelined in ([], False), (["--fail-at-end"], True):
            seen = []

            def passes(data):
                seen.append(data)
                return b"lost-line" not in data or any(b"later-line" in one for one in seen)

            lines = "put first 1\nget first\nput lost-line 1\nput later-line 1\n"
            with Relay(self.cluster.ports[1], passes) as endpoint:
                done = self.cluster.run("-e", endpoint, "--timeout", "1500ms", "shell", *options, input=lines)
            self.assertEqual(any(b"later-line" in one for one in seen), is_pipelined)
            self.assertEqual(done.returncode, 0 if is_pipelined else UNSURE, done.stderr)

    def test_a_command_gets_no_value_that_is_cut_at_a_zero_byte(self):
        self.native("put", "key", "610062", "--hex")
        show = "sh", "-c", "echo $CONCLAVE_EVENT ${CONCLAVE_VALUE-none} $CONCLAVE_LENGTH"
        self.assertEqual(self.native("watch", "key", "--present", "--count", 1, "--", *show), "put_unread none 3")

    def test_output_that_cannot_be_written_fails_the_command(self):
        put_large(self.cluster, "key")
        self.hold("the-lock", 1)
        commands = ["get key", "get key --raw", "get --prefix -w json", "txn get key", "locks", "status", "counters"]
        commands += ["watch key --present --count 1", "snapshot save -", "shell", "lock other --detach", "top --once"]
        for words in commands:
            for redirection in "> /dev/full", ">&-":
                with self.subTest(words=words, redirection=redirection):
                    command = "sh", "-c", f'"$@" {redirection}', "sh", *self.cluster.command(*words.split())
                    options = dict(env=self.cluster.variables(), capture_output=True, text=True, timeout=TIMEOUT_S)
                    done = subprocess.run(command, input="put a b\nput c d\n", **options)
                    self.assertEqual(done.returncode, 1, done.stderr)
                    self.assertRegex(done.stderr, "No space left|Bad file descriptor|a part of it is lost")


class SmallTables(ClusterTest):
    settings = "[node]\ndurability = memory\n[limits]\nkeys = 8\npieces = 4096\n"

    def test_each_line_of_the_shell_gets_its_own_reason(self):
        for name in "abcdefgh":
            self.native("put", name, 1)
        done = self.cluster.run("shell", "--fail-at-end", input="get a\nput new 1\nput a 2\nput b 2\n")
        self.assertRegex(done.stderr, r"line 2: Key 'new': Nothing was changed\. .* limit of keys")

    def test_a_watch_fails_if_it_has_lost_a_value(self):
        revision = put_large(self.cluster, "key")
        self.native("put", "key", "small")
        for other in "ab":  # they take the room of the old value
            put_large(self.cluster, other)
        done = self.cluster.run("watch", "key", "--from", revision, "--count", 2)
        self.assertRegex(done.stdout, "^put_unread key .*\nput key ")
        self.assertIn("was replaced before it could be read", done.stderr)
        self.assertEqual(done.returncode, COMPACTED)
