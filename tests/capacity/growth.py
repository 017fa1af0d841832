#!/usr/bin/env python3
"""The cost of a write does not grow with the state: bytes and instructions for each operation, including snapshots.

    tests/capacity/growth.py PROGRAM
"""
import re
import subprocess
import sys

SIZES = (512, 10_000, 100_000, 1_000_000)
CALLGRIND = ["valgrind", "--tool=callgrind", "--instr-atstart=no", "--callgrind-out-file=/dev/null"]


def run(*command):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, check=True)
    return [int(word) for word in done.stdout.split()], done.stderr


for kind in ("keys", "locks", "leases"):
    counts = []
    for size in SIZES:
        (_, log, snapshots, merges), _ = run(sys.argv[1], kind, size, 8 + size // 14_000, 8 << 20)
        (operations, *_), report = run(*CALLGRIND, sys.argv[1], kind, size, 1, 1 << 20)
        counts.append(int(re.search(r"Collected : (\d+)", report)[1]) / operations)
        print(f"{size:9,} {kind}: {1 + snapshots / log:.2f} times the log's bytes, {counts[-1]:.0f} instructions")
        assert merges > 0, "the run was too short for a merge"
        assert snapshots < log, "snapshots take more bytes than the log"
        assert counts[-1] < 2 * counts[0], "an operation takes twice the instructions of an empty cluster"
