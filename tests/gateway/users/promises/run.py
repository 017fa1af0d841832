"""Checks each promise of the pages on security (a row) at each frontend (a column), and prints the table.

A cell is `ok`, `FAILED`, or `-` if the frontend lacks the operation.
Run it through tests/harness/run.sh. The variable TEST_CASE names the only row to run.
"""
import argparse
import importlib
import os
import re
import sys
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from frontends import FRONTENDS, NotOffered
from table import ROWS
from world import Case, World


def run_cell(world, row, kind):
    """Returns the cell, and the reason for a failure."""
    if not row.concerns(kind):
        return "-", None
    try:
        case = Case(world, kind)
        try:
            row(case)
        finally:
            case.close()
    except NotOffered:
        return "-", None
    except Exception:
        return "FAILED", traceback.format_exc()
    return "ok", None


def run_table(world, rows, frontends):
    failures, has_run = [], False
    print(" " * 84 + "".join(f"{kind.name:16}" for kind in frontends))
    with ThreadPoolExecutor(len(frontends)) as pool:
        for row in rows:
            cells = list(pool.map(lambda kind: run_cell(world, row, kind), frontends))
            print(f"{row.group + ': ' + row.__name__:84}" + "".join(f"{cell:16}" for cell, _ in cells), flush=True)
            failures += [
                f"FAIL: test_{row.__name__} at {kind.name}: {why}" for kind, (_, why) in zip(frontends, cells) if why
            ]
            has_run |= any(cell != "-" for cell, _ in cells)
            if frontends == FRONTENDS and all(cell == "-" for cell, _ in cells):
                failures.append(f"{row.__name__} has run at no frontend")
    return failures if has_run else ["no row has run at any frontend"]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", default="", help="a regular expression for 'GROUP: ROW'")
    parser.add_argument("--frontends", default="", help="a regular expression for their names")
    parser.add_argument("--quick", action="store_true", help="only the rows that neither wait nor depend on speed")
    parser.add_argument("--bft", action="store_true", help="four nodes in the Byzantine mode, without passwords")
    options = parser.parse_args()
    for path in sorted(Path(__file__).parent.glob("rows_*.py")):
        importlib.import_module(path.stem)
    rows = [row for row in ROWS if re.search(options.rows, f"{row.group}: {row.__name__}")]
    rows = [row for row in rows if row.is_quick or not options.quick]
    rows = [row for row in rows if os.environ.get("TEST_CASE", "") in ("", row.__name__)]
    frontends = [kind for kind in FRONTENDS if re.search(options.frontends, kind.name)]
    assert rows and frontends, "nothing was chosen"
    with World(options.bft) as world:
        failures = run_table(world, rows, frontends)
        if failures:
            print(*failures, world.node.log()[-3000:], world.gateway.log()[-3000:], sep="\n")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
