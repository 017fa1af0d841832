#!/usr/bin/env bash
# `conclave qualify` on sound hosts: each kind of cluster works, or is refused with a sentence.
#
#   tests/cluster/qualify.sh BUILD PORT CASE
#
# The variables CONCLAVE, CONCLAVED and BENCH can name installed programs.
# shellcheck source=tests/cluster/qualify_lib.sh
. "$(dirname "$0")/qualify_lib.sh"

stamp_of() { find "$1" -printf '%p %s %T@ %C@\n' | sort; }
node_start() { # HOST...
    local i
    for i in "$@"; do
        rm -f "$CLUSTER_DIR/node$i.log"
        start_on_host "$i" "$CONCLAVED" --config "$CLUSTER_DIR/node$i.ini" 2> "$CLUSTER_DIR/node$i.log"
        HELPERS="$HELPERS $!"
        eventually "node $i to start" grep -qs memory "$CLUSTER_DIR/node$i.log"
    done
}
# shellcheck disable=SC2086 # a list
node_stop() { kill $HELPERS && wait $HELPERS && HELPERS=''; }
refuses() { # STATUS PATTERN OPTION...
    ends_with "$1" "$2" on_host 1 "$CONCLAVE" qualify "${@:3}" || die "no refusal with '$2': $(cat "$CLUSTER_DIR/said")"
}

# The data directories: one has data, one is a mount point, and one does not exist, nor does its parent.
case_plain() {
    hosts_create "$1" "$2" 3
    node_start 1 && node_stop
    small_disk 2 64
    sed -i 's|data3|missing/data3|' "$CLUSTER_DIR/node3.ini"
    local before
    before=$(stamp_of "$CLUSTER_DIR/data1" && stamp_of "$CLUSTER_DIR/data2")
    qualify_start 1 2
    OPTIONS=(--time 10m) # the shortest counts
    qualify_start 3 && qualify_ends '0|15' 1 2 3
    all_are_sound
    [ "$before" = "$(stamp_of "$CLUSTER_DIR/data1" && stamp_of "$CLUSTER_DIR/data2")" ] || die "a data directory has changed"
    [ ! -e "$CLUSTER_DIR/missing" ] || die "a data directory was created"
    reports 1 "it measured the right disks" '[.hosts[].directory | split("/")[-1][:5]] == ["data1", "data2", "quali"]'
    grep -q '<svg class="curve"' "$CLUSTER_DIR/1.html" || die "the page has no plot"
    grep -q 'step 6 of 7: measuring locks' "$CLUSTER_DIR/3.log" || die "there was no progress"
}

case_refusals() {
    hosts_create "$1" "$2" 1
    local config=$CLUSTER_DIR/node1.ini other=$CLUSTER_DIR/other.ini
    node_start 1
    refuses 8 'A node is running with the data directory' --config "$config"
    sed 's|data1|other|; s|--file-prefix |&other|' "$config" > "$other"
    refuses 8 'another process uses this port\|is running on port 10.78.0.1:7100' --config "$other"
    node_stop
    if [[ $PORT != udp* ]]; then
        ip addr add 10.78.0.1/24 dev br0
        refuses 8 'Another machine or node has the address of 10.78.0.1' --config "$config"
    fi
    refuses 2 'config FILE is missing'
    refuses 2 'nowhere.ini' --config nowhere.ini
    refuses 1 'Give --html another file' --config "$config" --html "$CLUSTER_DIR/nowhere/report.html"
    refuses 1 'Give --html another file' --config "$config" --html "$CLUSTER_DIR"
    refuses 1 'Give --html another file' --config "$config" --html "$CLUSTER_DIR/nowhere/"
    sed 's|data1|node1.ini/data|' "$config" > "$other"
    refuses 1 'not a directory that this user can write to' --config "$other"
    sed 's|7100|&,2@no-such-host.invalid:7100|' "$config" > "$other"
    refuses 1 'no-such-host.invalid does not resolve' --config "$other" --wait 1s
    configure_host 1 '[topology]\nport = 1023\nconsensus = 1023\nwal = 1023'
    refuses 1 'Cannot start a thread on CPU 1023' --config "$config"
}

case_alone() {
    MORE='[node]\ndurability = memory'
    hosts_create "$1" "$2" 1
    ends_with '0' 'These hosts' on_host 1 "$CONCLAVE" qualify --config "$CLUSTER_DIR/node1.ini" --time 1s ||
        die "$(cat "$CLUSTER_DIR/said")"
    grep -q '^  1 to 1, acquire  .* us' "$CLUSTER_DIR/said" || die "no locks: $(cat "$CLUSTER_DIR/said")"
}

case_nine() {
    MORE='[topology]\nidle = sleep\n[limits]\nsessions = 64\nwatches = 64' OPTIONS=(--time 15s --wait 60s)
    hosts_create "$1" "$2" 9
    qualify_all '0|15' && all_are_sound
}

case_split() {
    local cpu
    cpu=$(allowed_cpus | tail -1)
    GROUPS_COUNT=2 MORE="[topology]\nthreads = separate\nport = $cpu\nconsensus = $cpu\nwal = $cpu\n[wal]\nsubmit = worker"
    hosts_create "$1" "$2" 2
    qualify_all '0|15' && all_are_sound
    names 1 locks.groups null 'first of 2 groups'
    reports 1 "the CPU was watched" "any(.figures[]; .what == \"cpu $cpu\")"
}

use_new_cluster() { # OPTION...
    local i
    "$CONCLAVE" cluster new --nodes "$NODES" --dir "$CLUSTER_DIR/keys" --data-dir "$CLUSTER_DIR/data" "$@" > /dev/null
    for i in $(seq "$HOSTS"); do cp "$CLUSTER_DIR/keys/node-$i/node.ini" "$CLUSTER_DIR/node$i.ini"; done
}

# The configurations are now away from their keys, which this command must not need.
case_secure() {
    hosts_create "$1" "$2" 3
    use_new_cluster
    mkdir "$CLUSTER_DIR/tmp"
    TMPDIR=$CLUSTER_DIR/tmp qualify_all '0|15' && all_are_sound
    [ -z "$(ls -A "$CLUSTER_DIR/tmp")" ] || die "temporary keys were left behind"
    lacks -v ' step ' "$CLUSTER_DIR"/?.log || die "there were warnings"
}

case_byzantine() {
    hosts_create "$1" "$2" 4
    use_new_cluster --protocol bft
    qualify_all '0|15'
    finds_no 1 host
    names 1 locks.skipped null 'Byzantine mode'
    reports 1 "the rest was measured" '[.figures[].kind] | unique == ["pause", "round_trip", "write"]'
}

# With the default times. Garbage arrives all the while, and a real client looks for the real cluster.
case_late() {
    OPTIONS=()
    hosts_create "$1" "$2" 3
    local began=$SECONDS
    ip addr add 10.78.0.254/24 dev br0
    python3 - << 'PYTHON' &
import random, socket, time
out = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
random.seed(1)
for _ in range(30000):
    magic = random.choice([b"CNCQ", b"CNC>", b"CNC<", b"CNCL", b""])
    out.sendto(magic + random.randbytes(random.randrange(1600)), (f"10.78.0.{random.randint(1, 3)}", 7100))
    time.sleep(0.004)
PYTHON
    HELPERS=$!
    qualify_start 1 && sleep 30 && qualify_start 3 && sleep 30 && qualify_start 2
    await_step 3 'measuring locks'
    expect 7 "$CONCLAVE" status -e "$(address_of 1),$(address_of 2),$(address_of 3)" --timeout 1s
    qualify_ends '0|15' 1 2 3
    [ $((SECONDS - began)) -lt 120 ] || die "it took $((SECONDS - began)) s"
    reports 1 "the garbage was counted" '.hosts | length == 3 and all(.drops | test("not_for_qualify"))'
    all_are_sound
}

# Alternating runs, with conclave-bench on the switch. Each run has its own leader and placement, and single
# runs differ by a third. So the median ratio counts.
case_bench() {
    ELECTION=300ms OPTIONS=(--time 3s --wait 60s) MORE='[topology]\nidle = sleep'
    # conclave-bench is one more process, so it would suffer more from other programs. Nothing spins for long.
    chrt --rr --pid 1 $$ || skip "needs a real-time priority"
    hosts_create "$1" "$2" 3
    local bench=${BENCH:-$BIN/bench/conclave-bench} ours theirs ratios=() median
    ip addr add 10.78.0.254/24 dev br0
    for _ in $(seq "${PAIRS:-7}"); do
        qualify_all '0|15'
        ours=$(jq '.figures[] | select(.what == "acquire and release").p50_ns / 1000' "$CLUSTER_DIR/1.json")
        node_start 1 2 3
        theirs=$("$bench" -e "$(address_of 1),$(address_of 2),$(address_of 3)" -t 2 --warm 0.2 -w json | jq .operation.p50_us)
        node_stop
        say "acquire and release: $ours us here, $theirs us with conclave-bench"
        ratios+=("$(jq -n "$ours / $theirs")")
    done
    median=$(printf '%s\n' "${ratios[@]}" | jq -s 'sort | .[length / 2 | floor]')
    say "median ratio: $median"
    jq -en "$median > 2 / 3 and $median < 3 / 2" > /dev/null || die "the two do not agree"
}

"case_$3" "$1" "$2"
say "passed"
