"""Reads the files in tests/mutants, and finds the place of each mutant in the source code.

Code is compared token by token. White space and comments don't count, and neither does the name of the file.
tests/mutants/README.md describes the format.
"""
import re
from dataclasses import dataclass, field
from pathlib import Path

TOKEN = re.compile(r"""//[^\n]*|/\*.*?\*/|\\\n|("(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|\w+|\S)""", re.S)
PYTHON_TOKEN = re.compile(r"""#[^\n]*|"{3}.*?"{3}|("(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|\w+|\S)""", re.S)
FIELDS = ("source", "killed by", "scenario", "in", "find", "replace")


class MutantError(Exception):
    """A mutant is written wrongly, or the code has no place for it."""


@dataclass
class Edit:
    function: str  # empty: anywhere
    find: str
    replace: str = ""


@dataclass
class Mutant:
    name: str
    layer: str
    bug: str
    source: str = "planted by hand"
    unit: str = ""
    scenario: str = ""
    edits: list[Edit] = field(default_factory=list)


def fields_of(path: Path) -> list[tuple[int, str, str]]:
    """Line number, key and value of each field. The key of a heading is "[", and its value is the rest of the line."""
    found: list[tuple[int, str, str]] = []
    try:
        lines = path.read_text(encoding="utf-8-sig").splitlines()
    except UnicodeDecodeError as error:
        raise MutantError(f"{path} is not in UTF-8: save it again with that encoding") from error
    for number, line in enumerate(lines, 1):
        key, colon, value = line.partition(":")
        if not line.strip() or re.match(r"#|\s+# ", line):
            continue
        if line[0].isspace() and found:
            first, key, value = found.pop()
            found.append((first, key, f"{value}\n{line.strip()}"))
        elif re.match(r"\[[\w-]+\]", line):
            found.append((number, "[", line[1:]))
        elif colon and key.lower() in FIELDS and found:
            found.append((number, key.lower(), value.strip()))
        else:
            raise MutantError(f"{path}:{number}: expected [NAME], or after it one of: {', '.join(FIELDS)}")
    return found


def read_layer(path: Path) -> list[Mutant]:
    mutants: list[Mutant] = []
    fields = [(0, "", ""), *fields_of(path), (0, "", "")]
    for (_, before, function), (number, key, value), (_, after, replace) in zip(fields, fields[1:], fields[2:]):
        if key == "[":
            name, _, bug = value.partition("]")
            mutants.append(Mutant(name, path.stem, " ".join(bug.split())))
        elif key == "source":
            mutants[-1].source = " ".join(value.split())
        elif key == "killed by":
            mutants[-1].unit = value
        elif key == "scenario":
            mutants[-1].scenario = value
        elif key == "find" and value and after == "replace":
            mutants[-1].edits.append(Edit(function if before == "in" else "", value, replace))
        elif (key, after) != ("in", "find") and (before, key) != ("find", "replace"):
            raise MutantError(f"{path}:{number}: an edit is an optional in:, then find: with some code, then replace:")
    for mutant in mutants:
        if not mutant.bug or not mutant.edits:
            raise MutantError(f"{path}: {mutant.name} needs a sentence after its name, find: and replace:")
    return mutants


def read_mutants(directory: Path) -> list[Mutant]:
    """All mutants, sorted by name."""
    by_name: dict[str, Mutant] = {}
    for path in sorted(directory.glob("*.[tT][xX][tT]")):
        for mutant in read_layer(path):
            if by_name.setdefault(mutant.name, mutant) is not mutant:
                raise MutantError(f"{path}: the name {mutant.name} is used twice")
    return [by_name[name] for name in sorted(by_name)]


def joined(words: list[str]) -> str:
    """Tokens in a form that str.find() can search: no token contains a line break."""
    return "\n" + "\n".join(words) + "\n"


class Source:
    """One file, as tokens."""

    def __init__(self, text: str, token: re.Pattern[str] = TOKEN) -> None:
        tokens = [match for match in token.finditer(text) if match[1]]
        self.text, self.token = text, token
        self.words = [match[1] for match in tokens]
        self.spans = [match.span() for match in tokens]
        self.searchable = joined(self.words)

    def occurrences(self, code: "Source") -> list[int]:
        """For each occurrence of the code in this file, the index of its first token."""
        found, at = [], self.searchable.find(code.searchable)
        while at >= 0:
            found.append(self.searchable.count("\n", 0, at))
            at = self.searchable.find(code.searchable, at + 1)
        return found

    def function_at(self, token: int) -> tuple[str, list[str]]:
        """The name and the tokens of the function around a token. Outside of functions: no name, and the whole file."""
        braces = parentheses = named = 0
        is_function = False
        for at, word in enumerate(self.words):
            if braces == 0 and word == "(" and parentheses == 0:
                named = at - 1
            if braces == 0 and word == "{":
                is_function = self.words[at - 1] == ")"
            parentheses += (word == "(") - (word == ")")
            braces += (word == "{") - (word == "}")
            if braces == 0 and word == "}" and at >= token:
                if is_function and named <= token:
                    return self.words[named], self.words[named : at + 1]
                break
        return "", self.words


class Product:
    """The source files that mutants can change, by their paths."""

    def __init__(self, texts: dict[str, str]) -> None:
        self.files = {
            path: Source(text, PYTHON_TOKEN if path.endswith(".py") else TOKEN) for path, text in texts.items()
        }

    def places(self, edit: Edit) -> list[tuple[str, int]]:
        code = {token: Source(edit.find, token) for token in (TOKEN, PYTHON_TOKEN)}
        return [
            (path, token)
            for path, source in self.files.items()
            for token in source.occurrences(code[source.token])
            if not edit.function or source.function_at(token)[0] == edit.function
        ]

    def place(self, mutant: Mutant, edit: Edit) -> tuple[str, int]:
        places = self.places(edit)
        if len(places) == 1:
            return places[0]
        what = f"{mutant.name} (tests/mutants/{mutant.layer}.txt): `{' '.join(edit.find.split())}`"
        if not places:
            where = f"in {edit.function}()" if edit.function else "in the code"
            raise MutantError(f"{what} is not {where}: change the mutant so that it plants the same bug")
        names = ", ".join(self.files[path].function_at(token)[0] or path for path, token in places)
        raise MutantError(f"{what} occurs {len(places)} times ({names}): add in: FUNCTION, or more code")

    def mutated(self, mutant: Mutant) -> dict[str, str]:
        """The new text of each file that the mutant changes."""
        texts: dict[str, str] = {}
        edits = sorted(((*self.place(mutant, edit), edit) for edit in mutant.edits), key=lambda e: e[:2], reverse=True)
        for path, first, edit in edits:  # from the end, so that earlier offsets stay valid
            source = self.files[path]
            found = Source(edit.find, source.token).words
            begin, end = source.spans[first][0], source.spans[first + len(found) - 1][1]
            text = texts.get(path, source.text)
            if Source(edit.replace, source.token).words == found:
                raise MutantError(f"{mutant.name} (tests/mutants/{mutant.layer}.txt) replaces some code by itself")
            texts[path] = text[:begin] + edit.replace + text[end:]
        return texts

    def problems(self, mutants: list[Mutant]) -> list[str]:
        """A message for each mutant that has no place."""
        problems: list[str] = []
        for mutant in mutants:
            try:
                self.mutated(mutant)
            except MutantError as error:
                problems.append(str(error))
        return problems
