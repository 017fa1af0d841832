#!/usr/bin/env bash
# In the Byzantine mode, the advice can be followed, the members are listed, and the alerts have their metrics.
#
#   tests/monitor/byzantine.sh BUILD udp
export CLUSTER_BFT=1
. "$(dirname "$0")/../harness/lib.sh"
. tests/monitor/lib_prometheus.sh
cluster_test_prepare "$1" "$2"
printf '\n[status]\nlisten = %s\n' "$(status_address 1)" >> "$CLUSTER_DIR/node1.ini"
can_be_followed() { # FILE
    lacks -E -- '--first-start|cluster extend|conclave member|than half' "$1" || die "this advice is for Raft"
}

say "a node waits for the others"
cluster_start 1
eventually "status to say so" ends_with 0 'starts when all its nodes run' conclave -e "$(endpoint 1)" status
can_be_followed "$CLUSTER_DIR/said"
logs 1 'starts only when all its nodes run'
can_be_followed "$CLUSTER_DIR/node1.log"

say "the members"
cluster_start 2 3 4
eventually "a first write" ends_with 0 version conclave put started 1
lists() { # STATES [OPTION...]: node 1 is asked, and has its address
    conclave member list -w json "${@:2}" > "$CLUSTER_DIR/said" &&
        json_is '.members | map(.node) == [1, 2, 3, 4] and
            all(.role == "voter") and .[0].address == $address and (map(.state) | sort | join(" ")) == $states' \
            --arg states "$1" --arg address "$(endpoint 1)" "$CLUSTER_DIR/said"
}
lists_with_pipe() { lists "$1" --credentials <(cat "$CONCLAVE_CREDENTIALS"); }
eventually "four members" lists "leads works works works"
eventually "the same with credentials from a pipe" lists_with_pipe "leads works works works"
expect 0 conclave identity revoke conclave://0xc0c1/node/9
grep -q 'only a new cluster' "$CLUSTER_DIR/said" || die "no warning: $(cat "$CLUSTER_DIR/said")"

say "the rules and the dashboard use only metrics that exist"
fetch 1 /metrics > "$CLUSTER_DIR/metrics"
used=$(cat "$RULES" "$DASHBOARD" | grep -o 'conclave_[a-z_]*' | sort -u | grep -Ev '_gateway_|_raft_')
for metric in $used; do
    family=${metric%_bucket}
    grep -q "^# TYPE ${family%_count} " "$CLUSTER_DIR/metrics" || die "this mode lacks $metric"
done
is_measured() { # HISTOGRAM
    conclave put measured 1 > /dev/null && port_has_answer 1 /metrics 200 "^conclave_$1_seconds_count.* [1-9]"
}
for histogram in write disk; do eventually "a duration of a $histogram" is_measured $histogram; done

say "a member is down"
cluster_kill 4
eventually "a silent member" lists "leads silent works works" -e "$(endpoint 1)"
cluster_test_end
