#!/usr/bin/env python3
"""The page of promises is short, and each promise has one sentence and a test that CI runs.

    tests/manual/test_promises.py BUILD
"""
import json
import re
import sys
from pathlib import Path

from pages import PAGE_WORDS

PAGE = (Path(__file__).resolve().parents[2] / "docs/reference/promises.md").read_text()
TESTS = json.loads(Path(sys.argv[1], "meson-info/intro-tests.json").read_text())
IN_CI = {test["name"] for test in TESTS if not any(suite.endswith(":release") for suite in test["suite"])}

rows = re.findall(r"^\| (?!Promise \|)(.+) \| (.+) \| (.+) \|$", PAGE, re.M)
assert len(rows) > 10, "the tables have another form"
assert len(PAGE.split()) <= PAGE_WORDS, f"the page has {len(PAGE.split())} words"
for promise, _, cell in rows:
    names = set(re.findall(r"`(\w+)`", cell))
    assert ". " not in promise, f"more than one sentence: {promise}"
    assert names and names <= IN_CI, f"CI runs no test {names - IN_CI} for: {promise}"
