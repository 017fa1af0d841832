#!/usr/bin/env python3
r"""Runs cases.txt against the cluster of CONCLAVE_ENDPOINTS. Exit status 1 if a result is wrong.

    run.py BUILD --bytes N [--drivers c,cli,python]

Each case begins with `case TITLE`, and has keys of its own. A line is OPERATION => RESULT:

    get NAME                 list PREFIX, list FROM END watch PREFIX EVENTS (of the keys that exist)
    put NAME VALUE OPTION... del NAME OPTION...         txn TEXT

OPTION   how=create|replace, version=N, ttl=MS, lease=live|ended, and lock|exclusive|leader=TOKEN
TOKEN    exclusive, shared, leader or stale: the runner holds these, each under a name of its own
TEXT     as for `conclave txn`. But a fence is `lock TOKEN`, and a put ends with OPTIONs
VALUE    A, B or C has --bytes, and they differ only in their last byte. '' is empty. Others stand for themselves
RESULT   a status and FIELD=VALUE..., and after each | the same for an action, or NAME=VALUE for a key

`last` is the revision of the last write. `N*` repeats the next step or result, with its number in place of #.
"""

import argparse
import re
import subprocess
import sys
from pathlib import Path
from typing import Any, Iterator

from drivers import DRIVERS, FENCES, Result, Step, unescaped

# The number of words after a step's own.
WORDS = {
    "version": 3,
    "revision": 3,
    "value": 3,
    "exists": 1,
    "missing": 1,
    "lock": 1,
    "exclusive": 1,
    "leader": 1,
    "put": 2,
    "create": 2,
    "replace": 2,
    "get": 1,
    "del": 1,
    "add": 2,
    "del-prefix": 1,
    "del-range": 2,
}


class World:
    """The locks, the leadership and the leases that the cases name."""

    def __init__(self, build: str, size: int) -> None:
        self.conclave = [f"{build}/client/conclave", "--timeout", "90s"]
        self.place = f"table/{size}/"
        self.holders: list[subprocess.Popen[bytes]] = []
        self.pattern = b"".join(b"%07x." % number for number in range(size // 8 + 1))[: size - 1]
        self.tokens: dict[str, int] = {}
        self.leases: dict[str, int] = {}

    def prepare(self) -> None:
        for name, words in {
            "exclusive": ["lock"],
            "shared": ["lock", "--shared"],
            "leader": ["elect", "value"],
        }.items():
            holder = subprocess.Popen(
                [*self.conclave, words[0], self.place + name, *words[1:], "--ttl", "1h"], stdout=subprocess.PIPE
            )
            self.holders.append(holder)
            assert holder.stdout
            self.tokens[name] = int(holder.stdout.readline().split()[0])
        self.tokens["stale"] = self.tokens["exclusive"]
        for name in ("live", "ended"):
            self.leases[name] = int(subprocess.check_output([*self.conclave, "lease", "grant", "1h"]).split()[0])
        subprocess.check_output([*self.conclave, "lease", "revoke", str(self.leases["ended"])])

    def close(self) -> None:
        for holder in self.holders:
            holder.kill()
            holder.communicate()

    def fence(self, word: str, token: str) -> Step:
        return Step(word, (self.place + token).encode(), number=self.tokens[token])

    def value(self, text: str) -> bytes:
        return self.pattern + text.encode() if text in ("A", "B", "C") else unescaped(text.strip("'"))


def repeated(count: str | None, words: list[str]) -> Iterator[list[str]]:
    for number in range(int(count or 1)):
        yield [word.replace("#", str(number)) for word in words]


class Case:
    def __init__(self, world: World, prefix: bytes) -> None:
        self.world, self.prefix, self.last = world, prefix, 0

    def name(self, text: str) -> bytes:
        return self.prefix + unescaped(text.strip("'"))

    def step(self, word: str, words: list[str]) -> Step:
        if word in FENCES:
            return self.world.fence(word, words[0])
        step = Step(word, self.name(words[0]))
        if word in ("exists", "missing"):
            step.word, step.relation = "version", ">" if word == "exists" else "="
        elif word in ("version", "revision"):
            step.relation, step.number = words[1], self.last if words[2] == "last" else int(words[2])
        elif word == "value":
            step.relation, step.value = words[1], self.world.value(words[2])
        elif word in ("add", "watch"):
            step.amount = int(words[1])
        elif len(words) > 1:
            step.value = self.name(words[1]) if word in ("del-range", "list") else self.world.value(words[1])
        return step

    def with_options(self, step: Step, words: list[str]) -> list[Step]:
        options = dict(word.split("=") for word in words)
        step.word = options.get("how", step.word)
        step.number = self.world.leases.get(options.get("lease", ""), step.number)
        step.amount = int(options.get("ttl", step.amount))
        fences = [self.world.fence(word, options[word]) for word in FENCES if word in options]
        version = [Step("version", step.name, number=int(options["version"]))] if "version" in options else []
        return [*fences, *version, step]

    def transaction(self, words: list[str]) -> list[Step]:
        steps: list[Step] = []
        count, otherwise = None, False
        while words:
            word = words.pop(0)
            if word in WORDS:
                own, words = words[: WORDS[word]], words[WORDS[word] :]
                steps += [self.step(word, each) for each in repeated(count, own)]
                steps[-1].otherwise = otherwise
            elif "=" in word:
                self.with_options(steps[-1], [word])
            count, otherwise = word[:-1] if word.endswith("*") else None, otherwise or word == "else"
        return steps

    def steps(self, operation: str, words: list[str]) -> list[Step]:
        if operation == "txn":
            return self.transaction(words)
        own = 1 if operation in ("get", "del") else 2
        return self.with_options(self.step(operation, words[:own]), words[own:])

    def wanted(self, field: str, text: str) -> Any:
        if field == "value":
            return self.world.value(text)
        return {"last": self.last, "yes": True, "no": False}[text] if text.isalpha() else int(text)

    def differences(self, words: list[str], got: Result, lacks: set[str]) -> Iterator[str]:
        if "=" in words[0]:
            name, value = words[0].split("=")
            if (got["name"], got["value"]) != (self.name(name), self.world.value(value)):
                yield f"{got['name']!r}={got['value'][-20:]!r} instead of {words[0]}"
            return
        if got["status"] != words[0]:
            yield f"{got['status']} instead of {words[0]}"
        for field, text in (word.split("=") for word in words[1:]):
            if field not in lacks and got.get(field) != self.wanted(field, text):
                yield f"{field}={str(got.get(field))[-30:]} instead of {text}"

    def check(self, expected: str, got: Result, lacks: set[str]) -> list[str]:
        head, *rest = [part.split() for part in expected.split("|")]
        items = [
            each
            for words in rest
            for each in (repeated(words[0][:-1], words[1:]) if words[0].endswith("*") else [words])
        ]
        found = [*self.differences(head, got, lacks)]
        if len(items) != len(got.get("items", [])):
            return found + [f"{len(got.get('items', []))} items instead of {len(items)}"]
        return found + [
            text for words, item in zip(items, got.get("items", [])) for text in self.differences(words, item, lacks)
        ]

    def run(self, driver: Any, line: str) -> list[str]:
        """Returns what is wrong."""
        match = re.fullmatch(r"(\w+) (.*?) *=> (.*)", line)
        assert match, f"this line is malformed: {line}"
        operation, text, expected = match.groups()
        got = driver.run(operation, self.steps(operation, text.split()))
        wrong = self.check(expected, got, driver.LACKS | got.get("lacks", set()))
        if operation in ("put", "del", "txn") and got["status"] == "ok":
            self.last = got["revision"]
        return wrong


def run_cases(world: World, driver_name: str, options: argparse.Namespace) -> int:
    driver, failures, lines = DRIVERS[driver_name](options.build), 0, 0
    goes_on = False
    for number, line in enumerate(Path(__file__).with_name("cases.txt").read_text().splitlines(), 1):
        if line.startswith("case "):
            case, goes_on = Case(world, f"table/{driver_name}/{options.bytes}/{number}/".encode()), True
        elif goes_on and line and not line.startswith("#"):
            wrong = case.run(driver, line)
            goes_on = not wrong
            lines += 1
            failures += bool(wrong)
            for text in wrong[:5]:
                print(f"cases.txt:{number}: {driver_name}: {text}\n    {line}")
    driver.close()
    assert lines, "cases.txt has no case"
    print(f"  {driver_name}, {options.bytes} bytes: {lines} operations, {failures} wrong", flush=True)
    return failures


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("build")
    parser.add_argument("--bytes", type=int, required=True)
    parser.add_argument("--drivers", default=",".join(DRIVERS))
    options = parser.parse_args()
    world = World(options.build, options.bytes)
    try:
        world.prepare()
        return 1 if sum(run_cases(world, name, options) for name in options.drivers.split(",")) else 0
    finally:
        world.close()


if __name__ == "__main__":
    sys.exit(main())
