#!/usr/bin/env python3
"""Counts the instructions per operation of each hot path, and compares them with bench/instructions.json.

  bench/instructions.py [--accept] PROGRAM     PROGRAM: build/bench/instructions

Exit status 0: no path takes over 3 % more than its baseline. 1: one does. 77: nothing was compared, because
the baseline comes from another compiler or another kind of build. The functions that changed are printed to
help you find the cause; they do not affect the exit status. --accept saves the current counts as the new
baseline. './scripts/bench instructions' builds the program first.
"""
import argparse
import json
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

BASELINE = Path(__file__).with_suffix(".json")
GROWTH_MAX = 0.03
SHARE_MIN = 0.01  # the baseline leaves out functions with a smaller share of their path
SKIPPED = 77  # meson's exit status for a skipped test
ACCEPT = "./scripts/bench instructions --accept"


def functions_of(dump, program):
    """The instructions of each function of the program itself, from one file of callgrind. The benchmarks'
    own functions don't count."""
    costs, object_name, source, function, called = {}, "", "", "", False
    for line in dump:
        key, _, value = line.partition("=")
        if key == "ob":
            object_name = value
        elif key == "fl":
            source = value.split("/../")[-1]
        elif key == "fn":
            # The compiler splits functions (name.part.0), and callgrind numbers recursive calls (name'2).
            function = re.split(r"[.']", value)[0]
        elif key == "calls":
            called = True  # the next line has the cost of the called function
        elif line[:1].isdigit():
            benchmark = source.startswith(("bench/", "fakes/")) and source != "bench/micro/instructions_memory.c"
            if not called and not benchmark and object_name == program:
                costs[function] = costs.get(function, 0) + int(line.split()[1])
            called = False
    return costs


def count(program):
    """The compiler and kind of build, and for each path its total and its functions, per operation."""
    paths = {}
    with tempfile.TemporaryDirectory() as directory:
        run = subprocess.run(
            ["valgrind", "--tool=callgrind", "--instr-atstart=no", "--compress-strings=no", "--compress-pos=no",
             f"--callgrind-out-file={directory}/out", program], capture_output=True, text=True, check=False)
        if run.returncode != 0:
            sys.exit(f"{program} failed under valgrind:\n{run.stderr}")
        for file in Path(directory).glob("out.*"):
            lines = file.read_text(encoding="utf-8").splitlines()
            request = next((line for line in lines if line.startswith("desc: Trigger: Client Request:")), None)
            if request is None:
                continue  # callgrind writes this file when the program ends
            name, operations = request.split()[-2:]
            path = paths.setdefault(name, {"operations": 0, "functions": {}})
            path["operations"] += int(operations)
            for function, cost in functions_of(lines, program).items():
                path["functions"][function] = path["functions"].get(function, 0) + cost
    return run.stdout.strip(), {name: summary(path) for name, path in sorted(paths.items())}


def summary(path):
    costs = {function: cost / path["operations"] for function, cost in path["functions"].items()}
    total = sum(costs.values())
    return {"total": round(total, 1),
            "functions": {f: round(cost, 1) for f, cost in sorted(costs.items()) if cost >= SHARE_MIN * total}}


def growth_of(now, before):
    return now["total"] / before["total"] - 1


def print_functions(name, now, before):
    print(f"\n{name}: {100 * growth_of(now, before):+.1f} %. Functions that changed, now and before (-: under 1 %):")
    now, before = now["functions"], before["functions"]
    changes = {f: abs(now.get(f, 0) - before.get(f, 0)) for f in now.keys() | before.keys()}
    for function, change in sorted(changes.items(), key=lambda c: -c[1])[:8]:
        if change >= 0.1:
            print(f"  {function:32} {now.get(function, '-'):>9} {before.get(function, '-'):>9}")


def compare(paths, baseline):
    known = {name: path for name, path in paths.items() if name in baseline}
    print(f"  {'path':26} {'instructions':>12} {'baseline':>10} {'change':>8}")
    for name, path in paths.items():
        before = f"{baseline[name]['total']:10,.1f} {100 * growth_of(path, baseline[name]):+6.1f} %" if name in known else "       new"
        print(f"  {name:26} {path['total']:12,.1f} {before}")
    for name, path in known.items():
        if abs(growth_of(path, baseline[name])) >= 0.01:
            print_functions(name, path, baseline[name])
    grown = [name for name, path in known.items() if growth_of(path, baseline[name]) > GROWTH_MAX]
    if grown:
        print(f"\nFAILED: over {100 * GROWTH_MAX:.0f} % more instructions: {', '.join(grown)}\n"
              f"If the change is worth it, run {ACCEPT} and commit bench/{BASELINE.name}.")
    return 1 if grown else 0


def write_baseline(build, paths):
    """One line for each path, so that a diff shows which ones changed."""
    lines = ",\n".join(f'  "{name}": {json.dumps(path)}' for name, path in paths.items())
    BASELINE.write_text(f'{{\n "build": {json.dumps(build)},\n "paths": {{\n{lines}\n }}\n}}\n', encoding="utf-8")
    print(f"bench/{BASELINE.name} now has the counts of {build}")


def main():
    parser = argparse.ArgumentParser(usage="%(prog)s [--accept] PROGRAM")
    parser.add_argument("program")
    parser.add_argument("--accept", action="store_true")
    options = parser.parse_args()
    if shutil.which("valgrind") is None:
        print("SKIPPED: valgrind is not installed (./scripts/setup), so the instructions of hot paths were not compared")
        return SKIPPED
    build, paths = count(str(Path(options.program).resolve()))
    if options.accept:
        write_baseline(build, paths)
        return 0
    baseline = json.loads(BASELINE.read_text(encoding="utf-8"))
    if baseline["build"] != build:
        print(f"SKIPPED: the baseline comes from {baseline['build']}, but this program was built with {build}, so the "
              f"instructions of hot paths were not compared.\nTo use this compiler for the baseline: {ACCEPT}")
        return SKIPPED
    return compare(paths, baseline["paths"])


if __name__ == "__main__":
    sys.exit(main())
