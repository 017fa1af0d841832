#!/usr/bin/env bash
# A node refuses to start beside release 0.7.0, and leaves its directory to that release. After a stop of all nodes,
# the cluster leaves the old level despite a hold and a missing member.
#
#   UPGRADE_FROM=9ae3a60e4fcf tests/upgrade/too_old.sh BUILD open|secure|bft
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_BEFORE_0_8=1
case $2 in
open) CLUSTER_GROUPS=2 ;;
bft) export CLUSTER_BFT=1 ;;
esac
. "$(dirname "$0")/lib.sh"
upgrade_prepare "$1"
[ "$2" != secure ] || cluster_secure "$OLD"
mapfile -t nodes < <(seq "$CLUSTER_NODES")
last=$CLUSTER_NODES
directory=$(data_dir 1)

is_refused_start() { # [CONFIGURATION]
    expect 1 in_net timeout "$CLUSTER_PATIENCE" "$NEW/dataplane/conclaved" --config "${1:-$(cluster_config_file 1)}"
    said 'node [2-4] runs a release before 0.8.0'
    said 'upgrade all nodes to 0.8.0 first, or stop all nodes'
}
contents() { bytes_of "$directory" && find "$directory" -printf '%p %T@ %C@\n' | sort; }

old_start "${nodes[@]}"
cluster_wait_leader
expect 0 old_conclave put kept value
wait_caught_up 1

say "the node writes nothing, and the old release goes on"
cluster_stop 1
before=$(contents)
is_refused_start
if [ "$2" != bft ]; then
    say "a cluster in memory is not told to stop"
    sed '/^durability =/d; s/^\[node\]/&\ndurability = memory/' "$(cluster_config_file 1)" > "$(cluster_config_file 1).memory"
    expect 1 in_net timeout "$CLUSTER_PATIENCE" "$NEW/dataplane/conclaved" --config "$(cluster_config_file 1).memory"
    said 'to 0.8.0 first, one at a time'
    say "a node is also refused if its configuration lists only itself"
    cluster_wait_leader
    sed -E 's/^(nodes = 1@[^ ,]+).*/\1/' "$(cluster_config_file 1)" > "$(cluster_config_file 1).alone"
    lacks '2@' "$(cluster_config_file 1).alone" || die "it lists others"
    is_refused_start "$(cluster_config_file 1).alone"
fi
equal "$(contents)" "$before" "the data directory"
mv "$directory" "$directory.away"
is_refused_start
equal "$(ls -A "$directory")" lock "the files of a new directory"
rm -r "$directory"
mv "$directory.away" "$directory"
old_start 1
expect 0 old_conclave put later value
wait_caught_up 1
cluster_stop "${nodes[@]}"

if [ "$2" != bft ]; then
    say "an old member that appears after the start keeps the level, and is named"
    cluster_start 1
    eventually "node 1 to answer" answers_status 1
    old_start "$last"
    logs 1 "cannot serve while node $last runs a release before 0.8.0"
    counter_is 1 node.levels_proposed 0 || die "node 1 has proposed a level beside an old member"
    cluster_stop 1 "$last"
    for node in "${nodes[@]}"; do expect 0 conclave upgrade hold "$(data_dir "$node")"; done
fi

say "after a stop of all nodes, a majority is enough"
cluster_start "${nodes[@]::last-1}"
await_level 14
prints value conclave get kept
prints value conclave get later

say "an old member that comes too late prevents no start"
eventually "the file" [ -e "$directory/reached-level-14" ]
cluster_stop "${nodes[@]::last-1}"
old_start "$last"
eventually "the old node to answer" answers_status "$last"
cluster_start "${nodes[@]::last-1}"
eventually "a write" ends_with 0 '' conclave put last value
cluster_discard "$last"
cluster_start "$last"
wait_caught_up "$last"
states_equal
cluster_test_end
