#!/usr/bin/env python3
"""damage.py BUILD [CAPTURE...]

Cuts and mutates frames of all types, those of the fuzzer, and those in the captures. The dissector must describe each
one, note each cut and each changed byte of a frame with a checksum, and never fail.

SEED and ROUNDS in the environment choose other and more mutations."""
import os
import random
import re
import sys
from pathlib import Path

from captures import OPERATIONS, ROOT, Packet, append, fields, frame, of_each_type, payloads_in, reply, request

SEED, ROUNDS = int(os.environ.get("SEED", 1)), int(os.environ.get("ROUNDS", 4000))
NOTES = ["conclave.cut", "conclave.malformed", "conclave.unknown", "conclave.bad_checksum"]
FAILURES = ["_ws.lua.error", "_ws.malformed.expert", "_ws.short", "_ws.unreassembled"]
chance = random.Random(SEED)


def families() -> list[list[bytes]]:
    """Each family is chosen equally often, so that heartbeats do not crowd out the rest."""
    found = [[datagram for _, datagram in of_each_type()]]
    found.append([frame(path.read_bytes()[48:]) for path in sorted(ROOT.glob("tests/fuzz/corpus/wire/*"))])
    values = [bytes(chance.choice([0, 0, 0, 1, 2, 8, 255]) for _ in range(length)) for length in (5, 48, 240, 1000)]
    calls = [(request(op, b"name", value), reply(op, 0, value)) for op in OPERATIONS for value in values]
    found.append([frame(one) for asked, answered in calls for one in (asked, answered, append(asked))])
    for capture in sys.argv[2:]:
        by_length = {len(payload): payload for payload in payloads_in(Path(capture)) if payload.startswith(b"CNCL")}
        found.append([payload for payload in by_length.values() if len(payload) < 5000])
    return found


def mutate(datagram: bytes) -> bytes:
    changed = bytearray(datagram)
    for _ in range(chance.choice([1, 1, 2, 8])):
        at = chance.randrange(4, min(len(changed), chance.choice([64, 200, 65536])))
        changed[at] = chance.choice([0, 1, 8, 255, changed[at] ^ 1 << chance.randrange(8), chance.randrange(256)])
    return bytes(changed)


def damage(datagram: bytes, other: bytes) -> tuple[Packet, bool]:
    """A damaged packet, and whether it must get a note."""
    is_clear, place = datagram[4] == 1, chance.randrange(4, len(datagram))
    how = chance.choice(["mutate"] * 4 + ["snap", "shorten", "train", "both", "quote"])
    if how == "mutate":
        changed = mutate(datagram)
        return Packet(changed), is_clear and changed != datagram and changed[4] == 1
    if how == "shorten":
        return Packet(datagram[:place]), is_clear and place < int.from_bytes(datagram[6:8], "little")
    if how == "train":
        return Packet(datagram + mutate(other)[: chance.randrange(len(other))] + other), False
    if how == "quote":
        return Packet(datagram, captured=place, quoted=True), False
    return Packet(mutate(datagram) if how == "both" else datagram, captured=place), True


def main() -> None:
    all_families = families()
    cases = [damage(*(chance.choice(chance.choice(all_families)) for _ in range(2))) for _ in range(ROUNDS)]
    shown = fields(
        sys.argv[1], [packet for packet, _ in cases], [*NOTES, *FAILURES, "_ws.expert.message", "frame.protocols"]
    )
    assert len(shown) == ROUNDS
    for (packet, needs_note), one in zip(cases, shown):
        context = f"SEED={SEED}: {one} for {packet.payload.hex()}, of which {packet.captured} bytes are captured"
        assert not any(name in one for name in FAILURES), context
        assert "Dissector bug" not in str(one), context
        assert packet.quoted or one["frame.protocols"][0].endswith(":udp:conclave"), context
        assert re.fullmatch(r"[^\0-\x1f\x7f-\x9f\ufffd]+", one["info"][0]), context
        assert not needs_note or any(name in one for name in NOTES), context
    counts = ", ".join(f"{sum(name in one for one in shown)} {name.partition('.')[2]}" for name in NOTES)
    print(f"  {ROUNDS} damaged datagrams: {counts}")


main()
