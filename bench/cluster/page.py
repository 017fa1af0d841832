"""Writes the figures of docs/reference/performance.md and README.md from the results of page.sh: page.py RESULTS SOURCE-TREE

A block without results says so. It never keeps the figures of an earlier run."""
import json
import statistics
import sys
from itertools import product
from pathlib import Path

import bars
import compare
import plot
from page_blocks import replace_block
from tables import markdown

MISSING = "Not measured in this run."
# Only ports that are fit for production.
README_ROWS = {"conclave:udp": "Conclave, kernel UDP", "conclave:dpdk": "Conclave, DPDK with af_xdp",
               "aeron:udp": "Aeron Cluster, tuned, with a minimal lock table", "etcd:tcp": "etcd",
               "zookeeper:tcp": "ZooKeeper", "redis:tcp": "Redis", "consul:tcp": "Consul"}
FAILOVER_ROWS = {"udp": "kernel UDP", "dpdk": "DPDK (`net_af_packet`), with beacons",
                 "timeouts": "by timeouts alone, as after the loss of a host"}
FAILOVER_COLUMNS = {"9": "kill -9", "command": "New command", "15": "SIGTERM"}


def saved(file: Path) -> str:
    return file.read_text(encoding="utf-8").strip() if file.exists() else ""


def machines(results: Path) -> str:
    """Names the parts too if they were not all measured on the same machine, day and commit."""
    parts: dict[str, list[str]] = {}
    for file in sorted(results.glob("*.machine")):
        parts.setdefault(compare.machine_words(json.loads(saved(file))), []).append(file.stem)
    return " ".join(f"{words} ({', '.join(names)})." if len(parts) > 1 else f"{words}." for words, names in parts.items())


def failover_table(results: Path) -> str:
    rows = [["Cluster", *FAILOVER_COLUMNS.values()]]
    for name, title in FAILOVER_ROWS.items():
        lines = [json.loads(line) for line in saved(results / f"failover-{name}.jsonl").splitlines()]
        columns = ([line["ms"] for line in lines if line["failover"]["signal"] == signal] for signal in FAILOVER_COLUMNS)
        rows.append([title, *(f"{statistics.median(ms):.1f} ({max(ms):.1f} of {len(ms)})" if ms else "not measured" for ms in columns)])
    return markdown(rows)


def rounded(by_round: dict[int, float]) -> float:
    """The median, with three significant digits."""
    return float(f"{statistics.median(by_round.values()):.3g}")


def readme_chart(settings: list[compare.Setting], picture: Path) -> str:
    """Draws the chart, and returns the line that shows it."""
    by_key = {(f"{setting.system}:{setting.port}", setting.durability): setting for setting in settings}
    figures: bars.Figures = {}
    for (durability, tier), (key, title) in product(compare.TIERS.items(), README_ROWS.items()):
        if setting := by_key.get((key, durability)):
            title += ", one node" if setting.key == "redis:disk:tcp" else ""
            figures.setdefault(tier, {})[title] = rounded(setting.latency()), rounded(setting.rate())
    picture.write_text(bars.draw(figures), encoding="utf-8")
    return "![Latency and rate of locks, beside other systems](docs/images/speed.svg)" if figures else ""


def comparison_blocks(lines: Path, images: Path) -> dict[str, str]:
    """Also draws the pictures."""
    everything, other = compare.read(lines) if lines.exists() else ([], {})
    settings = compare.measured(everything)
    (images / "compare.svg").write_text(plot.draw(settings, compare.TIERS), encoding="utf-8")
    speed = readme_chart(settings, images / "speed.svg")
    if not settings:
        return dict.fromkeys(("compare", "speed"), "")
    return {"compare": compare.section(settings, other, compare.trouble(everything)), "speed": speed}


def main(results: Path, tree: Path) -> None:
    blocks = {"machine": machines(results), "failover": failover_table(results)}
    if not blocks["machine"]:
        sys.exit(f"error: {results} has no results: run ./scripts/bench page without --render")
    blocks |= {part: saved(results / f"{part}.md") for part in ("conditions", "kept", "core", "hops", "tail")}
    blocks |= comparison_blocks(results / "compare.jsonl", tree / "docs/images")
    for name, text in blocks.items():
        replace_block(tree / ("README.md" if name == "speed" else "docs/reference/performance.md"), name, text or MISSING)
        if not text:
            print(f"  no results for: {name}")
    print(f"  written from {results}: docs/reference/performance.md, docs/images, README.md")


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
