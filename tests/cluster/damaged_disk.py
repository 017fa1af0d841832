"""Damages files in the data directory of one node while another node is down, and checks that the cluster
neither loses data nor gives wrong advice. disks/trial.py describes a trial.

    tests/harness/run.sh BUILD tests/cluster/damaged_disk.py [--trials N] [--seed S] [--jobs J] [--only TEXT] [--json FILE]

The seed determines all trials. --first N starts with trial N. The table has a row for each kind of file and
damage, with the number of trials in which

  served     two nodes, one of them damaged, answered requests
  waited     they waited for the third node instead
  repaired   the damaged node recovered
  refused    the damaged node first refused to start, and said why
  wrong      something was wrong

and the longest time until all nodes answered. Exit status 1 if something was wrong.
"""
import argparse
import collections
import concurrent.futures
import json
import os
import random
import shutil
import signal
import sys
import tempfile
import time

from disks.damage import ALL
from disks.trial import Trial

COLUMNS = ("kind", "damage", "trials", "served", "waited", "repaired", "refused", "slowest", "wrong")


def plan(seed, first, count, only):
    """(number, kind, how) of each trial. All combinations take turns, in a different order in each round."""
    chosen = [(kind, how) for kind, how in ALL if only in f"{kind}: {how}"]
    for number in range(first, first + count):
        order = chosen[:]
        random.Random(f"{seed}/{number // len(chosen)}").shuffle(order)
        yield number, *order[number % len(chosen)]


def run_one(scratch, seed, number, kind, how):
    directory = tempfile.mkdtemp(prefix=f"disk{number}-", dir=scratch)
    result = Trial(directory, f"{seed}/{number}", kind, how).run()
    result["number"] = number
    shutil.rmtree(directory, ignore_errors=True)
    return result


def tell(result):
    for wrong in result["wrong"]:
        side = "damaged node: the one that was down" if result["mirrored"] else "damaged node: one that ran"
        print(f"  trial {result['number']}, {result['kind']}: {result['how']} ({result.get('done')}; {side}): "
              f"{wrong['when']}: {wrong['what']}")
    if "failed" in result:
        print(f"  trial {result['number']}, {result['kind']}: {result['how']}: could not run: {result['failed']}")
    if result["wrong"] or "failed" in result:
        print("".join(f"      | {line[:200]}\n" for line in result.get("log", [])), end="", flush=True)


def table(results):
    rows = collections.defaultdict(list)
    for result in results:
        rows[result["kind"], result["how"]].append(result)
    print(("{:<24}{:<10}" + "{:>9}" * 7).format(*COLUMNS))
    for kind, how in [pair for pair in ALL if pair in rows] + [("all", "")]:
        of = rows.get((kind, how), results)
        print(f"{kind:<24}{how:<10}{len(of):>9}"
              f"{sum(one.get('two') == 'serves' for one in of):>9}{sum(one.get('two') == 'waits' for one in of):>9}"
              f"{sum(one.get('end') == 'repaired' for one in of):>9}{sum('refused' in one for one in of):>9}"
              f"{max(one.get('seconds', 0) for one in of):>7} s{sum(bad(one) for one in of):>9}")


def bad(result):
    return bool(result["wrong"]) or "failed" in result


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--trials", type=int, default=12)
    parser.add_argument("--first", type=int, default=0)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--jobs", type=int, default=2 * (os.cpu_count() or 1))
    parser.add_argument("--only", default="", help="only the trials whose KIND: DAMAGE contains this text, as in the table")
    parser.add_argument("--json", help="write all results to this file; -: to standard output, instead of the table")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    build = os.environ["TEST_BUILD"]
    started = time.monotonic()
    results = []
    with tempfile.TemporaryDirectory(prefix="disks-", dir=build, ignore_cleanup_errors=True) as scratch, \
            concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        jobs = [pool.submit(run_one, scratch, options.seed, *one)
                for one in plan(options.seed, options.first, options.trials, options.only)]
        try:
            for job in concurrent.futures.as_completed(jobs):
                results.append(job.result())
                if options.json != "-":
                    tell(results[-1])
        finally:
            pool.shutdown(cancel_futures=True)  # running trials stop their nodes themselves
    results.sort(key=lambda one: one["number"])
    if options.json == "-":
        json.dump(results, sys.stdout, indent=1)
    else:
        if options.json:
            with open(options.json, "w") as out:
                json.dump(results, out, indent=1)
        table(results)
        print(f"{len(results)} trials of seed {options.seed} in {time.monotonic() - started:.0f} s, "
              f"{sum(map(bad, results))} with something wrong")
    return 1 if any(map(bad, results)) or not results else 0


if __name__ == "__main__":
    sys.exit(main())
