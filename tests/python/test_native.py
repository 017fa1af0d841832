"""The structs that the package declares, and those of the headers."""

import ctypes
import re
import subprocess
import unittest
from pathlib import Path

from conclave import _native

STRUCTS = {"Options": "agent_options", "Step": "agent_step", "Call": "python_call"}
FIELDS = {"renewed_low": "renewed[0]", "renewed_high": "renewed[1]", "Step.tag": "reserved[0]"}
FIELDS |= {"Call.started": "receipt.item", "Call.granted": "receipt.token", "Call.reason": "receipt.reason"}
FIELDS |= {"Call.group": "call.reserved", "Call.result": "result"}
WHOLE = ("Claim", "Place", "Lease", "Entry", "TxnResult", "Step", "Grant", "Bytes", "Call", "Options")
ROOT = Path(__file__).resolve().parents[2]
FOLDERS = "include base protocol/wire protocol/names security client/engine client/library".split()


def member_of(name, field, fields):
    if known := FIELDS.get(f"{name}.{field}") or FIELDS.get(field):
        return known
    if name in ("Call", "Step"):
        field = field + ".data" if field + "_length" in fields else field.replace("_length", ".length")
    return "call." + field if name == "Call" else field


def assertions(name, struct):
    declared = "struct conclave_" + STRUCTS.get(name, re.sub("(?<=.)([A-Z])", r"_\1", name).lower())
    for field, kind in struct._fields_:
        member = member_of(name, field, dict(struct._fields_))
        yield f"offsetof({declared}, {member}) == {getattr(struct, field).offset}"
        yield f"sizeof((({declared} *)0)->{member}) == {ctypes.sizeof(kind)}"
    if name in WHOLE:
        yield f"sizeof({declared}) == {ctypes.sizeof(struct)}"


class Layout(unittest.TestCase):
    def test_each_field_is_where_the_header_has_it(self):
        structs = {name: each for name, each in vars(_native).items() if hasattr(each, "_fields_")}
        self.assertIn("Result", structs)
        lines = [f'_Static_assert({fact}, "");' for item in structs.items() for fact in assertions(*item)]
        command = ["cc", "-std=gnu23", "-D_GNU_SOURCE", "-fsyntax-only", *(f"-I{ROOT / each}" for each in FOLDERS)]
        command += ["-include", ROOT / "client/agent/extension.h", "-xc", "-"]
        subprocess.run(command, input="\n".join(lines), text=True, check=True)
