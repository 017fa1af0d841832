"""The structs that the package declares, and those of the headers."""
import ctypes
import re
import subprocess
import unittest
from pathlib import Path

from conclave import _native

STRUCTS = {"WatchOptions": "watch"}
FIELDS = {"start": "from", "most": "max", "renewed_low": "renewed[0]", "renewed_high": "renewed[1]"}
UNIONS = {"Step.number": "revision", "Step.amount": "count", "Request.version": "token", "Request.number": "addend"}
IN_ARRAYS = ("Claim", "Place", "Lease", "Entry", "TxnResult", "Step", "Grant")


def assertions(name, struct):
    declared = "struct conclave_" + STRUCTS.get(name, re.sub("(?<=.)([A-Z])", r"_\1", name).lower())
    for field, kind in struct._fields_:
        member = UNIONS.get(f"{name}.{field}") or FIELDS.get(field, field)
        yield f"offsetof({declared}, {member}) == {getattr(struct, field).offset}"
        yield f"sizeof((({declared} *)0)->{member}) == {ctypes.sizeof(kind)}"
    if name in IN_ARRAYS:
        yield f"sizeof({declared}) == {ctypes.sizeof(struct)}"


class Layout(unittest.TestCase):
    def test_each_field_is_where_the_header_has_it(self):
        structs = {name: each for name, each in vars(_native).items() if hasattr(each, "_fields_")}
        self.assertIn("Result", structs)
        lines = [f'_Static_assert({fact}, "");' for item in structs.items() for fact in assertions(*item)]
        command = ["cc", "-fsyntax-only", "-include", Path(__file__).parents[2] / "include/conclave.h", "-xc", "-"]
        subprocess.run(command, input="\n".join(lines), text=True, check=True)
