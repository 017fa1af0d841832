#!/usr/bin/env bash
# Writes tests/formats/FORMAT with the programs of the commit that docs/internals/formats.md names for this format. Needs
# root, and this tree built in build/. Run it once for a new format, and commit the result. Never write an existing directory again.
#
#   tests/formats/write.sh FORMAT [BUILD-OF-THAT-COMMIT]
#
#   data.tar.xz      the data directory of a cluster with one voter, which was killed. Each kind of record is in the
#                    snapshot (names that begin with early/), and again in the log after it (late/)
#   content.json.xz  command lines that read everything, and the answers of that commit
#   backup.xz        a backup of the same state, from format 3 on
#   origin.json      the commit, and its feature level
#
# If the new format has a new kind of record, add it to write_records and to questions.
FORMAT=${1:?usage: tests/formats/write.sh FORMAT [BUILD-OF-THAT-COMMIT]}
# The notes of leases contain the name of the host.
[ -n "${OWN_HOST_NAME:-}" ] || OWN_HOST_NAME=1 exec unshare --uts "$BASH" "$0" "$@"
hostname writer
[ "$FORMAT" -ge 13 ] || export CLUSTER_BEFORE_0_8=1
. "$(dirname "$0")/lib.sh"
needs_root "a fixed address"
[ ! -e "$STORED" ] || die "$STORED exists already"
commit=$(documented_formats | awk -v format="$FORMAT" '$1 == format { print $2 }')
[ -n "$commit" ] || die "docs/internals/formats.md names no commit for format $FORMAT"

build=${2:-build-format-$FORMAT/build}
if [ $# = 1 ]; then
    mkdir -p "${build%/*}"
    git archive "$commit" | tar x -C "${build%/*}"
    build_targets='dataplane/conclaved client/conclave'
    [ "$FORMAT" -lt 10 ] || build_targets+=' gateway/program/conclave-gateway'
    build "$build" "${build%/*}" -Doptimization=0 -Ddebug=false -Dtests=false -Dbench=false
fi

since() { [ "$FORMAT" -ge "$1" ]; }
has_claims() { [ "$(conclave status -w json | jq '.nodes[0].claims')" -ge "$1" ]; }
node_says() { conclave status -w json | jq ".nodes[0].$1 // 0"; }
# Leaves claims that nothing renews or releases. They last for a day of the cluster's time.
claim() { # COUNT ARGUMENT...
    local claims
    claims=$(node_says claims)
    start_in_net "$BIN/client/conclave" "${@:2}" --ttl 24h > /dev/null 2>&1
    eventually "the claim of '${*:2}'" has_claims $((claims + $1))
    kill_process $!
}

write_records() { # PREFIX
    local p=$1 lease packs
    conclave put "$p/key" first
    conclave put "$p/key" second
    conclave put "$p/empty" ''
    conclave put "$p/long" "$(seq -s, 1000 | head -c 1024)"
    conclave put "$p/binary" --hex 00ff0a80
    conclave put "$p/job/" queued --sequential
    conclave put "$p/deleted" gone
    conclave del "$p/deleted"
    conclave cas "$p/key" second third
    conclave add "$p/sum" 40
    conclave txn "if value $p/key = third then put $p/txn done add $p/sum 2"
    conclave decide "$p/decision" yes
    lease=$(conclave lease grant 24h --delay 1m)
    conclave put "$p/ephemeral" here --lease "$lease"
    conclave lease keepalive "$lease" --once
    lease=$(conclave lease grant 24h)
    conclave put "$p/revoked" gone --lease "$lease"
    conclave lease revoke "$lease"
    conclave lock "$p/released" --ttl 1h -- true
    claim 1 lock "$p/lock"
    claim 1 lock "$p/lock" # waits
    for _ in 1 2; do claim 1 lock "$p/shared" --shared; done
    for _ in 1 2 3; do claim 1 lock "$p/semaphore" --permits 2; done
    claim 2 lock "$p/one" "$p/two"
    claim 1 lock "$p/forced"
    conclave force-release "$p/forced" --yes 2> /dev/null
    claim 1 elect "$p/election" leads --priority 1
    claim 1 elect "$p/election" waits --priority 5
    since 2 || return 0
    conclave raise "$p/highest" 7
    conclave decide "$p/forgotten" no
    conclave forget "$p/forgotten"
    since 3 || return 0
    member=$((member + 2))
    local learner=(--learner)
    ! since 14 || learner+=(--no-wait) # these nodes never run
    conclave member add "$member@127.0.0.$member:7100" "${learner[@]}"
    conclave member remove "$member" --wait 90s
    conclave member add "$((member + 1))@127.0.0.$((member + 1)):7100" "${learner[@]}"
    since 4 || return 0
    conclave lock "$p/noted" --detach --ttl 24h --note "a note of $p"
    since 5 || return 0
    conclave role set "$p-role" "read,write,lock:$p/" read:filler/
    conclave identity set "$p-user" "$p-role" --quota keys=10,requests=1000
    conclave identity set "$p-revoked" "$p-role"
    conclave identity revoke "$p-revoked"
    conclave credentials new "$p-user" --authority "$CLUSTER_DIR/keys/authority" --out "$CLUSTER_DIR/$p.pem"
    CONCLAVE_CREDENTIALS=$CLUSTER_DIR/$p.pem conclave put "$p/owned" mine
    CONCLAVE_CREDENTIALS=$CLUSTER_DIR/$p.pem claim 1 lock "$p/owned"
    since 7 || return 0
    conclave identity revoke "$p-user" --fingerprint 0123456789abcdef
    conclave identity revoke "$p-removed" --older-than 1d 2> /dev/null
    since 8 || return 0
    conclave role set "$p-saver" backup
    since 9 || return 0
    conclave put "$p/large" "$(seq -s, 300)"
    CONCLAVE_CREDENTIALS=$CLUSTER_DIR/$p.pem conclave put "$p/large" "$(seq -s, 600)"
    conclave put "$p/expires" later --ttl 24h
    conclave put "$p/expired" gone --ttl 1ms
    conclave put --escapes "$p/zero\\x00" byte
    conclave put "$p/lasting" here --lease "$(conclave lease grant 100d)"
    seq -f "put $p/steps/%g x" 40 | conclave txn
    conclave del "$p/steps/1" --until "$p/steps/8"
    since 10 || return 0
    conclave put "$p/anew" first
    redis-cli -e eval "redis.call('del', KEYS[1]) redis.call('set', KEYS[1], 'second')" 1 "$p/anew"
    since 11 || return 0
    start_in_net build/tests/formats/keeper "$p/kept" > "$CLUSTER_DIR/$p.keeper"
    eventually "the kept locks" grep -q ready "$CLUSTER_DIR/$p.keeper"
    kill_process $!
    since 12 || return 0
    conclave put "$p/taken" "$(seq -s, 400)"
    in_net build/tests/formats/brancher begin "$p/taken"
    packs=$(counter 1 node.packs)
    in_net build/tests/formats/packer "$p/packed"
    counter_above 1 node.packs "$packs" || die "the commands were not packed"
    since 13 || return 0
    conclave put "$p/pinned" "$(seq -s, 400)"
    in_net build/tests/formats/brancher pin "$p/pinned"
    CONCLAVE_CREDENTIALS=$CLUSTER_DIR/$p.pem conclave put "$p/emptied" mine
    in_net build/tests/formats/brancher empty "$p/emptied"
}

questions() {
    local p name
    printf '%s\n' 'get --prefix --hex' 'lease list'
    for p in early late; do
        printf '%s\n' "decided $p/decision" "leader $p/election" "queue $p/lock" "queue $p/semaphore"
        for name in lock shared semaphore one two released forced; do echo "holders $p/$name"; done
    done
    ! since 2 || echo 'decided --prefix'
    ! since 3 || echo 'member list'
    ! since 4 || printf '%s\n' locks elections
    ! since 5 || printf '%s\n' 'role list' 'identity list'
    ! since 7 || echo 'identity revocations'
}

# shellcheck disable=SC2034 # read by cluster_init
CLUSTER_KEY=0
cluster_test_begin "$build" udp
has_own_level() { [ "$(node_says level)" -gt "$FORMAT" ]; }
! since 2 || eventually "the feature level" has_own_level
if since 10; then
    printf '[security]\ncredentials = %s\n[users]\nidentity = gateway\n' "$CONCLAVE_CREDENTIALS" > "$CLUSTER_DIR/gateway.ini"
    gateway_start 1 --config "$CLUSTER_DIR/gateway.ini" --endpoints "$ENDPOINTS" --listen off --redis-listen 127.0.0.1:6379
    eventually "the gateway" ends_with 0 PONG redis-cli ping
fi
member=0
write_records early > /dev/null

# From format 2 on, the snapshot gets several parts.
early=$(node_says applied) filler=0
snapshot_is_ready() {
    [ "$(node_says snapshot)" -gt "$early" ] && { ! since 2 || counter_above 1 node.snapshot_deltas 0; }
}
until snapshot_is_ready; do
    put_filler $filler
    filler=$((filler + 20))
    sleep 0.5 # the node writes the snapshot in the background
done
snapshot=$(node_says snapshot)
write_records late > /dev/null
conclave del filler/0 > /dev/null
# A gateway has a short lease, which would expire while a test compares the content.
has_only_long_leases() { conclave lease list -w json | json_is 'all(.leases[]; .ttl_ms >= 3600000)'; }
! since 10 || gateway_stop 1
eventually "the end of short leases" has_only_long_leases
[ "$(node_says snapshot)" = "$snapshot" ] || die "the late records are in the snapshot too"

result=$CLUSTER_DIR/result
mkdir "$result"
questions | lasting_answers | xz -9 > "$result/content.json.xz"
jq -n --arg commit "$commit" --argjson level "$(node_says level)" '{commit: $commit, level: $level}' > "$result/origin.json"
cluster_kill 1
tar c -C "$CLUSTER_DIR/data1" --sort=name --owner=0 --group=0 --numeric-owner . | xz -9 > "$result/data.tar.xz"
if since 3; then
    cluster_start 1
    cluster_wait_leader
    conclave snapshot save "$result/backup" > /dev/null
    xz -9 "$result/backup"
    chmod 644 "$result/backup.xz"
fi
mv "$result" "$STORED"
say "$STORED has $(du -cb "$STORED"/* | awk 'END { print int($1 / 1024) }') KiB"
