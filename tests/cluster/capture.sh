#!/usr/bin/env bash
# `conclave capture`: tshark shows what a node has sent and received. Each way to end a capture leaves a whole file
# and no pipe, and no reader can stop the node.
#
#   tests/cluster/capture.sh BUILD udp|dpdk open|secure
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_GROUPS=2
[ "$3" = open ] || CLUSTER_SEALED=1
. "$(dirname "$0")/../harness/lib.sh"
needs_programs tshark
tshark=$PWD/tests/dissector/tshark.sh
cluster_test_begin "$1" "$2"
cd "$CLUSTER_DIR" || exit

show() { "$tshark" "$BIN" "$@"; } # FILE ARGUMENT...
logged() { grep -c -- "$2" "node$1.log" || true; }                          # NODE TEXT
is_capturing() { [ "$(logged "$1" 'capture: writing')" -gt "$(logged "$1" 'capture: ended')" ]; } # NODE
is_at_rest() { ! is_capturing "$1"; }
has_line() { grep -qE -- "$1" shown || die "no line has '$1' in: $(head -n 100 shown)"; }
begin_capture() { # NODE FILE OPTION...: sets $capture
    eventually "the last capture to end" is_at_rest "$1"
    rm -f "$2"
    "$BIN/client/conclave" capture "data$1" "$2" --duration 10m -w json "${@:3}" > "$2.json" 2> "$2.log" &
    capture=$!
    eventually "the capture to begin" test -s "$2"
}
has_ended_by() { # FILE REASON
    [ "$(jq -r .ended_by "$1.json")" = "$2" ] && [ "$(jq .bytes "$1.json")" = "$(stat -c %s "$1")" ] ||
        die "$1 has $(stat -c %s "$1") bytes, and has not ended by $2: $(cat "$1.json" "$1.log")"
}
no_pipes() { [ -z "$(find data? -name 'capture*')" ] || die "a pipe is left: $(find data? -name 'capture*')"; }

say "an acquire, its append and its reply"
captures=()
for node in 1 2 3; do
    begin_capture $node $node.pcapng
    captures+=("$capture")
done
expect 8 conclave capture data1 second.pcapng
conclave lock nightly-backup --ttl 10m -- true
conclave status > /dev/null || true # asks both groups
[ "$2" = udp ] || eventually "an answer to ping" in_net ping -c 1 -W 1 10.77.0.1 > /dev/null
kill -TERM "${captures[@]}"
for capture in "${captures[@]}"; do wait "$capture"; done
no_pipes
has_ended_by 1.pcapng signal
[ "$(stat -c %a 1.pcapng)" = 600 ] && [ "$(jq .dropped 1.pcapng.json)" = 0 ] || die "$(ls -l 1.pcapng; cat 1.pcapng.json)"
cat {1,2,3}.pcapng > all.pcapng
show all.pcapng -o udp.check_checksum:TRUE -o ip.check_checksum:TRUE -T fields -E separator='|' -e frame.interface_name \
    -e frame.packet_flags_direction -e ip.src -e udp.srcport -e ip.dst -e udp.dstport -e _ws.col.Info -e _ws.malformed > shown
[ "$(wc -l < shown)" = "$(jq -s 'map(.frames) | add' {1,2,3}.pcapng.json)" ] || die "tshark counts other frames"
lacks -v '|$' shown || die "these frames are malformed"
first=$(endpoint 1)
for port in "${first#*:}" $((${first#*:} + 1)); do
    has_line "^[a-z_]+0?\|0x0*1\|[0-9.]+\|[0-9]+\|${first%:*}\|$port\|"
    has_line "^[a-z_]+0?\|0x0*2\|${first%:*}\|$port\|"
done
[ "$2" = udp ] || has_line '^net_af_packet0\|0x0*2\|10.77.0.1\|.*Echo \(ping\) reply'
if [ "$3" = open ]; then
    has_line '\|0x0*1\|.*request acquire "nightly-backup"'
    has_line '\|0x0*2\|.*append term=.* acquire "nightly-backup"'
    has_line '\|0x0*2\|.*reply acquire "nightly-backup": ok token='
else
    has_line 'sealed inward'
    lacks -qa nightly-backup all.pcapng || die "the capture of a secure cluster has the lock's name"
fi

say "limits of time and size"
while [ ! -e enough ]; do put_values 500 > /dev/null 2>&1 || true; done &
writer=$!
install -m 644 /dev/null timed.pcapng
conclave capture data1 timed.pcapng --duration 200ms -w json > timed.pcapng.json 2> timed.pcapng.log
has_ended_by timed.pcapng time
[ "$(stat -c %a timed.pcapng)" = 600 ] || die "others can read a capture that has replaced a file"
begin_capture 1 sized.pcapng --size 1
wait $capture
has_ended_by sized.pcapng size
bytes=$(stat -c %s sized.pcapng)
[ "$bytes" -le $((1 << 20)) ] && [ "$bytes" -gt 1040000 ] || die "a capture of 1 MiB has $bytes bytes"
[ "$(show sized.pcapng --disable-protocol udp | wc -l)" = "$(jq .frames sized.pcapng.json)" ] || die "tshark counts other frames"

say "readers that stop, leave or are killed"
begin_capture 1 paused.pcapng --strict
kill -STOP $capture
eventually "frames to be left out" counter_above 1 port.capture_drops 0
kill -CONT $capture
kill -TERM $capture
! wait $capture || die "a strict capture with a gap has succeeded"
grep -q 'lacks [1-9][0-9]* frames\|may lack frames' paused.pcapng.log || die "no warning: $(cat paused.pcapng.{json,log})"
conclave capture data1 - --duration 10m | head -c 100 > /dev/null
expect 1 conclave capture data1 /dev/full
no_pipes
begin_capture 1 killed.pcapng
kill -KILL $capture
wait $capture 2> /dev/null || true
eventually "the node to notice" is_at_rest 1
touch enough
wait $writer

say "a node that stops, and mistakes"
begin_capture 1 last.pcapng # replaces the pipe that was left
cluster_stop 1
wait $capture
has_ended_by last.pcapng node
[ ! -s last.pcapng.log ] || die "$(cat last.pcapng.log)"
expect 10 conclave capture . x.pcapng
expect 10 conclave capture data2/group-1 x.pcapng
expect 2 conclave capture data2 x.pcapng --duration 2h
echo precious > data2/capture
expect 1 conclave capture data2 x.pcapng
mv data2/capture older.pcapng
if [ "$3" = secure ]; then # it waits for 5 s
    expect 7 conclave capture data1 older.pcapng
fi
[ "$(cat older.pcapng)" = precious ] && [ ! -e x.pcapng ] || die "a failed capture has changed a file"
no_pipes
cluster_test_end
