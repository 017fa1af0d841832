"""idle.py FILE CPUS: prints the table of ./scripts/bench idle. Exit status 1 if a measurement has failed."""
import json
import statistics
import sys
from collections import defaultdict
from pathlib import Path

from tables import spread, table

SETTING = ("port", "durability", "stages", "idle")


def has_failed(result):
    return result is None or result["failed"] > 0 or result["first"]["count"] == 0


def cells(results):
    if any(map(has_failed, results)):
        return ["failed", "-"]
    p99 = statistics.median(result["first"]["p99_us"] for result in results)
    return [spread([result["first"]["p50_us"] for result in results], 0), f"{p99:,.0f}"]


def slowdown(alone, beside):
    if any(map(has_failed, alone + beside)):
        return "-"
    return f"{statistics.median(b['first']['p50_us'] / a['first']['p50_us'] for a, b in zip(alone, beside)):.1f}"


def main():
    lines = [json.loads(line) for line in Path(sys.argv[1]).read_text().splitlines()]
    results = defaultdict(lambda: {"none": [], "busy": []})
    for line in lines:
        results[tuple(line[key] for key in SETTING)][line["neighbours"]].append(line["result"])
    rows = [[*SETTING, "alone: p50", "p99", "beside: p50", "p99", "slowdown"]]
    for setting, both in results.items():
        rows.append([*setting, *cells(both["none"]), *cells(both["busy"]), slowdown(both["none"], both["busy"])])
    print("\n  An acquire in microseconds: alone, and beside a busy process on each CPU in use.\n")
    table(rows, left=len(SETTING))
    if int(sys.argv[2]) < 4:
        print("\n  Split stages and their client need 4 CPUs. Here they share them, which spinning suits least.")
    return any(has_failed(line["result"]) for line in lines)


sys.exit(main())
