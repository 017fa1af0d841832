#!/usr/bin/env bash
# This source tree opens the data directory and restores the backup that an earlier commit has written (write.sh). It
# must give the answers that the commit gave, accept writes, and keep everything over a restart and in its own snapshots.
#
#   tests/formats/opens.sh BUILD FORMAT
FORMAT=$2
. "$(dirname "$0")/lib.sh"
cluster_test_prepare "$1" udp
expect_content < <(xz -dc "$STORED/content.json.xz")
expect_only 'del(.[].answer.members[]? | select(.node == 1) | .address)' # the node has another port than its writer
# The level rises at the start. From level 8 on, the notes of an identity's leases count as its bytes.
[ "$FORMAT" -ge 7 ] || expect_only 'del(.[].answer.identities[]? | select(.leases > 0) | .bytes)'

start() { cluster_start 1 && wait_caught_up 1; }
# shellcheck disable=SC2154 # expect_content sets it
highest_number() { jq '[.. | objects | .token, .revision | numbers] | max' "$expected"; }
check_locks() {
    local highest token
    expect 3 conclave lock early/lock --try -- true
    expect 3 conclave lock late/lock --try -- true
    highest=$(highest_number)
    token=$(conclave lock new --ttl 10m -- printenv CONCLAVE_TOKEN)
    [ "$token" -gt "$highest" ] || die "token $token follows $highest"
}

mkdir -m 700 "$CLUSTER_DIR/data1"
tar xJf "$STORED/data.tar.xz" --no-same-owner -C "$CLUSTER_DIR/data1"
expect 0 conclave doctor "$CLUSTER_DIR/data1"
start
[ "$(status_field 1 snapshot)" -gt 0 ] || die "the directory has no snapshot"
check_content "in the stored directory"
check_locks

# Learners that are down keep the feature level from rising to the newest one.
for learner in $(jq '.[].answer.members[]? | select(.node != 1) | .node' "$expected"); do
    conclave member remove "$learner" --wait 90s > /dev/null
done
expect_only 'map(select(.ask != "member list"))'
eventually "the newest feature level" has_newest_level

conclave put new/key written > /dev/null
cluster_kill 1
start
[ "$(conclave get new/key)" = written ] || die "the new key is lost"
conclave del new/key > /dev/null
check_content "after a restart"

applied=$(status_field 1 applied)
has_new_snapshot() { put_filler 1000 && [ "$(status_field 1 snapshot)" -gt "$applied" ]; }
eventually "a new snapshot" has_new_snapshot
seq -f 'del filler/%g' 1000 1019 | conclave shell > /dev/null
cluster_stop 1
start
check_content "with a snapshot of this source tree"

backups=()
[ "$FORMAT" -lt 3 ] || backups=("$STORED"/backup*.xz)
for backup in "${backups[@]}"; do
    cluster_stop 1
    rm -r "$CLUSTER_DIR/data1"
    xz -dc "$backup" > "$CLUSTER_DIR/backup"
    options=()
    [[ $backup != *-without-leader.xz ]] || options=(--accept-outdated)
    expect 0 conclave snapshot restore "$CLUSTER_DIR/backup" --config "$CLUSTER_DIR/node1.ini" --lock-delay 0s \
        --keep-credentials "${options[@]}"
    start
    # A restore gives the leases new numbers, so that the old holders cannot renew them.
    expect_only 'del(.. | .lease? | numbers)'
    check_content "in the restored ${backup##*/}"
    check_locks
done
cluster_test_end
