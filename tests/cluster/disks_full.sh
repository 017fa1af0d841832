#!/usr/bin/env bash
# Other files fill all disks, and the state grows. The cluster must refuse to grow further, and name the disk.
# Reads, renewals, releases and deletions must go on for longer than the log lasts. With space, it must continue by itself.
#
#   tests/cluster/disks_full.sh BUILD udp
# shellcheck disable=SC2034 # read by cluster_config
CLUSTER_SEGMENT=1MiB CLUSTER_LOG=256KiB
. "$(dirname "$0")/../harness/lib.sh"
renewals=3000 # they use the log several times
# That mode writes the whole state after each quarter of its log, and each renewal here needs four handshakes.
# shellcheck disable=SC2034 # read by cluster_config
! in_bft || CLUSTER_SEGMENT=2MiB CLUSTER_LOG=2MiB renewals=50
needs_root "small file systems"
cluster_test_prepare "$@"
for i in "${ALL_NODES[@]}"; do small_disk "$i" 48; done
cluster_start "${ALL_NODES[@]}"
cluster_wait_leader
lease=$(conclave lease grant 10m)
start_in_net "$BIN/client/conclave" lock job --ttl 10s > "$CLUSTER_DIR/holder.log" 2>&1
holder=$!
eventually "the lock" grep -q '^[0-9]' "$CLUSTER_DIR/holder.log"
for i in "${ALL_NODES[@]}"; do fill_disk "$i"; done

seq 5000 | sed "s|.*|put value/& $(printf '%01000d' 0)|" | conclave shell --fail-at-end > "$CLUSTER_DIR/puts" 2>&1 || true
say "$(grep -c version= "$CLUSTER_DIR/puts") values were written, and then: $(grep -v -m1 version= "$CLUSTER_DIR/puts")"
grep -v version= "$CLUSTER_DIR/puts" | grep -i disk > /dev/null || die "no refusal names the disk"
names_all_disks() { [ "$(conclave status 2>&1 | grep -c 'The disk of node . is full')" = "$CLUSTER_NODES" ]; }
eventually "status to name the disks" names_all_disks
eventually "status --check to report a problem" ends_with 15 'is full' conclave status --check
logs 1 'the disk of .* is full'
full_since=$SECONDS

say "$renewals renewals, each with a write of its own"
for _ in $(seq $renewals); do echo "lease keepalive --once $lease"; done | conclave shell > /dev/null 2> "$CLUSTER_DIR/said"
[ ! -s "$CLUSTER_DIR/said" ] || die "a renewal has failed"
[ -n "$(conclave get value/1)" ] || die "a key cannot be read"
conclave del value/1 > /dev/null
conclave txn if exists value/2 'then' del value/2 > /dev/null
say "values of the same size that cannot be compressed replace the others, several times"
for _ in 1 2 3 4; do put_values 3000 > "$CLUSTER_DIR/puts" 2>&1 || true; done
[ "$(grep -c version= "$CLUSTER_DIR/puts")" -ge 2998 ] || die "$(grep -v -m1 version= "$CLUSTER_DIR/puts")"
for i in "${ALL_NODES[@]}"; do [ "$(counter "$i" node.snapshots_failed)" = 0 ] || die "a snapshot has failed on node $i"; done
while [ $((SECONDS - full_since)) -le 10 ]; do sleep 0.5; done # only renewals keep the lock for longer
kill $holder || die "the lock is lost: $(cat "$CLUSTER_DIR/holder.log")"
wait $holder || true
lock_is_free job || die "the lock was not released"

rm "$CLUSTER_DIR"/data?/filler
eventually "a new key" eval 'conclave put after 1 > /dev/null 2>&1'
states_equal
cluster_test_end
