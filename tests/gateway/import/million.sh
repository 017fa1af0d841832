#!/usr/bin/env bash
# A million small keys, each with a revision of its own, move to three nodes with disks within two minutes. The command
# takes less than 48 MiB, which is less than the keys.
#
#   million.sh BUILD [KEYS]
# shellcheck source=tests/gateway/import/lib.sh disable=SC2034
. "$(dirname "$0")/lib.sh"

keys=${2:-1000000} TEST_DURABILITY=disk
needs_programs /usr/bin/time
cluster_begin "$1"
etcd_start 4379
fill /registry/things/ "$keys" 64
/usr/bin/time --output "$CLUSTER_DIR/time" --format '%e %M %U %S' \
    "$BIN/client/conclave" import etcd "$SOURCE" -w json > "$CLUSTER_DIR/report"
read -r seconds kib user system < "$CLUSTER_DIR/time"
say "$keys keys: $seconds s, $((kib / 1024)) MiB, CPU time $user + $system s, $(jq .commits_repeated "$CLUSTER_DIR/report") repeated"
reports ".result == \"imported\" and .written == $keys"
if ! grep -q __asan_init "$BIN/gateway/import/conclave-import"; then
    [ "${seconds%.*}" -lt 120 ] || die "it is too slow"
    [ "$kib" -lt $((48 * 1024)) ] || die "it takes too much memory"
fi
open_gateway_start 1
sides_are_equal /registry/things/a0
cluster_test_end
