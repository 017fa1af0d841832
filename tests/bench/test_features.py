"""Tests how ./scripts/bench features asks its drivers, and what it makes of their answers."""

import re
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "bench/cluster"))

from features import FEATURES, INTERFACES, Driver, Lacking, drivers_for, measure  # noqa: E402
from features_report import HEAD, build_words, cells, rows_of, worst_first  # noqa: E402
from page import parsed  # noqa: E402
from page_blocks import block  # noqa: E402
from tables import markdown  # noqa: E402

# The ratio of the medians of etcd and C would be 3.
PUT = {"c": [1000, 2000, 4000], "clientv3": [6000, 4000, 8000], "hiredis": [500, 700, 900]}
PUT |= {"java": [8000] * 3, "jetcd": [4000] * 3}
SCRIPT = {"commands": [2_000_000], "clientv3": [30_000_000]}


class Fake(Driver):
    """It has the operations in `answers`, and adds each request to `log`."""

    def __init__(self, name, log, helper=None, **answers):
        self.name, self.log, self.helper, self.answers = name, log, helper, answers

    def ask(self, request, seconds=0):
        self.log.append(f"{self.name} {request}")
        if (operation := request.split()[0]) not in self.answers:
            raise Lacking
        return self.answers[operation]

    def answer(self):
        return self.answers["notice"]


class Measuring(unittest.TestCase):
    def test_rounds_alternate_without_drivers_that_lack_the_feature(self):
        log = []
        ours, theirs = Fake("ours", log, put=1), Fake("theirs", log, put=1)
        drivers = [Fake("c", log, ours, cached=5), Fake("go", log, ours), Fake("clientv3", log, theirs, get=70)]
        self.assertEqual(measure(FEATURES["cache-hit"], drivers, 2, 0), {"c": [5, 5], "clientv3": [70, 70]})
        c, etcd = "c cached 0", "clientv3 get 0"
        self.assertEqual(log, ["ours put 16", c, "go cached 0", "theirs put 16", etcd, c, etcd, etcd, c])

    def test_the_helper_acts_before_each_call(self):
        log = []
        measure(FEATURES["recalls"], [Fake("c", log, Fake("helper", log, put=1, caches=9), put=5)], 1, 0)
        self.assertEqual(log[1:], ["helper caches 100", "c put 16"] * 2)

    def test_a_loss_counts_from_the_forced_release(self):
        holder = Fake("c", [], Fake("helper", [], force=1000), hold=0, notice=1042)
        self.assertEqual(measure(FEATURES["loss"], [holder], 1, 0), {"c": [42]})

    def test_an_interface_brings_its_peers(self):
        self.assertEqual(drivers_for(["go", "java"]), ["go", "clientv3", "hiredis", "java", "jetcd"])

    def test_the_help_names_all_choices(self):
        usage = re.sub(r",\n# +", ",", (ROOT / "scripts/bench").read_text())
        self.assertIn(",".join(FEATURES), usage)
        self.assertIn(",".join(INTERFACES), usage)


class Reporting(unittest.TestCase):
    rows = worst_first([*rows_of("script", SCRIPT, INTERFACES), *rows_of("put", PUT, INTERFACES)])

    def test_the_worst_ratio_is_first(self):
        expected = [
            ["put: Java", "jetcd", "8.00", "4.00", "0.50 (0.50 - 0.50)", "0.70"],
            ["put: C", "clientv3", "2.00", "6.00", "2.00 (2.00 - 6.00)", "0.70"],
            ["script: command line", "clientv3", "2,000", "30,000", "15", "-"],
        ]
        self.assertEqual(list(map(cells, self.rows)), expected)

    def test_the_page_has_a_line_for_each_feature(self):
        lines = block("features", parsed(markdown([HEAD, *map(cells, self.rows)]) + "\n\nA note.")).splitlines()
        expected = ["| put | 2.00 | 6.00 | 2.00 | 0.50, Java |", "| script | - | - | - | 15, command line |"]
        self.assertEqual(lines[2:], [*expected, "", "A note."])

    def test_the_build_is_named(self):
        self.assertIn("-O2 only", build_words({"optimization": "2", "b_lto": False, "b_pgo": "off"}))
        self.assertIn("optimization, a profile", build_words({"optimization": "3", "b_lto": True, "b_pgo": "use"}))


unittest.main()
