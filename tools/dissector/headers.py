"""Reads the constants, enums, structs and operations of the wire format from its C headers.

It understands only the plain C in which they are written. generate.py lets the compiler confirm every number."""
from __future__ import annotations

import itertools
import os
import re
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Iterable

SIZES = {"char": 1, "uint8_t": 1, "uint16_t": 2, "uint32_t": 4, "uint64_t": 8}
LARGEST = {"UINT32_MAX": 2**32 - 1, "UINT64_MAX": 2**64 - 1}
# A last value that only counts the others: WIRE_MODES, WIRE_STATUS_COUNT, WIRE_STEP_KINDS.
COUNTER = re.compile(r"[A-Z]+_[A-Z]+S|\w+_COUNT|\w+_KINDS")


class Unreadable(Exception):
    pass


@dataclass(frozen=True)
class Member:
    names: tuple[str, ...]  # several for a union
    type: str  # a key of SIZES, or the name of a struct
    offset: int
    size: int  # of the whole array
    count: int | None  # None: it is no array
    enum: str | None  # from a comment that begins with "enum NAME"


@dataclass(frozen=True)
class Operation:
    number: int
    name: str
    fields: list[str]  # the members of wire_request, and "name" and "value", that it must or may have
    tells: list[str]  # what token, amount and value of its reply are
    unit: str | None  # its value is a list of this type
    must: list[str]  # those of `fields` that it must have
    feature: str  # such as "FEATURE_COMMITS"
    served_by: str  # such as "BY_LOG"


def find(pattern: str, text: str, what: str) -> re.Match[str]:
    found = re.search(pattern, text, re.M | re.S)
    if not found:
        raise Unreadable(f"cannot find or read {what}")
    return found


def without_comments(text: str) -> str:
    return re.sub(r"//[^\n]*", "", text)


class Headers:
    def __init__(self, headers: Iterable[Path], table: Path) -> None:
        text = "\n".join(path.read_text(encoding="utf-8") for path in headers)
        self.text = re.sub(r"/\*[^\n]*?\*/|\\\n", "", text)
        self.table = without_comments(table.read_text(encoding="utf-8"))
        self.macros = dict(re.findall(r"^#define (\w+) +(.*)$", without_comments(self.text), re.M))

    def constant(self, expression: str) -> int:
        """A number, a macro, a value of an enum, or a calculation with them."""
        expression = expression.strip()
        if not re.fullmatch(r"\w+", expression):
            numbers = re.sub(r"\w+", lambda word: str(self.constant(word[0])), expression)
            return int(eval(find(r"\A[\d ()+*/<-]+\Z", numbers, expression)[0].replace("/", "//")))
        if expression in LARGEST:
            return LARGEST[expression]
        if re.fullmatch(r"(0x[0-9a-f]+|\d+)(u|ull)?", expression):
            return int(expression.rstrip("ul"), 0)
        if expression in self.macros:
            return self.constant(self.macros[expression])
        pattern = rf"^enum \w+ (?:: \w+ )?\{{([^}}]*?\b{re.escape(expression)}\b[^,}}]*)"
        values = find(pattern, without_comments(self.text), f"the constant {expression}")[1].split(",")
        given = [at for at, value in enumerate(values) if "=" in value]
        if not given:
            return len(values) - 1
        return self.constant(values[given[-1]].partition("=")[2]) + len(values) - 1 - given[-1]

    def enum(self, name: str) -> dict[str, str]:
        """The symbols of an enum with their labels, which are in lower case and lack the common prefix."""
        body = find(rf"^enum {name} (?:: \w+ )?\{{(.*?)\}};", without_comments(self.text), f"enum {name}")[1]
        values = [value.strip() for value in body.split(",") if value.strip()]
        counted = itertools.takewhile(lambda value: not COUNTER.fullmatch(value), values)
        symbols = [value.partition("=")[0].strip() for value in counted]
        prefix = os.path.commonprefix(symbols).rfind("_") + 1
        return {symbol: symbol[prefix:].lower() for symbol in symbols}

    def has_struct(self, name: str) -> bool:
        return f"\nstruct {name} {{" in self.text

    def size(self, name: str) -> int:
        return SIZES.get(name) or sum(member.size for member in self.struct(name))

    def struct(self, name: str) -> list[Member]:
        """Its members. Structs of the wire format have no padding."""
        body = find(rf"^struct {name} \{{(.*?)^\}};", self.text, f"struct {name}")[1]
        body = re.sub(r"^ *(\w+);", lambda macro: self.macros[macro[1]] + ";", body, flags=re.M)
        body = without_comments(re.sub(r"; *// enum (\w+).*", r" @\1;", body))
        body = re.sub(r"\benum (\w+) (\w+);", self.as_integer, body)
        members: list[Member] = []
        for union, plain in re.findall(r"\s*(?:union \{([^}]*)\}|([^;]+));", body):
            offset = sum(member.size for member in members)
            if plain:
                members += self.declared(plain, offset)
            else:
                choices = [self.declared(one, offset)[0] for one in union.split(";")[:-1]]
                members.append(replace(choices[0], names=tuple(choice.names[0] for choice in choices)))
        return members

    def as_integer(self, member: re.Match[str]) -> str:
        """The declaration of a member whose type is an enum, with the enum's underlying type."""
        kind = find(rf"^enum {member[1]} : (\w+)", self.text, f"the type of enum {member[1]}")[1]
        return f"{kind} {member[2]} @{member[1]};"

    def declared(self, declaration: str, offset: int) -> list[Member]:
        what = f"the declaration '{declaration.strip()}'"
        kind, names, enum = find(r"\A\s*(?:struct )?(\w+) ([\w\[\], ]+?)(?: @(\w+))?\Z", declaration, what).groups()
        members = []
        for name, bounds in re.findall(r"(\w+)((?:\[\w+\])*)", names):
            count = 1
            for bound in re.findall(r"\w+", bounds):
                count *= self.constant(bound)
            members.append(Member((name,), kind, offset, count * self.size(kind), count if bounds else None, enum))
            offset += members[-1].size
        return members

    def operations(self) -> dict[str, Operation]:
        """By their symbols."""
        requests, replies = (
            [name for member in self.struct(struct) for name in member.names]
            for struct in ("wire_request", "wire_reply")
        )
        operations = {}
        for row in re.split(r"^OPERATION\(", self.table, flags=re.M)[1:]:
            start = r'\A(\w+),\s*(\w+),\s*"(\w+)",\s*(\w+),\s*(\w+)'
            symbol, number, name, feature, served_by = find(start, row, f"the row {row.split(',')[0]}").groups()
            must = fields_in(row, "must", requests)
            fields = must + fields_in(row, "may", requests)
            for field in set(fields) - {*requests, "name", "value"}:
                raise Unreadable(f"the operation {name} has the field {field}, but struct wire_request does not")
            tells = [with_unit(word.lower(), replies) for word in re.findall(r"\bTELL_(\w+)", row)]
            unit = re.search(r"\.unit = sizeof\((?:struct )?(\w+)\)", row)
            operations[symbol] = Operation(
                self.constant(number), name, fields, tells, unit[1] if unit else None, must, feature, served_by
            )
        return operations


def fields_in(row: str, column: str, members: list[str]) -> list[str]:
    words = re.findall(r"\w+", " ".join(re.findall(rf"\.{column} =([^,)]*)", row)))
    return [with_unit(word.lower(), members) for word in words]


def with_unit(word: str, members: list[str]) -> str:
    """The table says TTL for the member ttl_ms."""
    return next((name for name in members if re.fullmatch(rf"{word}_(ns|us|ms|s|kib)", name)), word)
