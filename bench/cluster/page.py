"""Saves results in docs/reference/performance.json, and renders that file: page.py SOURCE-TREE [RESULTS/PART.machine...]

The results of a part are beside the file that describes its machine. They replace only that part in the data file: the
cells of its report by table, row and column, and the other lines as notes."""
import io
import json
import re
import statistics
import sys
from contextlib import redirect_stdout
from pathlib import Path
from typing import Any

import compare
import report
from page_blocks import render
from tables import markdown

FAILOVER_ROWS = {"udp": "kernel UDP", "dpdk": "DPDK (`net_af_packet`), with beacons",
                 "timeouts": "by timeouts alone, as after the loss of a host", "fast": "the same with `profile = fast`"}
FAILOVER_COLUMNS = {"9": "kill -9", "command": "New command", "15": "SIGTERM"}


def saved(file: Path) -> str:
    return file.read_text(encoding="utf-8").strip() if file.exists() else ""


def saved_lines(file: Path) -> list[Any]:
    return [json.loads(line) for line in saved(file).splitlines()]


def failover_table(results: Path) -> str:
    rows = [["Cluster", *FAILOVER_COLUMNS.values(), "Longest after kill -9 / election timeout"]]
    for name, title in FAILOVER_ROWS.items():
        lines = saved_lines(results / f"failover-{name}.jsonl")
        columns = [[line["ms"] for line in lines if line["failover"]["signal"] == signal] for signal in FAILOVER_COLUMNS]
        cells = [f"{statistics.median(ms):.1f} ({max(ms):.1f} of {len(ms)})" if ms else "not measured" for ms in columns]
        multiple = f"{max(columns[0]) / float(lines[0]['election'].removesuffix('ms')):.2f}" if columns[0] else ""
        rows.append([title, *cells, multiple])
    return markdown(rows)


def report_of(part: str, results: Path) -> str:
    lines = saved_lines(results / f"{part}.jsonl")
    if part == "compare":
        return compare.section(lines)
    if part in ("many", "standby"):
        with redirect_stdout(io.StringIO()) as text:
            getattr(report, part)(lines)
        return text.getvalue()
    if part == "failover":
        return failover_table(results)
    return "\n\n".join(map(saved, sorted(results.glob(f"{part}*.md"))))


def parsed(text: str) -> dict[str, Any]:
    tables = {}
    for table in re.findall(r"(?:^\|.*\n?)+", text, re.M):
        head, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in table.splitlines())
        tables[head[0]] = {row[0]: dict(zip(head[1:], row[1:])) for row in rows}
    return {"notes": re.findall(r"^[^|\n].*", text, re.M), "tables": tables}


def main(tree: Path, *machines: Path) -> None:
    file = tree / "docs/reference/performance.json"
    data = json.loads(saved(file))
    for machine in machines:
        data[machine.stem] = {"machine": compare.machine_words(json.loads(machine.read_text(encoding="utf-8"))),
                              **parsed(report_of(machine.stem, machine.parent))}
    file.write_text(re.sub(r"\n {5}|\n {4}(?=})", " ", json.dumps(data, indent=1)) + "\n", encoding="utf-8")  # a line for each row
    render(data, tree)
    print(f"  rendered: {file}")


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
