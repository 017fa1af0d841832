#!/usr/bin/env bash
# Each idle policy, with three pinned threads and a DPDK port: alone, and beside a busy process on each CPU. No thread
# may keep yielding to it. `./scripts/bench idle` measures the speed.
#
#   tests/cluster/idle.sh BUILD auto|spin|yield|sleep [real-time]
#
# A real-time thread cannot yield to the kernel's workers. It must sleep while the wal stage waits for the disk.
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_PIN='split' CLUSTER_IDLE=$2 CLUSTER_NODES=${CLUSTER_NODES:-1} CLUSTER_PROFILE=wide-area
. "$(dirname "$0")/../harness/lib.sh"
[ -z "${3:-}" ] || chrt --fifo --pid 1 $$ || skip "needs a real-time priority"
cluster_test_begin "$1" dpdk
chrt --other --pid 0 $$
cd "$CLUSTER_DIR" || exit
[ "$(grep -cE "cpu [0-9]+, $2: (port|consensus|wal)$" node1.log)" = 3 ] || die "node 1 does not have three threads with $2"
ledger_start

has_reported() { [ "$(grep -c log.dropped node1.log)" -gt "$1" ]; }
each_thread() { # COUNTER: prints three numbers
    local before
    before=$(grep -c log.dropped node1.log || true)
    cluster_signal USR1 1
    eventually "the counters" has_reported "$before"
    awk -v name="$1" '$(NF - 1) ~ "^lcore.[.]" name "$" { print $NF }' node1.log | tail -n 3 | grep . || die "no thread has logged $1"
}
all_avoid_yields() { [ "$(each_thread avoided_yields | sort -n | head -n 1)" -gt "$1" ]; }

most=$(each_thread avoided_yields | sort -n | tail -n 1)
neighbours=()
for cpu in $(allowed_cpus | head -n 3); do
    taskset -c "$cpu" bash -c "while ((SECONDS < $CLUSTER_PATIENCE)); do :; done" &
    neighbours+=($!)
done
eventually "all threads to sleep instead of yielding" all_avoid_yields $((most + 100))
wait_commits 100
kill "${neighbours[@]}"
wait_commits 100
ledger_stop
states_equal
cluster_test_end
