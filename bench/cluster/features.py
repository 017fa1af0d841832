"""./scripts/bench features: times each feature through each interface, beside etcd and Redis.

features.sh builds the drivers, and bench/languages/README.md describes their requests. All systems are durable, and run
during the whole benchmark. Only one driver works at a time."""

import argparse
import json
import os
import select
import shlex
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from typing import NamedTuple

from features_report import HEAD, Interface, Row, Times, build_words, cells, rows_of, worst_first
from local_cluster import NODES, TIMEOUT_S, Failure, LocalCluster, Shell
from tables import markdown, table


class Feature(NamedTuple):
    title: str
    request: str  # OPERATION SIZE
    prepare: str = ""  # the helper gets this request once ...
    before: str = ""  # ... and this one before each single call
    peers: dict[str, str] = {}  # the fields that differ for etcd and Redis


# The other systems have no cache that sees plain writes, so they read from the server, and write as usual.
FEATURES = {
    "lock": Feature("lock and release", "lock 0"),
    "kept": Feature("kept lock", "kept 0", peers={"request": "lock 0"}),
    "cas": Feature("compare-and-swap", "cas 16", "put 16"),
    "cas-large": Feature("compare-and-swap, 64 KiB", "cas 65536", "put 65536"),
    "fence": Feature("put, 1 fence", "fence 1", "fill 16"),
    "fences": Feature("put, 32 fences", "fence 32", "fill 16"),
    "loss": Feature("notice of a loss", "hold 0"),
    "cache-hit": Feature("cached read", "cached 0", "put 16", peers={"request": "get 0"}),
    "cache-miss": Feature("cached read after a put", "cached 0", before="put 16", peers={"request": "get 0"}),
    "recall": Feature("put, 1 cache", "put 16", "put 16", "caches 1", {"before": "get 0"}),
    "recalls": Feature("put, 100 caches", "put 16", "put 16", "caches 100", {"before": "get 0"}),
    "script": Feature("script of 1,000 puts", "script 1000"),
    "bulk": Feature("bulk load of 1,000 puts", "bulk 1000"),
    "put": Feature("put", "put 16"),
    "get": Feature("get", "get 0", "put 16"),
    "txn": Feature("transaction of 10 puts", "txn 10"),
    "watch": Feature("put and its event", "watch 0"),
    "renew": Feature("lease renewal", "renew 0"),
    "delete": Feature("delete 1,000 keys", "delete 16", before="fill 16"),
    "list": Feature("list 1,000 keys, 256 bytes", "list 256", "fill 256"),
    "list-large": Feature("list 1,000 keys, 2 KB", "list 2000", "fill 2000"),
    "get-large": Feature("get, 1 MB", "get 0", "put 1000000"),
    "put-large": Feature("put, 1 MB", "put 1000000"),
}
INTERFACES = {
    "c": Interface("C"),
    "c-thread": Interface("C with its thread"),
    "c-polled": Interface("C polled"),
    "cpp": Interface("C++"),
    "rust": Interface("Rust"),
    "java": Interface("Java", ("jetcd", "clientv3")),
    "go": Interface("Go"),
    "threads": Interface("Python", ("aetcd",)),
    "asyncio": Interface("asyncio", ("aetcd",)),
    "commands": Interface("command line", ("etcdctl", "clientv3"), "redis-cli"),
    "gateway-etcd": Interface("etcd gateway"),
    "gateway-redis": Interface("Redis gateway"),
}
# The system of each driver that does not use Conclave's own protocol.
SYSTEMS = dict.fromkeys(("clientv3", "jetcd", "aetcd", "etcdctl"), "etcd") | {
    "hiredis": "redis",
    "redis-cli": "redis",
    "gateway-etcd": "gateway-etcd",
    "gateway-redis": "gateway-redis",
}
PEERS = "etcd", "redis"
# The program of each system's helper. A gateway's driver is that program too.
HELPERS = {
    "conclave": "c-thread",
    "etcd": "clientv3",
    "redis": "hiredis",
    "gateway-etcd": "clientv3",
    "gateway-redis": "hiredis",
}
JVMS = "java", "jetcd"
JVM_WARMING = 5  # before each feature, a JVM warms up this many times as long as other drivers


def system_of(driver: str) -> str:
    return SYSTEMS.get(driver, "conclave")


def program_of(driver: str) -> str:
    return HELPERS.get(driver, driver) if driver in INTERFACES else driver


def drivers_for(interfaces: Iterable[str]) -> list[str]:
    names = [name for own in interfaces for name in (own, *INTERFACES[own].etcd, INTERFACES[own].redis)]
    return list(dict.fromkeys(names))


class Lacking(Exception):
    """The interface does not have this operation."""


class Driver:
    def __init__(self, name: str, command: str, endpoints: str, helper: Driver | None = None) -> None:
        self.name, self.helper = name, helper
        variables = {**os.environ, "CONCLAVE_ENDPOINTS": endpoints}
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 0}
        self.process = subprocess.Popen(shlex.split(command), env=variables, **pipes)

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()

    def answer(self) -> int:
        if not select.select([self.process.stdout], [], [], TIMEOUT_S)[0]:
            raise Failure(f"{self.name} has not answered within {TIMEOUT_S} s")
        if not (line := self.process.stdout.readline()):
            raise Failure(f"{self.name} has ended: see its message above")
        if int(line) < 0:
            raise Lacking
        return int(line)

    def ask(self, request: str, seconds: float = 0) -> int:
        try:
            self.process.stdin.write(f"{request} {seconds}\n".encode())
        except BrokenPipeError:
            pass  # answer() reports it
        return self.answer()

    def call_once(self, feature: Feature) -> int:
        if feature.before:
            self.helper.ask(feature.before)
            return self.ask(feature.request)
        self.ask(feature.request)
        forced_ns = self.helper.ask("force 0")
        return self.answer() - forced_ns

    def median_ns(self, feature: Feature, seconds: float) -> int:
        if not feature.before and feature.request != "hold 0":
            return self.ask(feature.request, seconds)
        samples, end = [], time.monotonic() + seconds
        while not samples or time.monotonic() < end:
            samples.append(self.call_once(feature))
        return statistics.median_high(samples)

    def warm_up_jvm(self) -> None:
        """Until three seconds in a row have brought no gain of 5 %."""
        self.helper.ask("put 16")
        best_ns, steady = float("inf"), 0
        while steady < 3:
            ns = self.ask("get 0", 1)
            best_ns, steady = (ns, 0) if ns < 0.95 * best_ns else (best_ns, steady + 1)


# ---------------------------------------------------------------- systems


def start_conclave(stack: ExitStack, build: Path) -> LocalCluster:
    cluster = stack.enter_context(closing(LocalCluster(build, "disk", {})))
    cluster.start(*NODES)
    cluster.settled_leader()
    return cluster


def start_system(stack: ExitStack, system: str, build: Path) -> str:
    """Returns its endpoints. A gateway follows all changes, so it gets a cluster of its own."""
    if system in PEERS:
        shell = stack.enter_context(closing(Shell(". bench/cluster/peers.sh")))
        return shell.run(f"peer_start {system} disk; answer=$PEER_ENDPOINTS")
    cluster = start_conclave(stack, build)
    if system == "conclave":
        return cluster.endpoints
    return cluster.run(f". bench/cluster/compare.sh; SYSTEM={system} compare_gateway; answer=$AT")


def start_drivers(stack: ExitStack, names: list[str], commands: dict[str, str], build: Path) -> list[Driver]:
    drivers = []
    for system in dict.fromkeys(map(system_of, names)):
        endpoints = start_system(stack, system, build)
        helper = stack.enter_context(closing(Driver(f"the helper of {system}", commands[HELPERS[system]], endpoints)))
        for name in names:
            if system_of(name) == system:
                driver = Driver(name, commands[program_of(name)], endpoints, helper)
                drivers.append(stack.enter_context(closing(driver)))
    return sorted(drivers, key=lambda driver: names.index(driver.name))


# ---------------------------------------------------------------- measuring


def measure(feature: Feature, drivers: list[Driver], rounds: int, seconds: float) -> Times:
    forms, prepared = {}, set()  # for each driver that has the feature, the form in which it does
    for driver in drivers:
        form = feature._replace(**feature.peers) if system_of(driver.name) in PEERS else feature
        try:
            if form.prepare and driver.helper not in prepared:
                driver.helper.ask(form.prepare)
                prepared.add(driver.helper)
            driver.median_ns(form, seconds * (JVM_WARMING if driver.name in JVMS else 0.5))
            forms[driver] = form
        except Lacking:
            pass
    times: Times = {driver.name: [] for driver in forms}
    for number in range(rounds):
        for driver in reversed(forms) if number % 2 else forms:
            times[driver.name].append(driver.median_ns(forms[driver], seconds))
    return times


def measure_all(options: argparse.Namespace) -> Iterator[list[Row]]:
    """Yields the rows of each feature."""
    commands = dict(entry.split("=", 1) for entry in options.driver)
    names = [name for name in drivers_for(options.interfaces) if program_of(name) in commands]
    with ExitStack() as stack:
        drivers = start_drivers(stack, names, commands, options.build)
        for driver in drivers:
            if driver.name in JVMS:
                driver.warm_up_jvm()
        for name in options.features:
            began = time.monotonic()
            times = measure(FEATURES[name], drivers, options.rounds, options.seconds)
            print(f"  {name}: {time.monotonic() - began:.0f} s", file=sys.stderr)
            yield list(rows_of(FEATURES[name].title, times, INTERFACES))


def ticks() -> list[int]:
    return [int(word) for word in Path("/proc/stat").read_text().split()[1:9]]


def conditions(options: argparse.Namespace, ticks_before: list[int]) -> str:
    used = [now - before for now, before in zip(ticks(), ticks_before)]
    settings = json.loads((options.build / "meson-info/intro-buildoptions.json").read_text())
    build = build_words({setting["name"]: setting["value"] for setting in settings})
    with closing(Shell(". bench/cluster/peers.sh")) as shell:
        etcd = shell.run("answer=$(peer_settings etcd disk)")
    rounds = f"{options.rounds} round{'s' * (options.rounds > 1)} of {options.seconds:g} s"
    return f"{rounds}; steal {100 * used[7] / sum(used):.1f} %; {build}; etcd {etcd}."


def some_of(known: Iterable[str]) -> Callable[[str], list[str]]:
    def names(text: str) -> list[str]:
        if unknown := set(text.split(",")) - set(known):
            raise argparse.ArgumentTypeError(f"takes some of {','.join(known)}, not '{min(unknown)}'")
        return [name for name in known if name in text.split(",")]

    return names


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./scripts/bench features", usage="see ./scripts/bench --help")
    parser.add_argument("--features", type=some_of(FEATURES), default=list(FEATURES))
    parser.add_argument("--interfaces", type=some_of(INTERFACES), default=list(INTERFACES))
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=0.3)
    for name in "--build", "--json", "--markdown":
        parser.add_argument(name, type=Path)
    parser.add_argument("--list-drivers", action="store_true")  # that features.sh must build ...
    parser.add_argument("--driver", action="append")  # ... and pass as NAME=COMMAND
    return parser.parse_args()


def main(options: argparse.Namespace) -> None:
    if options.list_drivers:
        names = drivers_for(options.interfaces)
        print(*dict.fromkeys([*map(program_of, names), *(HELPERS[system_of(name)] for name in names)]))
        return
    rows, ticks_before = [], ticks()
    for more in measure_all(options):  # an interrupted run leaves its files
        rows, note = worst_first(rows + more), conditions(options, ticks_before)
        lines = [HEAD, *map(cells, rows)]
        if options.markdown:
            options.markdown.write_text(f"{markdown(lines)}\n\n{note}\n")
        if options.json:
            options.json.write_text(json.dumps({"conditions": note, "rows": [row._asdict() for row in rows]}) + "\n")
    table(lines)
    print(f"\n  Ratio: etcd's time / Conclave's. Redis is one node with fsync, without replicas.\n  {note}")
    print(f"  Programs from {options.build}")


if __name__ == "__main__":
    try:
        main(parse_options())
    except Failure as failure:
        sys.exit(f"error: {failure}")
