#!/usr/bin/env bash
# The lifecycle of a cluster with two groups, under constant load. It begins with the released commit and is upgraded. Three
# nodes become five, two are lost for good, two new ones join, and all addresses change. The clients know only the first
# three addresses. They must lose nothing, see nothing twice, and never wait longer than an election. A backup, restored
# into a second cluster, must equal the state at its revision.
#
#   tests/upgrade/lifecycle.sh BUILD
# shellcheck disable=SC2034 # read by cluster_config
CLUSTER_GROUPS=2
. "$(dirname "$0")/lib.sh"
upgrade_prepare "$1"

ELECTION_MS=2000 # long enough to tell an election from a pause of a busy machine
first=${ENDPOINTS%%,*}
base=$((${first#*:} - CLUSTER_GROUPS))
declare -A AT=([1]=1 [2]=1 [3]=1) # the members, and the last byte of their addresses
address() { echo "127.0.0.${AT[$1]}:$((base + $1 * CLUSTER_GROUPS))"; }
configure() { # NODE...
    local node nodes=''
    CONCLAVE_ENDPOINTS=''
    for node in "${!AT[@]}"; do
        nodes+="${nodes:+, }$node@$(address "$node")"
        CONCLAVE_ENDPOINTS+="${CONCLAVE_ENDPOINTS:+,}$(address "$node")"
    done
    for node in "$@"; do
        cluster_config "$node" "$nodes" | sed "/^profile/a election = ${ELECTION_MS}ms" > "$CLUSTER_DIR/node$node.ini"
    done
}
members_work() { # COUNT
    conclave member list -w json 2> /dev/null | json_is \
        '.members | length == $count and all(.role == "voter" and .state != "silent" and .state != "catches_up")' --argjson count $(($1 * CLUSTER_GROUPS))
}
term() { conclave status -w json 2> /dev/null | jq '[.nodes[].term | numbers] | max | numbers' | grep . || die "no node tells its term"; }
follows() { conclave status -e "$(address "$1")" --require-leader > /dev/null 2>&1; }

configure 1 2 3
old_start 1 2 3
cluster_wait_leader
for prefix in a b; do canaries_add "$NEW" $prefix; done # one for each group

say "upgrading"
for node in 1 2 3; do
    cluster_stop "$node"
    cluster_start "$node"
    eventually "node $node" follows "$node"
done
eventually "the new feature level" members_work 3

say "three nodes become five"
AT[4]=1 AT[5]=1
configure 4 5
cluster_start 4
conclave member add "4@$(address 4)" --wait 90s > /dev/null
conclave member add "5@$(address 5)" --no-wait > /dev/null 2>&1
cluster_start 5
eventually "five voters" members_work 5

conclave member lead 1 > /dev/null
say "nodes 1 and 2 are lost for good, and 6 and 7 replace them"
before=$(term)
cluster_kill 1 2
unset 'AT[1]' 'AT[2]'
AT[6]=1 AT[7]=1
configure 6 7
cluster_start 6 7
conclave member replace 1 --with "6@$(address 6)" --wait 90s > /dev/null
elections=$(($(term) - before)) # more than one if the votes were split
conclave member remove 2 --wait 90s > /dev/null
conclave member add "7@$(address 7)" --wait 90s > /dev/null

say "all addresses change"
has_moved() { [ "$(conclave member list -w json | grep -c "$(address "$1")")" = $CLUSTER_GROUPS ] && members_work 5; }
for node in "${!AT[@]}"; do
    cluster_stop "$node"
    AT[$node]=2
    configure "$node"
    cluster_start "$node"
    eventually "the new address of node $node" has_moved "$node"
done
conclave member list -w table | sed 's/^/  /'

conclave snapshot save "$CLUSTER_DIR/backup" -w json > "$CLUSTER_DIR/backup.json"
for group in 0 1; do wait_commits 100 $group; done # the backup must not be the newest state
canaries_stop
[ "$(jq -sc 'map(.group) | sort' "$CLUSTER_DIR"/canary-*.log)" = '[0,1]' ] || die "one group had no load"
# An election begins after one to two timeouts, and needs a few writes.
longest=$(jq -s 'map(.longest_ms) | max' "$CLUSTER_DIR"/canary-*.log)
[ "$longest" -le $((elections * (2 * ELECTION_MS + ELECTION_MS / 2))) ] || die "a client has waited for $longest ms"
states_equal
highest=$(conclave put '{a}last' 1 -w json | jq .revision)

say "the backup is restored into a second cluster"
cluster_stop "${!AT[@]}"
AT=([11]=3 [12]=3 [13]=3)
configure 11 12 13
conclave snapshot restore "$CLUSTER_DIR/backup" --config "$CLUSTER_DIR/node12.ini" --lock-delay 0s > /dev/null
cluster_start 11 12 13
eventually "the second cluster" members_work 3
for prefix in a b; do
    group=$(jq .group "$CLUSTER_DIR/canary-$prefix.log")
    revision=$(jq ".groups[$group].revision" "$CLUSTER_DIR/backup.json")
    awk -v at="$revision" '$1 <= at { sum[$2] = $3 } END { for (name in sum) print name, sum[name] }' \
        "$CLUSTER_DIR/$prefix.sums" | sort > "$CLUSTER_DIR/expected"
    conclave get "{$prefix}" --prefix -w json | jq -r '.. | objects | select(.value?) | "\(.name) \(.value)"' | sort |
        diff "$CLUSTER_DIR/expected" - || die "group $group differs from its state at revision $revision"
    [ "$(wc -l < "$CLUSTER_DIR/expected")" = 64 ] || die "the backup has too little"
done
[ "$(conclave put '{a}next' 1 -w json | jq .revision)" -gt $((highest + (1 << 20))) ] || die "revisions are not far above $highest"
cluster_test_end
