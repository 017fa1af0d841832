# ./scripts/bench sealed: what security costs. Sourced by scripts/bench.
#
# Two clusters differ by more than security does. So the figures of throughput and latency come from many short
# lives of an open and a sealed cluster, which take turns at going first.
# shellcheck shell=bash

# sealed_pairs WORDS FORMAT FUNCTION ARGUMENT...: the function prints one figure.
sealed_pairs() {
    local words=$1 format=$2 round open sealed
    shift 2
    for round in $(seq "${OPTION[--rounds]:-10}"); do
        if ((round % 2)); then open=$("$@"); fi
        sealed=$(CLUSTER_SEALED=1 "$@")
        if ! ((round % 2)); then open=$("$@"); fi
        echo "{\"open\": $open, \"sealed\": $sealed}"
    done | jq -rs 'def median: sort | (.[(length - 1) / 2 | floor] + .[length / 2 | floor]) / 2;
        [(map(.open), map(.sealed), map(.sealed - .open) | median), (map(.sealed / .open) | median, min, max)] | @tsv' |
        awk -v words="$words" -v f="$format" \
            '{printf "  %-42s %9" f " %9" f " %+10" f " %6.2f %7.2f %7.2f\n", words, $1, $2, $3, $4, $5, $6}'
}

sealed_cluster() { # PORT DURABILITY
    release_cluster "$1" "$2" net_af_packet
    cluster_start 1 2 3
    cluster_wait_settled
}
middle() { sort -g | awk '{ all[NR] = $1 } END { print all[int((NR + 1) / 2)] }'; }

sealed_throughput() { # DURABILITY IN-FLIGHT
    sealed_cluster udp "$1"
    for _ in 1 2 3; do library_rate -c "$2"; done | middle
}

sealed_latency() {
    # shellcheck disable=SC2034 # for cluster_init
    CLUSTER_LINKS=memif
    sealed_cluster dpdk memory
    bind_leader "$(cluster_leader_process)" "${CLUSTER_PID[@]}"
    for _ in 1 2 3; do library_latency 2> /dev/null; done | middle
}

sealed_failover() {
    FIGURES=$PWD/build-release/failover.jsonl
    : > "$FIGURES"
    failovers udp memory fast 9 7 2> /dev/null
    jq .ms "$FIGURES" | middle
}

# All nodes are killed and started again. The clients return when there is a leader. They need a whole CPU, so the
# nodes sleep when they have no work.
sealed_crowd() {
    local answer
    CLUSTER_IDLE=sleep CLUSTER_PIN=0 sealed_cluster udp disk
    coproc CROWD { "$BIN/bench/crowd" "$ENDPOINTS" "${OPTION[--clients]:-10000}"; }
    read -r answer <&"${CROWD[0]}"
    for _ in 1 2 3 4 5; do
        cluster_kill 1 2 3 2> /dev/null
        cluster_start 1 2 3
        cluster_wait_leader
        echo >&"${CROWD[1]}"
        read -r answer <&"${CROWD[0]}"
        echo "$answer" >> "$CLUSTER_DIR/crowd"
    done
    middle < "$CLUSTER_DIR/crowd"
}

sealed() {
    take_options "--rounds= --part= --clients=" "$@"
    local parts=${OPTION[--part]:-throughput,latency,failover,crowd} durability in_flight
    release_build
    say "medians of ${OPTION[--rounds]:-10} pairs of clusters; the client and three nodes share $(nproc) cores"
    printf '  %-42s %9s %9s %10s %6s %7s %7s\n' '' open sealed difference ratio lowest highest
    for durability in disk memory; do
        for in_flight in 64 512; do
            [[ $parts != *throughput* ]] ||
                sealed_pairs "puts/s, $durability, $in_flight in flight" .0f sealed_throughput $durability $in_flight
        done
    done
    [[ $parts != *latency* || $(id -u) != 0 ]] || sealed_pairs "acquire over net_memif, p50 in us" .1f sealed_latency
    [[ $parts != *failover* ]] || sealed_pairs "failover with profile fast, ms" .1f sealed_failover
    OPTION[--rounds]=1 # the handshakes take a minute
    [[ $parts != *crowd* ]] || sealed_pairs "${OPTION[--clients]:-10000} clients return after a restart, ms" .0f sealed_crowd
}
