#!/usr/bin/env bash
# What status and the metrics show about cards, in a secure cluster. Node 1 has a driver with odd texts, node 2 has
# af_packet as it is, and node 3 has a UDP port.
#
#   tests/monitor/cards.sh BUILD dpdk
export CLUSTER_SEALED=1 CLUSTER_LINKS=bridge
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_prepare "$1" dpdk
in_net ip address add 10.77.0.3/24 dev br0
sed -i '/^\[port\]/,$d' "$CLUSTER_DIR/node3.ini"
printf '[status]\nlisten = %s\n' "$(status_address 1)" >> "$CLUSTER_DIR/node1.ini"
with_driver() { ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 LD_PRELOAD=$BIN/tests/monitor/libtalkative_driver.so "$@"; }
with_driver cluster_start 1
cluster_start 2 3
cluster_wait_leader

status_shows() { conclave status "${@:2}" > "$CLUSTER_DIR/said" 2>&1 && grep -Eq -- "$1" "$CLUSTER_DIR/said"; } # PATTERN OPTION...
status_is() { conclave status -w json "${@:2}" 2> /dev/null | json_is "$1"; } # FILTER OPTION...

say "status shows what each driver knows, as text"
eventually "the facts" status_shows '^10.77.0.1:7100 .* speed=10G firmware=1\.2 "a\\+b"\?\?\[2J\?$'
eventually "the kernel's speed" status_shows '^10.77.0.2:7100 .* speed=10G$'
eventually "nothing for UDP" status_shows '^10.77.0.3:7100 .* version=[0-9.]+$'
eventually "a table" status_shows 'VERSION +SPEED +FIRMWARE$' -w table
eventually "JSON" status_is '.cards[1] == {node: 2, link: "net_af_packet0", driver: "net_af_packet", speed_mbps: 10000,
    fec: null, pause: null, firmware: null} and (.cards | length) == 2 and (.nodes[0] | has("speed") or has("group") | not)'

say "--cards adds the counters"
eventually "the last counter" status_shows '^10.77.0.1:7100 net_af_packet0 counter_29 29$' --cards
eventually "a real counter" status_shows '^10.77.0.2:7100 net_af_packet0 rx_good_packets [1-9]' --cards
eventually "the note" status_shows '10.77.0.3:7100 does not tell about its cards: it has no DPDK port' --cards
lacks -q counter_0 "$CLUSTER_DIR/said" || die "a counter that is zero is shown"
eventually "all counters" status_is '.cards[0].counters | length == 30 and .counter_0 == 0 and .["\"} 1?"] == 1' --cards

say "the metrics have the same"
port_answers 1 /metrics 200 '^conclave_card_statistic\{link="net_af_packet0",name="counter_29"\} 29$'
for line in 'conclave_card_speed_bytes{link="net_af_packet0"} 1250000000' \
    'conclave_card_statistic{link="net_af_packet0",name="\"} 1?"} 1' \
    'conclave_card_info{link="net_af_packet0",driver="net_af_packet",firmware="1.2 \"a\\b\"??[2J?",fec="",pause=""} 1'; do
    grep -qxF "$line" "$CLUSTER_DIR/said" || die "the metrics lack $line"
done
promtool check metrics < "$CLUSTER_DIR/said"

say "without the permission monitor, status works as before"
conclave credentials new guest --authority "$CLUSTER_DIR/keys/authority" --out "$CLUSTER_DIR/guest.pem" > /dev/null
conclave role set reader read:a > /dev/null
conclave identity set guest reader > /dev/null
export CONCLAVE_CREDENTIALS=$CLUSTER_DIR/guest.pem
eventually "the refusal" status_shows '10.77.0.1:7100 does not tell about its cards: that needs the permission monitor' --cards
eventually "a status without cards" status_is '(has("cards") | not) and all(.nodes[]; .reachable)'

say "a card that the host uses needs take_over, and a longer queue than the default"
eal="--no-huge -m 96 --no-shconf --no-pci --no-telemetry --vdev net_ring0"
with_driver ends_with 1 "The host uses net_ring0 .* turn on --take-over.$" conclave get a --eal "$eal" --address 10.77.0.9
cluster_stop 1 2 3
lacks "was denied" "$CLUSTER_DIR"/node?.log || die "status has filled the audit trail"
lacks "default receive queue" "$CLUSTER_DIR/node2.log" || die "a virtual device has no queue to lengthen"
sed -i "/^device = /d; s/^eal = .*/eal = $eal/" "$CLUSTER_DIR/node2.ini"
with_driver ends_with 1 'the host uses net_ring0 .*\[port\] take_over' in_net "$BIN/dataplane/conclaved" --config "$CLUSTER_DIR/node2.ini"
echo 'take_over = on' >> "$CLUSTER_DIR/node2.ini"
with_driver cluster_start 2
logs 2 "warning .* Set .port. rx_descriptors = 2048"
cluster_test_end
