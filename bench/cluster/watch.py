"""Prints the table of ./scripts/bench watch. Usage: watch.py LINES.jsonl"""
import json
import sys
from pathlib import Path
from statistics import median, quantiles
from typing import Any

from tables import table

NODES = ["leader", "follower 1", "follower 2"]


def cell(lines: list[dict[str, Any]], field: str) -> str:
    times = [put[field] for line in lines for put in line["puts"]]
    return f"{median(times):,.0f} ({quantiles(times, n=10)[-1]:,.0f})"


def main() -> None:
    lines = [json.loads(line) for line in Path(sys.argv[1]).read_text().splitlines()]
    rows = [["", "reply", *NODES, "CPU of an idle node"]]
    for title in dict.fromkeys(line["title"] for line in lines):
        own = [line for line in lines if line["title"] == title]
        events = [cell([line for line in own if line["node"] == node], "event_us") for node in NODES]
        rows.append([title, cell(own, "reply_us"), *events, f"{median(line['idle_ns'] for line in own) / 1e7:.1f} %"])
    print("\nMicroseconds from the start of a put to its reply, and to the event at each node: median (p90)\n")
    table(rows, left=1)


if __name__ == "__main__":
    main()
