#!/bin/sh
# Delays the stop of a node until the cluster can do without it. Kubernetes cannot be told to refuse.
#
#   before_stop.sh SECONDS FIRST-ID NAME NAMESPACE CLUSTER-DOMAIN
#
# Status 1 causes the event FailedPreStopHook: the node stops without the answer yes.
end=$(($(date +%s) + $1)) first_id=$2 id=${POD_NAME##*-}
own=$POD_NAME.$3-nodes.$4.svc.$5:7100 service=$3-stop-check.$4.svc.$5 api=kubernetes.default.svc.$5

may_stop() { conclave member ok-to-stop "$id" "$@"; }
has_leader() { conclave status -e "$own" --require-leader; }

waiting_is_useless() {
    getent hosts "$api" || return 1 # the name server is down, so the next two answers mean nothing
    getent hosts "$service" || return 0 # all nodes are meant to stop
    # The cluster does not use a node without a leader. The second look outlasts an election.
    ! has_leader && sleep 5 && ! has_leader
}

if [ -n "${CONCLAVE_CREDENTIALS:-}" ] && [ ! -e "$CONCLAVE_CREDENTIALS" ]; then exit 1; fi
while true; do
    # Pods that ask together all get a yes. So each asks again, after those with lower ids have stopped.
    may_stop --wait 3s && sleep $((5 * (id - first_id))) && may_stop
    case $? in
    0 | 10) exit 0 ;; # 10: this node is no member
    2 | 8) exit 1 ;;  # the arguments or the credentials are refused
    esac
    waiting_is_useless && exit 0
    [ "$(date +%s)" -lt $end ] || exit 1
    sleep 1
done
