"""Plants faults for `scripts/mutants --check`."""
import unittest

import checkout  # noqa: F401 (it adds scripts/ to the path)
from mutation import Edit, Mutant, Product

PRODUCT = Product({"large/a.c": "int a = 1;" + "\n" * 501, "small/b.py": "b = c // 2  # not c // 3\n"})


def mutant(find, replace):
    return Mutant("name", "layer", "bug", edits=[Edit("", find, replace)])


class Mutants(unittest.TestCase):
    def test_a_large_folder_needs_one(self):
        self.assertEqual(PRODUCT.problems([mutant("a = 1", "a = 2")], True), [])
        self.assertEqual(PRODUCT.problems([], True), ["large has 501 lines, but no mutant: add one"])

    def test_a_lost_place(self):
        self.assertIn("is not in the code", PRODUCT.problems([mutant("c // 3", "c")], False)[0])

    def test_python(self):
        self.assertEqual(PRODUCT.mutated(mutant("c // 2", "c // 4")), {"small/b.py": "b = c // 4  # not c // 3\n"})
