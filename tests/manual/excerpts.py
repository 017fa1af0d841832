#!/usr/bin/env python3
"""Checks that each block of C in a guide is a part of a program in examples/, so that the tests build and run it."""
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def lines(code):
    """Without indentation and empty lines."""
    return "".join(f"\n{line.strip()}" for line in code.splitlines() if line.strip()) + "\n"


def blocks(text):
    return re.findall(r"^```c\n(.*?)^```", text, re.M | re.S)


def problems():
    programs = {path.name: lines(path.read_text()) for path in ROOT.glob("examples/*.c")}
    for page in sorted(ROOT.glob("docs/guides/*.md")):
        for block in blocks(page.read_text()):
            if not any(lines(block) in program for program in programs.values()):
                yield f"{page.relative_to(ROOT)}: no program in examples/ contains this block:\n{block}"
    # This guide tells its readers that they can paste its first blocks together.
    program = programs["fenced_write.c"]
    guide = (ROOT / "docs/guides/c.md").read_text().partition("## Run it")[0]
    if lines("".join(blocks(guide))) != program[program.index("\n#include") :]:
        yield "docs/guides/c.md: its blocks are not the whole of examples/fenced_write.c"


sys.exit("\n".join(problems()) or 0)
