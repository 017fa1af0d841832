"""Prints the tables of ./scripts/bench figures and failover: figures.py FILE

FILE has one measurement in JSON per line. Each cell shows the median of the rounds, with the lowest and the
highest value in brackets. "multiple" divides the latency by the floor of the same round.
"""
import json
import sys

from tables import spread, table

SIGNALS = {"9": "kill -9", "command": "kill -9, new command", "15": "SIGTERM"}


def floor_us(line):
    if line["durability"] == "disk":
        return line["floor"]["three_writers"]["p50_us"]
    return line["floor"]["p50_us"]


def latencies(settings):
    rows = [["durability", "port", "client", "acquire p50", "p99", "p99.9", "pair p50", "floor p50", "multiple"]]
    for (durability, port, client), rounds in sorted(settings.items()):
        acquire = [r["pairs"]["acquire"] for r in rounds]
        rows.append([durability, port, client,
                     spread([a["p50_us"] for a in acquire]),
                     spread([a["p99_us"] for a in acquire]),
                     spread([a["p999_us"] for a in acquire], 0),
                     spread([r["pairs"]["acquire_release"]["p50_us"] for r in rounds]),
                     spread([floor_us(r) for r in rounds]),
                     spread([a["p50_us"] / floor_us(r) for a, r in zip(acquire, rounds)], 2)])
    print("\n  microseconds; one client, one request at a time; median (lowest - highest) of "
          f"{max(len(r) for r in settings.values())} rounds\n")
    table(rows)
    print("\n  floor, for durability disk: p50 of overwriting 4 KiB with sync on this disk, three writers at once"
          "\n         for durability memory: p50 of a round trip through the port alone")


def failovers(pauses):
    """pauses: {(port, durability, profile, signal): [ms]}. Percentiles by nearest rank."""
    print("\n  milliseconds without a grant after the leader was killed or stopped\n")
    rows = [["profile", "durability, port", "signal", "times", "p50", "p90", "p99", "max"]]
    for (port, durability, profile, signal), ms in sorted(pauses.items(), key=lambda p: p[0][2:] + p[0][:2]):
        ms.sort()
        rank = [ms[-(-len(ms) * p // 100) - 1] for p in (50, 90, 99, 100)]
        rows.append([profile, f"{durability}, {port}", SIGNALS[signal],
                     str(len(ms))] + [f"{value:.1f}" for value in rank])
    table(rows)


def main():
    settings, pauses = {}, {}
    for line in (json.loads(line) for line in open(sys.argv[1], encoding="utf-8")):
        if "failover" in line:
            pauses.setdefault(tuple(line["failover"].values()), []).append(line["ms"])
        else:
            port = "udp" if line["driver"] == "-" else line["driver"]
            key = (line["durability"], f"{port}, {line['links']}", line["client"])
            settings.setdefault(key, []).append(line)
    if settings:
        latencies(settings)
    if pauses:
        failovers(pauses)


main()
