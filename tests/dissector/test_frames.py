#!/usr/bin/env python3
"""test_frames.py BUILD

What tshark shows for frames that a healthy cluster rarely sends, and that the generator follows the headers."""
import functools
import shutil
import struct
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from captures import CLIENT, HEADERS, NODE, OPERATIONS, ROOT, Packet
from captures import append, append_with_pack, fields, frame, message, of_each_type, reply, request, sealed, tshark

BUILD = sys.argv.pop(1)
BACK = (NODE, CLIENT)
FOREVER = 2**64 - 1
ACQUIRE = request("acquire", b"printer", numbers=(5, 0, FOREVER))
LONG = frame(request("put", b"long", b"v" * 1000))
NAMES = {
    b"a\x1b[2J\n\0\x7fb": r"a\x1b[2J\x0a\x00\x7fb",
    "größe 鍵".encode(): "größe 鍵",
    "a\u202eb\u0085".encode(): r"a\xe2\x80\xaeb\xc2\x85",
    b"\xff\xc0\x80\xed\xa0\x80\xc3": r"\xff\xc0\x80\xed\xa0\x80\xc3",
    b"%s%n%1\\x41": r"%s%n%1\\x41",
}


def half(is_second: bool) -> Packet:
    part = LONG[560:] if is_second else LONG[:560]
    return Packet(frame(message("WIRE_HALF", LONG[32:36] + bytes(4) + part, is_second)))


# tshark is slow to start, so it runs once for all of these.
CASES = {
    "types": [Packet(datagram) for _, datagram in of_each_type()],
    "operations": [Packet(frame(request(op, numbers=(1, 2, 3), sequence=99))) for op in OPERATIONS],
    "statuses": [Packet(frame(reply("get", status))) for status in range(HEADERS.constant("WIRE_STATUS_COUNT"))],
    "exchange": [
        Packet(frame(ACQUIRE), time_us=1000),
        Packet(frame(ACQUIRE), time_us=1100),
        Packet(frame(reply("acquire", 0, numbers=(7, 0))), (NODE, CLIENT + 1), time_us=1200),
        Packet(frame(reply("acquire", 0, numbers=(7, 0), sequence=2)), BACK, time_us=1200),
        Packet(frame(reply("acquire", 1, numbers=(7, 0))), BACK, time_us=1250),
        Packet(frame(reply("put", 2, numbers=(3, 0x0A000003 << 16 | 7100))), BACK),
        Packet(frame(message("WIRE_EVENT", struct.pack("<4QH6xQ", 9, 7, 5, 8, 63, 0))), BACK),
    ],
    "commit": [
        Packet(frame(request("commit", value=struct.pack("<4BH2B2Q8s", 9, 0, 4, 0, 0, 1, 0, 7, 0, b"lock")))),
        Packet(frame(reply("commit", value=struct.pack("<IIQHH4x2Q", 3, 24, 0, 21, 0, 0, 0))), BACK),
    ],
    "pack": [Packet(frame(append_with_pack(), source=1))],
    "append": [Packet(frame(append(ACQUIRE, request("delete", b"key")), source=1))],
    "trains": [Packet(frame(append(), source=1) * 40), Packet(sealed(1, bytes(1456)) * 3 + sealed(1, bytes(40)))],
    "names": [Packet(frame(request("put", name, name, sequence=50 + at))) for at, name in enumerate(NAMES)],
    "halves": [half(True), half(False)],
    "faults": [
        Packet(frame(ACQUIRE).replace(b"printer", b"painter"), (CLIENT + 2, NODE)),
        Packet(LONG, captured=120),
        Packet(frame(struct.pack("<HHI", 32, 0, 0))),
        Packet(frame(struct.pack("<HHI", 999, 8, 0), append())),
        Packet(b"CNCL\x09" + bytes(60)),
        Packet(LONG, captured=500, quoted=True),
        Packet(b"CNCX" + LONG[4:]),
    ],
    "reports": [Packet(frame(message("WIRE_REPORT", bytes(length)), source=1)) for length in (1024, 1016)],
    "cut": [Packet(frame(append(ACQUIRE), source=1), captured=70)],
    "sealed": [Packet(sealed(1, bytes(32) + ACQUIRE))],
}
NOTES = ["cut", "malformed", "unknown", "bad_checksum"]
FIELDS = "type op name value status time request_in reply_in retry_of entry.index sealed.kind".split() + NOTES
FIELDS += ["sequence", "lease", "step.kind", "step.relation", "outcome.failed", "result.status"]


@functools.cache
def shown_by_case() -> dict[str, list[dict[str, list[str]]]]:
    packets = [packet for case in CASES.values() for packet in case]
    shown = iter(
        fields(BUILD, packets, ["frame.number", "_ws.lua.error", *(f"conclave.{name}" for name in FIELDS)], "-2")
    )
    return {name: [next(shown) for _ in case] for name, case in CASES.items()}


class Frames(unittest.TestCase):
    def column(self, case: str, field: str) -> list[str]:
        name = field if field in ("info", "frame.number", "_ws.lua.error") else f"conclave.{field}"
        return [",".join(one.get(name, [])) for one in shown_by_case()[case]]

    def notes(self, case: str) -> list[str]:
        return [",".join(note for note in NOTES if f"conclave.{note}" in one) for one in shown_by_case()[case]]

    def test_no_case_has_an_error(self):
        self.assertEqual({error for case in CASES for error in self.column(case, "_ws.lua.error")}, {""})

    def test_each_type_has_its_name(self):
        pairs = zip(self.column("types", "type"), self.column("types", "sealed.kind"))
        self.assertEqual([(one + other).split(",")[0] for one, other in pairs], [name for name, _ in of_each_type()])
        self.assertEqual(set(self.notes("types")), {""})

    def test_each_operation_has_its_name_and_fields(self):
        self.assertEqual(self.column("operations", "op"), list(OPERATIONS))
        lines = self.column("operations", "info")
        self.assertIn("request lease_grant lease=1 delay_ms=2 ttl_ms=3", lines)
        self.assertIn("request watch first_event=1 revision=2 wait_ms=3", lines)

    def test_each_status_has_the_name_that_the_library_gives_it(self):
        library = (ROOT / "client/library/status.c").read_text()
        statuses = self.column("statuses", "status")
        self.assertGreater(len(statuses), 20)
        for status in statuses:
            self.assertIn(f'{{CONCLAVE_{status.upper()}, "{status}"', library)

    def test_a_reply_finds_its_request(self):
        lines = [
            'request acquire "printer" lease=5 wait_ms=forever',
            'request acquire "printer" lease=5 wait_ms=forever [retry]',
            "reply acquire: ok token=7",
            "reply acquire: ok token=7",
            'reply acquire "printer": queued claim=7 in 250 us',
            "reply put: not_leader leader=3 leader_endpoint=10.0.0.3:7100",
            "event wanted claim=7 lease=5 token=8",
        ]
        self.assertEqual(self.column("exchange", "info"), lines)
        numbers = self.column("exchange", "frame.number")
        self.assertEqual(self.column("exchange", "reply_in")[:2], [numbers[4]] * 2)
        self.assertEqual(self.column("exchange", "retry_of")[:2], ["", numbers[0]])
        self.assertEqual(self.column("exchange", "request_in")[2:5], ["", "", numbers[0]])
        self.assertEqual(self.column("exchange", "time")[4], "0.000250000")

    def test_a_commit_shows_its_steps_and_its_outcome(self):
        shown = [self.column("commit", field) for field in FIELDS[-4:]]
        self.assertEqual(shown, [["guard_exclusive", ""], ["not_equal", ""], ["", "3"], ["", "not_found"]])
        self.assertEqual(self.notes("commit"), ["", ""])

    def test_an_append_shows_its_commands(self):
        line = 'append term=2 commit=8 [11: acquire "printer" lease=5 wait_ms=forever] [12: delete "key"]'
        self.assertEqual(self.column("append", "info"), [line])
        self.assertEqual(self.column("append", "entry.index"), ["11,12"])

    def test_a_pack_shows_its_commands(self):
        line = 'append term=2 commit=8 [11: pack of 2, acquire "printer" lease=5 ...]'
        self.assertEqual(self.column("pack", "info"), [line])
        shown = [self.column("pack", field) for field in ("op", "name", "sequence", "lease")]
        self.assertEqual(shown, [["acquire,put"], ["printer,key"], ["41,42"], ["5,5"]])

    def test_gso_batches_are_divided(self):
        self.assertEqual(self.column("trains", "type")[0].split(","), ["append"] * 40)
        self.assertRegex(self.column("trains", "info")[0], r"^append term=2 commit=8 heartbeat; .*; and \d+ more$")
        self.assertEqual(self.column("trains", "sealed.kind")[1].split(","), ["inward"] * 4)
        self.assertEqual(self.notes("trains"), ["", ""])

    def test_names_and_values_stay_text(self):
        for field in "name", "value":
            self.assertEqual(self.column("names", field), list(NAMES.values()))
        self.assertEqual(self.column("names", "info"), [f'request put "{name}"' for name in NAMES.values()])

    def test_halves_are_joined(self):
        self.assertEqual(self.column("halves", "info"), ["half (second)", 'half; request put "long"'])
        self.assertEqual(self.notes("halves"), ["", ""])

    def test_a_report_can_end_where_that_of_an_earlier_release_does(self):
        self.assertEqual(self.notes("reports"), ["", "malformed"])

    def test_each_fault_has_its_note(self):
        self.assertEqual(self.notes("faults"), ["bad_checksum", "cut", "malformed", "unknown", "unknown", "cut", ""])
        self.assertEqual(self.column("faults", "name"), ["painter", "long", "", "", "", "long", ""])
        self.assertEqual(self.column("faults", "type")[3], "999,append")

    def test_a_cut_message_says_what_it_has(self):
        self.assertEqual(self.column("cut", "info"), ["append term=2; [cut]"])

    def test_sealed_content_is_not_interpreted(self):
        self.assertEqual(self.column("sealed", "info"), ["sealed inward id=77 sequence=0 bytes=64"])

    def test_the_filters_of_the_manual(self):
        page = (ROOT / "docs/reference/wireshark.md").read_text()
        table = page.partition("| Filter |")[2].partition("\n\n")[0]
        filters = [row.split("`")[1] for row in table.splitlines()[2:]]
        self.assertGreater(len(filters), 5)
        wanted = f'conclave.op == "acquire" and conclave.name == "printer" and ({" or ".join(filters)})'
        packets = [Packet(frame(ACQUIRE), (1, 65535)), Packet(LONG)]
        shown = tshark(BUILD, packets, "-o", "udp.try_heuristic_first:FALSE", "-Y", wanted)
        self.assertRegex(shown, r'\A[^\n]* Conclave \d+ request acquire "printer"[^\n]*\n\Z')

    def test_released_filters_outlive_the_names_in_the_headers(self):
        """tshark refuses a filter that has an unknown field."""
        names = ["mend.birth", "mend.first", "mend.count", "bft_macs.for_seat"]
        wanted = " or ".join(f"conclave.{name}" for name in [*names, "op"])
        self.assertIn("request acquire", tshark(BUILD, [Packet(frame(ACQUIRE))], "-Y", wanted))


class Generator(unittest.TestCase):
    def generate(self, file: str, old: str, new: str) -> str:
        """The dissector for a changed source, or the error."""
        sources = [
            *ROOT.glob("protocol/wire/*.h"),
            ROOT / "protocol/wire/operations.def",
            *ROOT.glob("tools/dissector/*.lua"),
        ]
        sources += [ROOT / "security/sealed.h", ROOT / "consensus/raft/raft.h"]
        with tempfile.TemporaryDirectory() as folder:
            inputs = [shutil.copy(source, folder) for source in sources]
            text = Path(folder, file).read_text()
            self.assertIn(old, text)
            Path(folder, file).write_text(text.replace(old, new, 1))
            command = [ROOT / "tools/dissector/generate.py", "1", f"{folder}/out", f"{folder}/out.c", *inputs]
            return subprocess.run(command, capture_output=True, text=True).stderr or Path(folder, "out").read_text()

    def test_a_new_operation_appears(self):
        row = '\nOPERATION(WIRE_OP_NEW, 63, "brand_new", FEATURE_ORIGINAL, BY_LOG, .must = TTL)\nOPERATION('
        self.assertIn('[63] = "brand_new"', self.generate("operations.def", "\nOPERATION(", row))

    def test_a_type_without_a_struct_stops_the_build(self):
        said = self.generate("conclave_wire.h", "WIRE_PADDING =", "WIRE_NEW = 22,\nWIRE_PADDING =")
        self.assertIn("WIRE_NEW has no struct wire_new", said)


if not shutil.which("tshark"):
    print("SKIPPED: tshark is missing", file=sys.stderr)
    sys.exit(77)
shown_by_case()  # here, so that it can skip the test
unittest.main()
