#!/usr/bin/env python3
"""The pages of promises are short, and each promise has one sentence and a test that CI runs.

tests/manual/test_promises.py BUILD
"""

import json
import re
import sys
from pathlib import Path

from pages import PAGE_WORDS

REFERENCE = Path(__file__).resolve().parents[2] / "docs/reference"
PAGES = {name: (REFERENCE / name).read_text() for name in ("promises.md", "progress.md")}
TESTS = json.loads(Path(sys.argv[1], "meson-info/intro-tests.json").read_text())
IN_CI = {test["name"] for test in TESTS if not any(suite.endswith(":release") for suite in test["suite"])}

rows = re.findall(r"^\| (?!Promise \|)(.+) \| (.+) \| (.+) \|$", "".join(PAGES.values()), re.M)
assert len(rows) > 10, "the tables have another form"
for name, page in PAGES.items():
    assert len(page.split()) <= PAGE_WORDS, f"{name} has {len(page.split())} words"
for promise, _, cell in rows:
    names = set(re.findall(r"`(\w+)`", cell))
    assert ". " not in promise, f"more than one sentence: {promise}"
    assert names and names <= IN_CI, f"CI runs no test {names - IN_CI} for: {promise}"
