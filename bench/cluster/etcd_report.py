"""Prints the tables of ./scripts/bench etcd. A ratio is the median of the ratios in each round."""
from statistics import median

from tables import spread, table

SYSTEMS = ("etcd", "gateway", "instant", "native")
RATES = ("put", "range", "txn-put", "stm", "lease-keepalive")
TIMES = ("one put", "one lock", "watch-latency")


def ratio(figures, row, system, base):
    return median(a / b for a, b in zip(figures[row, system], figures[row, base]))


def print_rows(figures, systems, title, rows):
    """The gateway is compared with the first system."""
    lines = [[title, *systems, f"gateway / {systems[0]}"]]
    for row in rows:
        cells = [spread(figures[row, system], 0) if (row, system) in figures else "-" for system in systems]
        lines.append([row, *cells, f"{ratio(figures, row, 'gateway', systems[0]):.2f}"])
    print()
    table(lines, left=1)


def print_targets(figures, disk_us):
    times, share = (ratio(figures, "put", "gateway", base) for base in ("etcd", "instant"))
    lines = [["target", "measured", ""]]
    lines.append(["puts: 5 times etcd, or 80 % of instant", f"{times:.1f} times, {share:.0%}", times >= 5 or share >= 0.8])
    for row in ("one put", "one lock"):
        own, limit = median(figures[row, "gateway"]), max(median(figures[row, "etcd"]) / 3, disk_us + 150)
        lines.append([f"{row}: a third of etcd, or a synced write + 150 us", f"{own:.0f} us of {limit:.0f}", own <= limit])
    print()
    table([[target, measured, {True: "met", False: "MISSED"}.get(met, met)] for target, measured, met in lines], left=3)


def report(figures, durability):
    print("\n  Median (lowest - highest). `instant` answers at once; `native` is Conclave's own protocol, with 16 bytes.")
    print_rows(figures, SYSTEMS, "per second", RATES)
    print_rows(figures, SYSTEMS, "microseconds", TIMES)
    disk = figures["synced write", "disk"]
    print_targets(figures, median(disk) if durability == "disk" else 0)
    put = {system: median(figures["one put", system]) for system in SYSTEMS}
    print(f"\n  A synced write with three writers takes {spread(disk, 0)} us.")
    print(f"  A put through the gateway takes {put['gateway'] / median(disk):.1f} times as long as that.")
    print(f"  Of its {put['gateway']:.0f} us, the cluster takes {put['native']:.0f}, the Go client and TCP {put['instant']:.0f},"
          f" and the gateway itself {put['gateway'] - put['native'] - put['instant']:.0f}.")
    alone, beside = (spread(figures["native p99", system], 0) for system in ("alone", "beside large values"))
    print(f"  The p99 of native puts is {alone} us alone, and {beside} us beside large values:"
          f" {ratio(figures, 'native p99', 'beside large values', 'alone'):.2f} times (target: within noise).")
