#!/usr/bin/env python3
"""Each rule of the Byzantine protocol has an assertion and a mutant, and these name no other rules."""
import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
RULE = r"[A-Z]\d"


def rules_in(pattern, *paths):
    texts = (text for path in paths for text in re.findall(pattern, path.read_text(), re.M))
    return {rule for text in texts for rule in re.findall(RULE, text)}


class Rules(unittest.TestCase):
    def setUp(self):
        self.rules = rules_in(rf"^- \*\*({RULE})\.", ROOT / "docs/internals/byzantine-protocol.md")
        self.assertIn("V1", self.rules)

    def test_each_has_an_assertion(self):
        self.assertEqual(rules_in(rf'&&\s+"({RULE}[^"]*)"\)', *ROOT.glob("consensus/bft/*.c")), self.rules)

    def test_each_has_a_mutant(self):
        self.assertEqual(rules_in(rf"^\[\S+\] ({RULE}):", ROOT / "tests/mutants/bft.txt"), self.rules)


if __name__ == "__main__":
    unittest.main()
