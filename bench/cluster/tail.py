"""The measurements of ./scripts/bench tail: the latency of an acquire at fixed rates, alone and beside other work.

Three nodes with default settings hold a million keys. Acquires arrive as a Poisson process, and a release follows
each. The floor (bench/floor/floor_tail.c) runs in the same seconds, so it meets the same pauses of CPUs and disk.
"""
import argparse
import json
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from itertools import product
from statistics import median
from typing import Any

from local_cluster import Failure, LocalCluster
from programs import load, measuring, new_cluster, output, parse_options
from tables import markdown
from tail_neighbours import ALONE, NEIGHBOURS, beside, take_snapshot

KEYS = 1_000_000
CHANGED_KEYS = 60_000  # for the next snapshot: half of what the log takes between two
PERCENTS = (10, 50, 80)  # of the highest rate
IN_FLIGHT = 1024
WARM_S = 0.15


@dataclass
class Point:
    acquire: dict[str, float]  # percentiles
    floor: dict[str, float]


def acquire_locks(cluster: LocalCluster, seconds: float, *arguments: object) -> Any:
    times = "--warm", WARM_S, "--seconds", seconds
    result = load(cluster.build, "conclave", cluster.endpoints, "-c", IN_FLIGHT, *times, *arguments)
    if result["failed"]:
        raise Failure(f"{result['failed']} operations have failed")
    return result


def write_keys(cluster: LocalCluster, count: int) -> None:
    output(cluster.build / "bench/growth_client", cluster.endpoints, "keys", count)


def measure_point(cluster: LocalCluster, options: argparse.Namespace, neighbour: str, rate: float) -> Point:
    file = [cluster.folder / "floor"] if options.only == "disk" else []
    if NEIGHBOURS[neighbour] is take_snapshot:
        write_keys(cluster, CHANGED_KEYS)
    with ThreadPoolExecutor() as pool:
        clients = pool.submit(acquire_locks, cluster, options.seconds, "--rate", rate)
        time.sleep(WARM_S)
        with beside(NEIGHBOURS[neighbour], cluster):
            floor = output(cluster.build / "bench/floor_tail", options.seconds, *file)
            point = Point(clients.result()["first"], json.loads(floor))
    if neighbour in ("snapshots", "backups"):  # an unfinished snapshot must not reach into the next point
        output(cluster.build / "bench/snapshot", cluster.endpoints)
    return point


def cell(rounds: list[dict[str, float]]) -> str:
    times_ms = (median(one[key] for one in rounds) / 1000 for key in ("p50_us", "p99_us", "p999_us"))
    return " / ".join(f"{ms:.2g}" if ms < 10 else f"{ms:.0f}" for ms in times_ms)


def row(points: dict[tuple[int, str], list[Point]], neighbour: str) -> list[str]:
    cells = [neighbour]
    for percent in PERCENTS:
        rounds = points[percent, neighbour]
        cells += [cell([point.acquire for point in rounds]), cell([point.floor for point in rounds])]
    pairs = zip(points[50, neighbour], points[50, ALONE])
    return [*cells, f"{median(one.acquire['p999_us'] / alone.acquire['p999_us'] for one, alone in pairs):.1f}"]


def measure_rows(options: argparse.Namespace) -> list[list[str]]:
    points: dict[tuple[int, str], list[Point]] = defaultdict(list)
    with new_cluster(options, {"keys": KEYS + 1000, "pieces": KEYS + 1000}) as cluster:
        write_keys(cluster, KEYS)
        highest = median(acquire_locks(cluster, 0.5)["achieved"] for _ in range(3))
        for number in range(options.rounds):
            print(f"  {options.only}: round {number + 1} of {options.rounds}", flush=True)
            for percent, neighbour in list(product(PERCENTS, NEIGHBOURS))[:: -1 if number % 2 else 1]:
                points[percent, neighbour].append(measure_point(cluster, options, neighbour, highest * percent / 100))
    title = f"{options.only}, {round(highest, -3):,.0f}/s"
    return [[title if neighbour == ALONE else "", *row(points, neighbour)] for neighbour in NEIGHBOURS]


def main() -> None:
    options = parse_options(rounds=3, seconds=1.5)
    rates = (title for percent in PERCENTS for title in (f"At {percent} %, ms", "Floor"))
    rows = [["Highest rate", "Beside", *rates, "p99.9 at 50 % / alone"]]
    with measuring():
        for durability in [options.only] if options.only else ["disk", "memory"]:
            options.only = durability
            rows += measure_rows(options)
        print(f"  p50 / p99 / p99.9 of an acquire; medians of the rounds.\n\n{markdown(rows)}\n")
    if options.markdown:
        options.markdown.write_text(markdown(rows) + "\n")


if __name__ == "__main__":
    main()
