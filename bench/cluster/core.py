"""Turns the lines of core.sh on standard input into a Markdown table."""
import json
import sys
from itertools import groupby
from typing import Any

from tables import markdown, spread

TITLES = ["Durability", "Operations/s, measured", "Leader's core busy, %", "Leader's CPU, us/op", "Operations/s of a full core, projected"]


def row(durability: str, runs: list[dict[str, Any]]) -> list[str]:
    return [durability,
            spread([round(run["achieved"], -3) for run in runs], 0),
            spread([run["achieved"] * run["server_cpu_us"] / 1e4 for run in runs], 0),
            spread([run["server_cpu_us"] for run in runs], 2),
            spread([round(1e6 / run["server_cpu_us"], -3) for run in runs], 0)]


if __name__ == "__main__":
    groups = groupby(map(json.loads, sys.stdin), lambda run: run["durability"])
    print(markdown([TITLES, *(row(durability, list(runs)) for durability, runs in groups)]))
