"""The rules of scripts/check. A rule is a function that takes a Tree, and yields a line for each problem.

tests/scripts plants a fault for each of them.
"""
