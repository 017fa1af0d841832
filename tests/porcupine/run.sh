#!/usr/bin/env bash
# Porcupine checks the histories of some simulator runs, and the stored good and bad ones.
#
#   run.sh SIM SOURCES [SEEDS]     SIM: the simulator; SOURCES: tests/; exit 77: skipped, and why
set -euo pipefail
sim=$(realpath "$1") sources=$2 seeds=${3:-12}

skip() {
    echo "SKIPPED: $1: the histories were NOT checked with Porcupine" >&2
    exit 77
}
# shellcheck source=scripts/lib.sh
. "$sources/../scripts/lib.sh"
reason=$(go_fits "$sources/porcupine/go.mod") || skip "$reason"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$sources/porcupine"
timeout 60 go mod download 2> "$work/download" || {
    cat "$work/download" >&2
    skip "Porcupine's module is not here and cannot be downloaded"
}
go build -o "$work/porcupine" .

for seed in $(seq 1 "$seeds"); do
    # The sim test reports runs that break a rule. This test only compares the verdicts.
    "$sim" --seeds 1 --from "$seed" --without jump,access,convert,programs --history "$work/run_$seed.jsonl" > "$work/out" || {
        cat "$work/out"
        exit 1
    }
done
"$work/porcupine" "$sources"/sim/bad/*.jsonl "$sources"/sim/good/*.jsonl "$work"/run_*.jsonl |
    sed "s|$work/||; s|$sources/||"
