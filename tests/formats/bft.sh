#!/usr/bin/env bash
# The stored directories, voters' keys and backup of a cluster in the Byzantine mode still open. With `write`, this makes them.
#
#   tests/formats/bft.sh BUILD FORMAT [write [BUILD...]]
#
# The command line of each further build also saves a backup.
export CLUSTER_BFT=1 CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
stored=$PWD/tests/formats/bft/$2.tar.xz
umask 077
cluster_test_prepare "$1" udp
cd "$CLUSTER_DIR" || exit
FORMAT=$2
early_content() { conclave get early && { [ "$FORMAT" -lt 13 ] || conclave get --prefix more/; }; }
content() { early_content && conclave get late && conclave holders held -w json | jq -c '[.. | .token? // empty]'; }
has_highest_level() { conclave upgrade status -w json | json_is '.nodes[] | .level > 0 and .level == .supports'; }

if [ "${3:-}" = write ]; then
    cluster_start 1 2 3 4
    eventually "the highest feature level" has_highest_level
    conclave put early 1
    conclave lock held --detach --ttl 24h
    conclave put more/large "$(seq -s, 1000)"
    conclave put more/expires later --ttl 24h
    conclave put more/leased here --lease "$(conclave lease grant 100d)"
    for name in taken pinned; do conclave put $name "$(seq -s, 400)"; done
    "$BIN/tests/formats/brancher" begin taken
    "$BIN/tests/formats/brancher" pin pinned
    "$BIN/tests/formats/brancher" pausable
    conclave snapshot save backup
    for build in "${@:4}"; do
        BIN=$build conclave snapshot save "backup-by-$("$build/client/conclave" --version | cut -d ' ' -f 2)"
    done
    conclave put late 2
    content > content
    cluster_kill 1 2 3 4
    tar -cJSf "$stored" --owner 0 --group 0 --exclude ticket-keys data? keys/node-?/voter.key keys/voters.pem backup* content
    exit
fi

tar -xf "$stored"
sed -i '/BEGIN CONCLAVE VOTERS/,$d' "$CONCLAVE_CREDENTIALS"
cat keys/voters.pem >> "$CONCLAVE_CREDENTIALS"
cluster_start 1 2 3 4
content | diff content - || die "the content has changed"
conclave put after 3 > /dev/null
await_health # which includes that the stored votes are valid

without_leases() { sed 's/ lease=[0-9]*/ lease/'; } # a restore gives them new numbers
for backup in backup*; do
    cluster_stop 1 2 3 4
    rm -r data?
    expect 0 conclave snapshot restore "$backup" --config node1.ini --lock-delay 0s --keep-credentials
    cluster_start 1 2 3 4
    diff <(head -n -2 content | without_leases) <(early_content | without_leases) || die "$backup has other keys"
done
cluster_test_end
