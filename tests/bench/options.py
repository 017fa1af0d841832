"""Tests that scripts/bench accepts the name and the options of each benchmark: options.py SOURCE-TREE

A last argument --help ends the script when it has checked all earlier ones, so nothing is measured."""
import re
import subprocess
import sys

COMPARE = "--rounds 1 --seconds 0.5 --only disk --systems etcd,conclave --brief --memif --no-page"
# Scripts rely on these, so never remove one.
BENCHMARKS = {
    "micro": "--filter ^wal/ --repeat 1 --json file",
    "hops": "--rounds 1 --markdown file",
    "instructions": "--accept",
    "figures": "--rounds 1 --only memory --bare --split",
    "failover": "--kills 1 --profile fast --only disk --dpdk --secure --realtime --bare",
    "tail": "--seconds 1 --only disk --markdown file",
    "many": "--rounds 1 --seconds 1 --only disk --systems redis",
    "standby": "--kills 1 --only memory --systems consul",
    "conditions": "--rounds 1 --seconds 1 --only disk --markdown file",
    "kept": "--rounds 1 --only disk --markdown file",
    "idle": "--rounds 1 --seconds 1 --only disk --port udp",
    "soak": "--minutes 1 --only memory --split",
    "leases": "",
    "library": "--in-flight 1,16 --mix lock --only disk --rounds 1 --seconds 1 --memif --split",
    "features": "--rounds 1 --seconds 1 --features lock --interfaces go --json file --markdown file",
    "bft": "--rounds 1 --only disk",
    "sealed": "--part crowd --rounds 1 --mix lock --administrator --clients 1",
    "return": "--clients 1 --rounds 1 --signal TERM --early --open --remove --seconds 1 --nodes-from .",
    "growth": "--kinds keys --sizes 1e4 --only disk --rounds 1 --seconds 1 --patience 1 --json file",
    "watch": "--rounds 1 --only disk",
    "etcd": "--rounds 1 --seconds 1 --only memory --keys 1",
    "redis": "--rounds 1 --seconds 1",
    "compare": COMPARE,
    "quick": COMPARE,
    "page": "--rounds 1 --seconds 1 --kills 1 --part kept --systems etcd --only disk --render --results .",
}


def bench(words, status=0):
    command = [f"{sys.argv[1]}/scripts/bench", *words.split(), "--help"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=30)
    assert done.returncode == status, (words, done.returncode, done.stderr)
    return done.stdout + done.stderr


usage = bench("")
described = dict(re.findall(r"^  \./scripts/bench (\w+)(.*(?:\n    .*)*)", usage, re.M))
assert described.keys() == BENCHMARKS.keys(), described.keys() ^ BENCHMARKS.keys()
for name, options in BENCHMARKS.items():
    assert bench(f"{name} {options} --build .") == usage, name
    assert "unknown option --oracle" in bench(f"{name} --oracle", 1), name
    untested = set(re.findall(r"(?:   |, )(--[a-z-]+)", described[name])) - set(options.split())
    assert not untested, (name, untested)
assert "unknown benchmark" in bench("oracle", 1)
assert "unknown option --kills" in bench("watch --kills 1", 1)
assert "takes memory or disk" in bench("figures --only tape", 1)
assert "takes a whole number" in bench("redis --rounds 0", 1)
