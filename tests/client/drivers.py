"""The front ends that run.py tests. To add one, write a class like these, and name it in DRIVERS.

run(operation, steps) returns a dict with the fields that cases.txt names, and with these:

    status     the name of a status. `false`: a condition did not hold
    revision   of a write, or of the key's last change
    lacks      fields that this one result does not report, beside the LACKS of its class
    items      a dict for each action of a transaction, or for each key of a list or a watch (name, value)

Names and values are bytes. A put or delete has its fences first, then perhaps a `version`, and then itself.
"""

import importlib
import json
import operator
import re
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from os.path import commonprefix
from pathlib import Path
from typing import Any

Result = dict[str, Any]
RELATIONS = ["=", "!=", "<", ">"]
FENCES = ["lock", "exclusive", "leader"]
CONDITIONS = ["version", "revision", "value", *FENCES]


@dataclass
class Step:
    word: str  # as in `conclave txn`. A list or a watch is one step with its own word
    name: bytes
    value: bytes = b""  # also the end of a range
    relation: str = "="
    number: int = 0  # version, revision, token or lease
    amount: int = 0  # TTL in milliseconds, addend, or number of events
    otherwise: bool = False


class Library:
    """C, through driver.c."""

    LACKS: set[str] = set()  # fields that this front end does not report
    KINDS = {
        "revision": 1,
        "version": 2,
        "lock": 4,
        "leader": 5,
        "put": 6,
        "create": 6,
        "replace": 6,
        "del": 7,
        "del-range": 8,
        "exclusive": 9,
        "value": 10,
        "get": 11,
        "add": 12,
        "del-prefix": 33,
    }

    def __init__(self, build: str) -> None:
        self.process = subprocess.Popen([f"{build}/tests/client/driver"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def close(self) -> None:
        self.process.communicate()
        assert self.process.returncode == 0

    def line(self, step: Step) -> str:
        mode = {"create": 1, "replace": 2}.get(step.word, RELATIONS.index(step.relation))
        numbers = [self.KINDS.get(step.word, 0), 16 * step.otherwise, mode, step.number, step.amount]
        return f"{' '.join(map(str, numbers))} x{step.name.hex()} x{step.value.hex()}\n"

    def run(self, operation: str, steps: list[Step]) -> Result:
        assert self.process.stdin and self.process.stdout
        self.process.stdin.write("".join([f"{operation} {len(steps)}\n", *map(self.line, steps)]).encode())
        self.process.stdin.flush()
        result: Result = json.loads(self.process.stdout.readline())
        for part in [result, *result.get("items", [])]:
            part.update({field: bytes.fromhex(part[field][1:]) for field in ("name", "value") if field in part})
            part.update(deleted=part.get("sum"), expires=bool(part.get("deadline")), leased=bool(part.get("lease")))
        if result["status"] == "ok" and not result.get("succeeded", True):
            result["status"] = "false"
        return result


def escaped(text: bytes) -> str:
    return re.sub(rb"[^\w/.-]", lambda match: b"\\x%02x" % match[0][0], text).decode()


def unescaped(text: str) -> bytes:
    return text.encode().decode("unicode_escape").encode("latin-1")


class CommandLine:
    """`conclave`, with JSON."""

    LACKS = {"step", "changed", "deleted"}
    EXITS = {
        "ok": 0,
        "bad_request": 2,
        "stale_token": 5,
        "no_lease": 5,
        "mismatch": 8,
        "not_found": 10,
        "conflict": 11,
        "false": 11,
    }

    def __init__(self, build: str) -> None:
        self.command = [f"{build}/client/conclave", "--timeout", "90s", "-w", "json", "--escapes"]

    def close(self) -> None:
        pass

    @staticmethod
    def text(steps: list[Step]) -> str:
        lists: list[list[str]] = [[], [], []]
        for step in steps:
            value, number = f'"{escaped(step.value)}"', step.number
            if step.word in CONDITIONS:
                lists[0].append(
                    f'{step.word} "{escaped(step.name)}" {step.relation} '
                    f"{value if step.word == 'value' else number}"
                )
                continue
            ending = f"lease {number}" if number else f"ttl {step.amount}ms" if step.amount else ""
            rest = {"get": "", "del": "", "del-prefix": "", "add": step.amount}.get(step.word, f"{value} {ending}")
            lists[1 + step.otherwise].append(f'{step.word} "{escaped(step.name)}" {rest}')
        conditions, actions, others = " and ".join(lists[0]), "; ".join(lists[1]), "; ".join(lists[2])
        return f"{conditions and 'if'} {conditions} then {actions} {others and 'else'} {others}"

    @staticmethod
    def options(steps: list[Step]) -> list[str]:
        *conditions, last = steps
        options = [
            f"--if-{step.word}={'' if step.word == 'version' else step.name.decode() + '='}{step.number}"
            for step in conditions
        ]
        options += [f"--{last.word}"] * (last.word in ("create", "replace"))
        return options + [f"--lease={last.number}"] * bool(last.number) + [f"--ttl={last.amount}ms"] * bool(last.amount)

    def run(self, operation: str, steps: list[Step]) -> Result:
        last, name = steps[-1], escaped(steps[-1].name)
        words = {
            "get": lambda: ["get", name],
            "put": lambda: ["put", name, "-", *self.options(steps)],
            "del": lambda: ["del", name, *self.options(steps)],
            "txn": lambda: ["txn"],
            "list": lambda: ["get", escaped(commonprefix([last.name, last.value or last.name])), "--prefix"],
            "watch": lambda: ["watch", name, "--prefix", "--present", f"--count={last.amount}"],
        }[operation]()
        given = self.text(steps).encode() if operation == "txn" else last.value
        done = subprocess.run(self.command + words, input=given, capture_output=True)
        result = self.read(operation, done.stdout, done.stderr)
        if operation == "list" and last.value:  # it has no ranges
            result["items"] = [key for key in result["items"] if last.name <= key["name"] < last.value]
        assert done.returncode == self.EXITS.get(result["status"]), done.stderr
        return result

    @staticmethod
    def read(operation: str, output: bytes, errors: bytes) -> Result:
        if errors:
            error = json.loads(errors)
            version = re.search(r"has version (\d+)", error["message"])
            return {"status": error["error"], "version": version and int(version[1])}
        result: Result = (
            {"keys": [*map(json.loads, output.splitlines())]} if operation == "watch" else json.loads(output)
        )
        result["items"] = result.get("results", result.get("keys", []))
        for part in [result, *result["items"]]:
            part.update(name=unescaped(part.get("name", "")), value=(part.get("value") or "").encode())
            part.update(expires=bool(part.get("ttl_ms")), leased=bool(part.get("lease")))
            part.setdefault("status", "ok" if part.get("succeeded", True) else "false")
            part.setdefault("revision", part.get("modified"))
        return result


class Python:
    """The package, with the sources of this tree."""

    LACKS: set[str] = set()
    EXISTS = {"create": False, "replace": True}
    OPERATORS = dict(zip(RELATIONS, [operator.eq, operator.ne, operator.lt, operator.gt]))

    def __init__(self, build: str) -> None:
        sources = Path(__file__).resolve().parents[2] / "bindings/python/conclave"
        with tempfile.TemporaryDirectory() as home:
            Path(home, "conclave").mkdir()
            for file in [*sources.glob("*.py"), Path(build, "python/_conclave.so").resolve()]:
                Path(home, "conclave", file.name).symlink_to(file)
            sys.path.insert(0, home)
            self.conclave = importlib.import_module("conclave")
        self.txn, self.client = self.conclave.txn, self.conclave.Client(timeout=90)

    def close(self) -> None:
        self.client.close()

    def condition(self, step: Step) -> Any:
        if step.word == "leader":
            return self.txn.leads(step.name.decode(), step.number)
        if step.word in FENCES:
            return self.txn.holds(step.name.decode(), step.number, exclusive=step.word == "exclusive")
        field = getattr(self.txn, step.word)(step.name)
        return self.OPERATORS[step.relation](field, step.value if step.word == "value" else step.number)

    def options(self, put: Step) -> dict[str, Any]:
        options = {"if_exists": self.EXISTS.get(put.word), "ttl": put.amount / 1000 or None}
        return {**options, "lease": put.number} if put.number else options

    def action(self, step: Step) -> Any:
        return {
            "get": lambda: self.txn.get(step.name),
            "del": lambda: self.txn.delete(step.name),
            "add": lambda: self.txn.add(step.name, step.amount),
            "del-range": lambda: self.txn.delete_range(step.name, step.value),
            "del-prefix": lambda: self.txn.delete_prefix(step.name),
        }.get(step.word, lambda: self.txn.put(step.name, step.value, **self.options(step)))()

    def run_get(self, steps: list[Step]) -> Result:
        if not (key := self.client.get(steps[0].name)):
            return {"status": "not_found"}
        return {**key._asdict(), "leased": key.lease != 0, "expires": bool(self.client.key_remaining(key.raw_name))}

    def demands(self, conditions: list[Step]) -> dict[str, Any]:
        """A put or delete takes one fence. So the first one that does not hold stands for all of them."""
        fences = [self.condition(step) for step in conditions if step.word in FENCES]
        fences[:-1] = [fence for fence in fences[:-1] if not self.client.transaction([fence])]
        versions = {"if_version": step.number for step in conditions if step.word == "version"}
        return {**versions, "if_token": fences[0]} if fences else versions

    def run_put(self, steps: list[Step]) -> Result:
        *conditions, put = steps
        return {**self.client.put(put.name, put.value, **self.options(put), **self.demands(conditions))._asdict()}

    def run_del(self, steps: list[Step]) -> Result:
        found = self.client.delete(steps[-1].name, **self.demands(steps[:-1]))
        return {"status": "ok" if found else "not_found", "revision": 0, "lacks": {"version"}}

    def run_txn(self, steps: list[Step]) -> Result:
        compare = [self.condition(step) for step in steps if step.word in CONDITIONS]
        success = [self.action(step) for step in steps[len(compare) :] if not step.otherwise]
        try:
            outcome = self.client.transaction(compare, success, [self.action(step) for step in steps if step.otherwise])
        except self.conclave.Error as error:
            if not (place := re.search(r"position (\d+) of (`failure`)?", str(error))):
                raise
            return {"status": error.status, "step": len(compare) + len(success) * bool(place[2]) + int(place[1])}
        items = [
            {**vars(each), "status": "ok" if each.found else "not_found", "value": each.value, "deleted": each.sum}
            for each in outcome.results
        ]
        return {**vars(outcome), "status": "ok" if outcome else "false", "step": outcome.failed, "items": items}

    def run_list(self, steps: list[Step]) -> Result:
        (step,) = steps
        keys = self.client.scan(step.name, step.value) if step.value else self.client.keys(step.name)
        return {"items": [{"name": key.raw_name, "value": key.value} for key in keys]}

    def run_watch(self, steps: list[Step]) -> Result:
        with self.client.watch(steps[0].name, prefix=True, present=True) as watch:
            events = [next(watch) for _ in range(steps[0].amount)]
        return {"items": [{"name": event.raw_name, "value": event.value} for event in events]}

    def run(self, operation: str, steps: list[Step]) -> Result:
        try:
            return {"status": "ok", **getattr(self, "run_" + operation)(steps)}
        except self.conclave.Error as error:
            return {"status": error.status, "version": getattr(error, "version", None)}


DRIVERS = {"c": Library, "cli": CommandLine, "python": Python}
