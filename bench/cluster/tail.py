"""The measurements of ./scripts/bench tail: the latency of an acquire at fixed rates, alone and beside other work.

Three nodes with default settings hold a million keys. Acquires arrive as a Poisson process, and a release follows
each. The floor (bench/floor/floor_tail.c) runs before the nodes start, so it has none of the pauses that they cause.
"""
import argparse
import json
import time
from concurrent.futures import ThreadPoolExecutor
from itertools import product
from typing import Any

from compare import TIERS
from local_cluster import Failure, LocalCluster
from programs import load, measuring, new_cluster, output, parse_options
from tables import markdown
from tail_neighbours import ALONE, NEIGHBOURS, beside, take_snapshot

KEYS = 1_000_000
CHANGED_KEYS = 60_000  # for the next snapshot: half of what the log takes between two
RATES = (10_000, 100_000)  # pairs per second
IN_FLIGHT = 1024
WARM_S = 0.15
# Shares of --seconds. By default, the floor has just enough samples for p99.99.
FLOOR_SHARE, SHORT_SHARE = 1 / 3, 1 / 30
# The samples that each needs.
PERCENTILES = {"p50_us": 1, "p99_us": 100, "p999_us": 1000, "p9999_us": 10_000, "max_us": 1}


def acquire_locks(cluster: LocalCluster, seconds: float, rate: int) -> Any:
    times = "--warm", WARM_S, "--seconds", seconds
    result = load(cluster.build, "conclave", cluster.endpoints, "-c", IN_FLIGHT, *times, "--rate", rate)
    if result["failed"]:
        raise Failure(f"{result['failed']} operations have failed")
    return result["first"]


def write_keys(cluster: LocalCluster, count: int) -> None:
    output(cluster.build / "bench/growth_client", cluster.endpoints, "keys", count)


def measure_point(cluster: LocalCluster, seconds: float, neighbour: str, rate: int) -> Any:
    if NEIGHBOURS[neighbour] is take_snapshot:
        write_keys(cluster, CHANGED_KEYS)
    with ThreadPoolExecutor() as pool:
        clients = pool.submit(acquire_locks, cluster, seconds, rate)
        time.sleep(WARM_S)
        with beside(NEIGHBOURS[neighbour], cluster):
            times = clients.result()
    if neighbour in ("snapshots", "backups"):  # an unfinished snapshot must not reach into the next point
        output(cluster.build / "bench/snapshot", cluster.endpoints)
    return times


def row(title: str, seconds: float, times: Any, floor: Any) -> list[str]:
    times_ms = (times[key] / 1000 if times["count"] >= least else None for key, least in PERCENTILES.items())
    cells = ("-" if ms is None else f"{ms:.2g}" if ms < 10 else f"{ms:.0f}" for ms in times_ms)
    return [title, f"{seconds:.3g}", *cells, f"{times['p99_us'] / floor['p99_us']:.1f}"]


def measure_table(options: argparse.Namespace) -> str:
    file = [options.build / "floor_tail.data"] if options.only == "disk" else []
    floor = json.loads(output(options.build / "bench/floor_tail", options.seconds * FLOOR_SHARE, *file))
    rows = [[TIERS[options.only], "Seconds", "p50, ms", "p99", "p99.9", "p99.99", "max", "p99 / floor's"],
            row("the floor, without Conclave", options.seconds * FLOOR_SHARE, floor, floor)]
    with new_cluster(options, {"keys": KEYS + 1000, "pieces": KEYS + 1000}) as cluster:
        write_keys(cluster, KEYS)
        output(cluster.build / "bench/snapshot", cluster.endpoints)  # so that the filling is over
        for number, (neighbour, rate) in enumerate(product(NEIGHBOURS, RATES)):
            title = f"{rate:,} pairs/s" + ("" if neighbour == ALONE else f", beside {neighbour}")
            seconds = options.seconds * (SHORT_SHARE if number > 0 else 1)
            print(f"  {options.only}: {title}", flush=True)
            rows.append(row(title, seconds, measure_point(cluster, seconds, neighbour, rate), floor))
    return markdown(rows)


def main() -> None:
    options = parse_options(seconds=60)
    if not 0.3 <= options.seconds <= 100:
        raise SystemExit("error: --seconds takes a number from 0.3 to 100; ./scripts/bench soak runs for longer")
    tables = []
    with measuring():
        for options.only in [options.only] if options.only else TIERS:
            tables.append(measure_table(options))
            print(f"\n{tables[-1]}\n")
    if options.markdown:
        options.markdown.write_text("\n\n".join(tables) + "\n")


if __name__ == "__main__":
    main()
