#!/usr/bin/env bash
# Performs the routine procedures of the manual from its own text, one after the other, on a secure cluster that the
# released commit has set up. Node 1 is slow to return from each restart. Meanwhile one client writes and watches without
# a pause, and another holds a lock with a short lease. No request may fail, and no lock may be lost.
#
#   tests/upgrade/routine.sh BUILD
# shellcheck disable=SC2034,SC2317 # the pages use the variables and functions
. "$(dirname "$0")/lib.sh"
upgrade_prepare "$1" tests/cluster/canary
. tests/harness/manual.sh
cd "$CLUSTER_DIR" || exit
mkdir host{1,2,3,6}

install_on_hosts() { INSTALLED=$1; } # BUILD

# The node is frozen as soon as it answers, so `systemctl` has returned, and the node has not caught up.
be_slow() {
    touch away
    cluster_signal STOP 1
    { sleep 3 && rm away && cluster_signal CONT 1; } &
}
systemctl() { # ACTION conclave
    if [ "$1" != start ]; then
        [ ! -e away ] || die "node $HOST is stopped while node 1 is away"
        cluster_stop "$HOST"
        echo >> stops
    fi
    [ "$1" != stop ] || return 0
    BIN=$INSTALLED cluster_start "$HOST"
    await_host
    [ "$1 $HOST" != "restart 1" ] || be_slow
}

has_written() { # BYTES
    [ ! -s canary-load.log ] || die "the client has failed: $(cat canary-load.log)"
    has_grown load.sums "$1"
}
follow() { # STOPS COMMAND...: runs the commands that COMMAND prints. They must stop so many nodes
    say "${*:3}"
    : > stops
    "${@:2}" | sed "s/10\.0\.0\./$net/g" > commands
    # shellcheck disable=SC1091
    . ./commands
    equal "$(wc -l < stops)" "$1" "the number of stops"
    [ -z "$LEDGER" ] || eventually "more writes" has_written "$(size_of load.sums)"
}
restart_with() { install_on_hosts "$1" && follow 3 commands_below upgrading 'Restart the nodes'; } # BUILD
prompts_below() { sed -n "/^## $2\$/,/^## /s/^\\$ //p" "$pages/$1.md" | grep ''; } # PAGE HEADING
lines_below() { commands_below "$1" "$2" | sed -n "$3"; } # PAGE HEADING SED-SCRIPT
all_run() { nodes_show ".supports == $1"; } # LEVEL

install_on_hosts "$OLD"
# The released nodes found their cluster by themselves.
BIN=$OLD follow 0 lines_below security 'Set up' 's|^conclave cluster new.*|& --data-dir /var/lib/conclave/data|
    s|conclave cluster init[^&;]*|cluster_wait_leader |; p'
ENDPOINTS=$CONCLAVE_ENDPOINTS
canaries_add "$OLD" load
holder_start "$OLD" printer

former=$RELEASED_LEVEL
follow 0 commands_below upgrading Prepare
follow 0 commands_below upgrading 'Hold the level'
restart_with "$NEW"
nodes_show ".supports > $former and .level == $former" || die "the level is not held: $(levels)"
restart_with "$OLD"
all_run "$former" || die "a node has not gone back"
restart_with "$NEW"
follow 0 prompts_below upgrading Confirm
eventually "the new feature level" level_has_risen

ids='1 2 3'
follow 3 first_commands_of limits
eventually "larger limits" grep -q 'limits have grown' node{1,2,3}.log
follow 3 commands_below limits 'Go back'
for host in 1 2 3; do logs $host 'adopts the cluster.*keys = 2000000'; done

expect 0 conclave cluster extend "6@${net}6:7100"
grep -qx 'bootstrap = off' cluster/node-6/node.ini || die "the new node may found a cluster"
scp cluster/node-6/* "${net}6:/etc/conclave/"
follow 1 commands_below members 'Replace a node'
follow 0 commands_below members 'Update the configurations'

rm -r cluster/node-2
cp cluster/admin/admin.pem former.pem
follow 0 lines_below rotating 'Renew the certificate of a node or a gateway' p
follow 0 lines_below rotating 'Replace the CA' 's/^clients=.*/clients=/; s/^conclave.*/& || die "a step has failed"/; p'
CONCLAVE_CREDENTIALS=former.pem expect 8 conclave get '{load}00' --timeout 2s

eventually "a renewal" holder_has_renewed printer $SECONDS
holder_stop printer
canaries_stop
eventually "a healthy cluster" ends_with 0 healthy conclave status --check
cluster_test_end
