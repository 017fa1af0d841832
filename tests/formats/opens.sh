#!/usr/bin/env bash
# This source tree opens the data directory and restores the backup that an earlier commit has written (write.sh). It
# must give the answers that the commit gave, accept writes, and keep everything over a restart and in its own snapshots.
#
#   tests/formats/opens.sh BUILD FORMAT
FORMAT=$2
. "$(dirname "$0")/lib.sh"
cluster_test_prepare "$1" udp
expected=$CLUSTER_DIR/expected.json
# A list has the revision at which it was read, idle sessions end, and the node has another port than its writer.
xz -dc "$STORED/content.json.xz" | jq 'del(.[].answer |
    (select(has("prefix")) | .revision), .identities[]?.sessions, (.members[]? | select(.node == 1) | .address))' > "$expected"

# Answers may have new fields. Everything else must be equal.
check_content() { # WHEN
    json_is 'length > 0' "$expected" || die "there is nothing to compare $1"
    jq -r '.[].ask' "$expected" | answers > "$CLUSTER_DIR/found.json"
    jq -rs --slurpfile expected "$expected" '
        def differences($old; $at):
            if type == "object" and ($old | type) == "object" then
                ($old | keys[]) as $key | .[$key] | differences($old[$key]; "\($at).\($key)")
            elif type == "array" and ($old | type) == "array" and length == ($old | length) then
                keys[] as $i | .[$i] | differences($old[$i]; "\($at)[\($i)]")
            elif . == $old then empty
            else "\($at) is \(tojson[:300]), not \($old | tojson[:300])" end;
        ($expected[0] | keys[]) as $i | $expected[0][$i] as $old | .[$i].answer | differences($old.answer; "\($old.ask): ")
    ' "$CLUSTER_DIR/found.json" > "$CLUSTER_DIR/differences"
    [ ! -s "$CLUSTER_DIR/differences" ] || die "the content differs $1: $(head -n 20 "$CLUSTER_DIR/differences")"
    say "the content is complete $1"
}
expect_only() { # JQ-FILTER
    jq "$1" "$expected" > "$expected.new"
    mv "$expected.new" "$expected"
}
start() { cluster_start 1 && wait_caught_up 1; }
check_locks() {
    local highest token
    expect 3 conclave lock early/lock --try -- true
    expect 3 conclave lock late/lock --try -- true
    highest=$(jq '[.. | objects | .token, .revision | numbers] | max' "$expected")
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

# Learners that are down keep the feature level from rising.
for learner in $(jq '.[].answer.members[]? | select(.node != 1) | .node' "$expected"); do
    conclave member remove "$learner" --wait 90s > /dev/null
done
expect_only 'map(select(.ask != "member list"))'
# From level 8 on, the notes of an identity's leases count as its bytes.
[ "$FORMAT" -ge 7 ] || expect_only 'del(.[].answer.identities[]? | select(.leases > 0) | .bytes)'
newest_level=$(jq -s 'map(.level) | max' tests/formats/*/origin.json)
await_level "$newest_level"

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

if [ "$FORMAT" -ge 3 ]; then
    cluster_stop 1
    rm -r "$CLUSTER_DIR/data1"
    xz -dc "$STORED/backup.xz" > "$CLUSTER_DIR/backup"
    expect 0 conclave snapshot restore "$CLUSTER_DIR/backup" --config "$CLUSTER_DIR/node1.ini"
    start
    # A restore gives the leases new numbers, so that the old holders cannot renew them.
    expect_only 'del(.. | .lease? | numbers)'
    check_content "in the restored backup"
    check_locks
fi
cluster_test_end
