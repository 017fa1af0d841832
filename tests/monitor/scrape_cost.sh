#!/usr/bin/env bash
# Measures what monitoring costs: the p99 of puts without a status port, with one, and with ten scrapes a second at each
# node. Prints the median and range of the ratios within each round. Use a quiet machine.
#
#   tests/monitor/scrape_cost.sh BUILD [ROUNDS]
# shellcheck disable=SC2034 # read by cluster_config
CLUSTER_IDLE=yield
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_prepare "$1" udp
sed -i 's/^durability = .*/durability = memory/' "$CLUSTER_DIR"/node?.ini

scrape() {
    exec python3 -c 'import http.client, sys, time
while True:
    for address in sys.argv[1:]:
        connection = http.client.HTTPConnection(address)
        connection.request("GET", "/metrics")
        connection.getresponse().read()
    time.sleep(0.1 - time.monotonic() % 0.1)' "$(status_address 1)" "$(status_address 2)" "$(status_address 3)"
}
measure() { # ROUND off|on|scraped
    local node
    for node in 1 2 3; do
        sed -i '/^\[status\]/,$d' "$CLUSTER_DIR/node$node.ini"
        [ "$2" = off ] || printf '[status]\nlisten = %s\n' "$(status_address $node)" >> "$CLUSTER_DIR/node$node.ini"
        rm -rf "$CLUSTER_DIR/data$node"
        cluster_start $node
    done
    cluster_wait_leader
    if [ "$2" = scraped ]; then
        for node in 1 2 3; do port_answers $node /livez 200 ok; done
        scrape &
        CLUSTER_PID[0]=$!
    fi
    "$BIN/bench/load" -d conclave -e "$ENDPOINTS" -m put -c 1 --warm 0.3 -t 1.5 -w json |
        jq -c --arg round "$1" --arg kind "$2" '{$round, $kind, p99: .operation.p99_us, rate: .achieved}'
    cluster_kill "${!CLUSTER_PID[@]}"
}

for round in $(seq "${2:-9}"); do
    for kind in $(shuf -e off on scraped); do measure "$round" "$kind"; done
done | jq -sr 'group_by(.round) | map(INDEX(.kind)) as $rounds | ("on", "scraped") as $kind | ("p99", "rate") as $what
    | $rounds | map(.[$kind][$what] / .off[$what] * 100 | round / 100) | sort
    | "\($kind) / off, \($what): \(.[length / 2 | floor]) (\(first) to \(last))"'
