"""Chooses the figures of performance.json that the performance page, the README and the charts show."""
import re
from pathlib import Path
from typing import Any

from compare import TIERS
from features_report import HEAD as FEATURES_HEAD
from plot import TITLES, bar_chart, latency_plot
from tables import markdown, replace_block

P50, RATE = "1 client, p50 us", "max op/s"
# The first heading. Then, for each further column: its heading, and the table and column of the part that it shows.
TABLES = {
    "compare": ["System", ("Acquire p50, µs", "disk", P50), ("p99", "disk", "p99 us"), ("Pairs/s", "disk", RATE)]
    + [("Times etcd's", "disk", "this / etcd's"), ("Memory: p50", "memory", P50), ("Memory: pairs/s", "memory", RATE)],
    "many": ["System", *((key, "System", key) for key in ("Pairs/s", "Acquire, p50 us", "Leader's CPU, us/pair"))],
    "conditions": ["Condition", ("p50, µs", "disk", P50), ("p99", "disk", "p99 us"), ("Memory: p50", "memory", P50)],
    "tail": ["Load", *((key, "disk", key) for key in ("p50, ms", "p99", "p99.99")), ("Memory: p99", "memory", "p99")],
    "failover": ["Cluster", *((key, "Cluster", key) for key in ("kill -9", "New command", "SIGTERM"))],
    "standby": ["The holder", *((key, "The holder", key) for key in ("Median, ms", "Trials"))],
}
LEFT_OUT = r"all behind one port|^10,000 pairs/s, |beside a "  # rows that only the data file has
# {table|row|column} stands for a cell of the part.
SENTENCES = {
    "compare": "The disk alone took {floor|disk|us} µs for an fsync with three writers. With 64 requests in each log "
    "entry, durable Aeron Cluster reached {conclave, udp against aeron|disk|aeron packed, op/s} pairs/s.",
    "kept": "A pair on a kept lock took {Operation|acquire and release of a kept lock|Microseconds} µs. "
    "Acquiring a lock that another client keeps took {Operation|acquire of a lock that another client keeps|"
    "Multiple of an ordinary acquire} times as long as an ordinary acquire.",
    "bft": "A durable put took {disk|bft|one put, us} µs, and {disk|raft|one put, us} µs with Raft. With 512 in "
    "flight, the cluster reached {disk|bft|puts/s} puts a second, and {disk|raft|puts/s} with Raft.",
    "hops": "Conclave's own code took {One acquire, us|**Own share**, measured|Warm caches} µs for an acquire with "
    "warm caches, and {One acquire, us|**Own share**, measured|Cold caches} µs with cold caches.",
    "README": "A durable acquire took {disk|conclave, udp|1 client, p50 us} µs, and {disk|etcd|1 client, p50 us} µs "
    "with etcd. Through the gateway, unchanged etcd clients got {disk|gateway-etcd|1 client, p50 us} µs, and "
    "{disk|gateway-etcd|this / etcd's} times etcd's peak throughput.",
}
PANELS = {
    ("Durable acquire, median µs", "one client; less is better"): ("compare", "disk", P50),
    ("Durable: acquire + release per second", "one program, up to 2,048 in flight"): ("compare", "disk", RATE),
    ("In memory: acquire + release per second", "256 clients, one request each"): ("many", "System", "Pairs/s"),
}


def rows_of(part: Any, table: str) -> dict[str, dict[str, str]]:
    return part["tables"].get(TIERS.get(table, table), {})


def cell(part: Any, table: str, row: str, column: str) -> str:
    return re.sub(r" \(.* - .*\)", "", rows_of(part, table).get(row, {}).get(column, "-"))  # without the range


def sentence(name: str, part: Any) -> str:
    return re.sub(r"{(.*?)}", lambda place: cell(part, *place[1].split("|")), SENTENCES.get(name, ""))


def title(row: str) -> str:
    name, _, event = row.removesuffix(", memory").partition(", disk: ")
    return TITLES.get(name, name).replace("conclave", "Conclave") + (event and f": {event}")


def features_table(part: Any) -> str:
    """A line for each feature. The part's rows begin with the worst ratio, and so do these."""
    table = FEATURES_HEAD[0]
    worst: dict[str, str] = {}
    for row in rows_of(part, table):
        feature, _, interface = row.partition(": ")
        worst.setdefault(feature, f"{cell(part, table, row, 'Ratio')}, {interface}")
    rows = [["Feature", "C, µs", "etcd, µs", "Ratio", "Worst ratio"]]
    for feature, words in worst.items():
        in_c = (cell(part, table, f"{feature}: C", key) for key in ("Conclave, us", "etcd, us", "Ratio"))
        rows.append([feature, *in_c, words])
    return markdown(rows)


def figures_table(name: str, part: Any) -> str:
    first, *columns = TABLES.get(name, [""])
    names = {row: title(row) for _, table, _ in columns for row in rows_of(part, table) if not re.search(LEFT_OUT, row)}
    rows = [[names[row], *(cell(part, table, row, key) for _, table, key in columns)] for row in names]
    return markdown([[first, *(column[0] for column in columns)], *rows]) if rows else ""


def block(name: str, part: Any) -> str:
    table = features_table(part) if name == "features" else figures_table(name, part)
    figures = [table, sentence(name, part)] if part["tables"] else ["Not measured in this run."]
    return "\n\n".join(filter(None, [*figures, *part["notes"]]))


def bars(part: Any, table: str, key: str) -> dict[str, float]:
    cells = {row.removesuffix(", memory"): cell(part, table, row, key) for row in rows_of(part, table)}
    return {system: float(text.replace(",", "")) for system, text in cells.items()}


def curves(part: Any, durability: str) -> dict[str, list[tuple[float, float]]]:
    rows = rows_of(part, f"{durability}: curves")
    return {row: list(zip(*(map(float, rows[row][key].split()) for key in ("op/s", "p50 us")))) for row in rows}


def render(data: dict[str, Any], tree: Path) -> None:
    page, machines = tree / "docs/reference/performance.md", {}
    for name, part in data.items():
        replace_block(page, name, block(name, part))
        machines.setdefault(part["machine"], []).append(f"`{name}`")
    replace_block(page, "machines", "\n".join(f"- {', '.join(names)}: {words}." for words, names in machines.items()))
    replace_block(tree / "README.md", "speed", sentence("README", data["compare"]))
    plot = latency_plot({tier: curves(data["compare"], durability) for durability, tier in TIERS.items()})
    (tree / "docs/images/compare.svg").write_text(plot, encoding="utf-8")
    chart = bar_chart({titles: bars(data[name], *place) for titles, (name, *place) in PANELS.items()})
    (tree / "docs/images/speed.svg").write_text(chart, encoding="utf-8")
