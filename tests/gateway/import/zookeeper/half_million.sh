#!/usr/bin/env bash
# Three nodes with the default limits take half a million znodes, of which one has 200,000 children and another is
# 2,000 levels deep. Then a gateway starts. The test prints the times and the memory of the import and of that start.
#
#   half_million.sh BUILD [ZNODES]
# shellcheck source=tests/gateway/import/zookeeper/lib.sh disable=SC2034
. "$(dirname "$0")/lib.sh"

cpu_ms() { awk -v hertz="$(getconf CLK_TCK)" '{ print int(($14 + $15) * 1000 / hertz) }' "/proc/$1/stat"; } # PROCESS
now_ms() { echo $((${EPOCHREALTIME/[.,]/} / 1000)); }

count=${2:-500000}
children=$((count * 2 / 5)) depth=$((count / 250))
needs_programs /usr/bin/time
cluster_begin "$1"
scripted_start --children $children --depth $depth --leaves $((count - children - depth - 3))
/usr/bin/time --output "$CLUSTER_DIR/time" --format '%e %M %U %S' \
    "$BIN/client/conclave" import zookeeper "$SOURCE" -w json > "$CLUSTER_DIR/report" 2> "$CLUSTER_DIR/said"
read -r seconds kib user system < "$CLUSTER_DIR/time"
say "import of $count znodes: $seconds s, $((kib / 1024)) MiB, CPU time $user + $system s"
reports ".result == \"imported\" and .written == $count"
grep -q __asan_init "$BIN/gateway/import/conclave-import" || [ "$kib" -lt $((64 * 1024)) ] || die "it takes too much memory"

leader=${CLUSTER_PID[$(a_leader)]}
leader_before=$(cpu_ms "$leader") began=$(now_ms)
zookeeper_gateway_start 1 $NEW_PORT '' zookeeper/
# Neither the root, nor /zookeeper and its children, are below /app.
equal "$(new '("count", "/app")')" $((count - 3)) "the znodes that the gateway serves"
say "start of a gateway: $(($(now_ms) - began)) ms, $(awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/${GATEWAY_PID[1]}/status") MiB," \
    "CPU time $(cpu_ms "${GATEWAY_PID[1]}") ms, and $(($(cpu_ms "$leader") - leader_before)) ms in the leader"
equal "$(new '("create", "/app/s-", b"", [(31, "world", "anyone")], 2)')" "$(printf /app/s-%010d $((children + 3)))" "a new znode"
cluster_test_end
