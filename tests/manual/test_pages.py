#!/usr/bin/env python3
"""Plants a fault for each rule of pages.py in a small manual."""
import unittest

from pages import Manual

GUIDE = "docs/guides/locks.md"
GOOD = {
    "docs/README.md": "[a](guides/locks.md#take-a-lock) [b](versions.md) [c](reference/limits.md) [d](../client)\n",
    "docs/versions.md": "| 0.3.0 | older releases |\n",
    "docs/reference/limits.md": "word\n" * 1300,
    GUIDE: "# Take a lock\n",
    "client/lock.c": '"see docs/guides/locks.md#take-a-lock (or limits.md)"\n',
}
LONG = "word " * 20 + "x"


def problems(changes):
    texts = {**GOOD, **changes}
    return "\n".join("%s:%d: %s" % problem for problem in Manual(texts, texts).problems())


def with_guide(text):
    return problems({GUIDE: GOOD[GUIDE] + text + "\n"})


class Pages(unittest.TestCase):
    def test_a_good_manual_passes(self):
        self.assertEqual(problems({}), "")

    def test_words_of_a_page(self):
        self.assertEqual(with_guide("word\n" * 1196), "")
        self.assertIn("1,201 words", with_guide("word\n" * 1197))

    def test_words_of_all_pages(self):
        room = 145_000 - sum(len(text.split()) for page, text in GOOD.items() if page.startswith("docs/"))
        self.assertNotIn("words in all", problems({"docs/reference/a.md": "word\n" * room}))
        self.assertIn("145,001 words in all", problems({"docs/reference/a.md": "word\n" * (room + 1)}))

    def test_words_of_a_cell(self):
        self.assertEqual(with_guide(f"| {'word ' * 25}| {'word ' * 25}|"), "")
        self.assertIn("a cell has 26 words", with_guide(f"| a | {'word ' * 20}\\| {'word ' * 5}|"))

    def test_long_lines(self):
        for line in LONG, f"- {LONG}", f"see [it](../versions.md) {LONG}", f"```\n```\n{LONG}":
            self.assertIn("wrap prose", with_guide(line), line)
        for line in LONG[1:], f"| {LONG} |", f"  ```sh\n{LONG}\n  ```", f"- ([{LONG}](../versions.md)).":
            self.assertEqual(with_guide(line), "", line)

    def test_the_index(self):
        self.assertIn("docs/internals/new.md:1: docs/README.md has no link", problems({"docs/internals/new.md": ""}))

    def test_links(self):
        for target in "gone.md", "#gone", "../versions.md#gone":
            self.assertEqual(with_guide(f"[it]({target})"), f"{GUIDE}:2: the link {target} has no target")

    def test_pages_that_messages_name(self):
        for text in "docs/locks.md", "docs/guides/locks.md#gone", '"docs/"\n    "gone.md"', "see gone.md":
            self.assertIn("alerts.yml:1: there is no", problems({"monitor/alerts.yml": text}), text)
        self.assertEqual(problems({"client/lock.c": '"docs/guides/"\n    "locks.md"'}), "")

    def test_history(self):
        for text in "Releases before that", "Nodes of 0.3.0.", "[feature level](../versions.md) 13", "older\nreleases":
            self.assertIn("belongs in CHANGELOG.md", with_guide(text), text)
        for text in "Release 0.9.0 adds it.", "as in Conclave 0.3":
            self.assertIn("belongs in CHANGELOG.md", with_guide(text), text)
        self.assertIn("'0.3.0' belongs", problems({"docs/versions.md": "| 0.3.0 |\n\nOnly 0.3.0 lacks it.\n"}))
        self.assertIn("number of a release", problems({"docs/versions.md": "| v0.3.0 |\n"}))
        for text in "jetcd 0.8.7 at 10.0.3.0", "its earlier release of the lock", "```\nlevel 13\n```", "sync level 1":
            self.assertEqual(with_guide(text), "", text)


if __name__ == "__main__":
    unittest.main()
