"""The manual's examples of the package."""
import re
import unittest
from pathlib import Path

from support import run_program

GUIDE, KEPT, REFERENCE = (
    (Path(__file__).parents[2] / "docs" / name).read_text()
    for name in ("guides/python.md", "guides/kept-locks.md", "reference/python.md")
)
EXAMPLES = re.findall(r"```python\n(.*?)```", GUIDE + KEPT + REFERENCE, re.S)


class Manual(unittest.TestCase):
    def test_examples(self):
        self.assertTrue(any("asyncio.run" in example for example in EXAMPLES))
        self.assertTrue(any("patch_all" in example for example in EXAMPLES))
        for example in EXAMPLES:
            with self.subTest(example):
                run_program(example)

    def test_examples_under_gevent(self):
        for example in [example for example in EXAMPLES if "patch_all" not in example]:
            with self.subTest(example):
                run_program("from gevent import monkey; monkey.patch_all()", example)

    def test_the_page_names_all_methods_and_exceptions(self):
        import conclave

        def methods(client):
            return [name for name in dir(client) if not name.startswith("_")]

        errors = [name for name in conclave.__all__ if getattr(conclave, name) in conclave.Error.__subclasses__()]
        self.assertEqual(methods(conclave.Client), methods(conclave.aio.Client))
        self.assertEqual(
            [name for name in methods(conclave.Client) + errors if not re.search(f"[`.]{name}\\b", REFERENCE)], []
        )
