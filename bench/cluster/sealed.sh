# ./scripts/bench sealed: what security costs. Sourced by scripts/bench.
#
# The speed of the machine changes by more than security costs. So for throughput and latency an open and a sealed
# cluster run side by side and take short turns, and each is frozen during the other's.
# shellcheck shell=bash

# sealed_row WORDS FORMAT: reads pairs of figures, the open one first.
sealed_row() {
    jq -rs 'def at(share): sort | (.[(length - 1) * share | floor] + .[(length - 1) * share | ceil]) / 2;
        [(map(.[0]), map(.[1]), map(.[1] - .[0]) | at(0.5)), (map(.[1] / .[0]) | at(0.5), at(0.25), at(0.75))] | @tsv' |
        awk -v words="$1" -v f="$2" \
            '{printf "  %-42s %9" f " %9" f " %+10" f " %6.2f %6.2f - %.2f\n", words, $1, $2, $3, $4, $5, $6}'
}

# sealed_lives FUNCTION: the function starts a cluster and prints one figure.
sealed_lives() {
    local round open sealed
    for round in $(seq "${OPTION[--rounds]:-10}"); do
        if ((round % 2)); then open=$("$@"); fi
        sealed=$(CLUSTER_SEALED=1 "$@")
        if ! ((round % 2)); then open=$("$@"); fi
        echo "[$open, $sealed]"
    done
}

sealed_cluster() { # PORT DURABILITY
    release_cluster "$1" "$2" net_af_packet
    cluster_start 1 2 3
    cluster_wait_settled
}
middle() { sort -g | awk '{ all[NR] = $1 } END { print all[int((NR + 1) / 2)] }'; }

# sealed_side PORT DURABILITY FUNCTION ARGUMENT...: a cluster that runs the function for each line of input.
sealed_side() {
    # shellcheck disable=SC2034 # for cluster_init
    CLUSTER_KEY=$BASHPID
    # shellcheck disable=SC2034
    [ "$1" = udp ] || CLUSTER_LINKS=memif
    sealed_cluster "$1" "$2" < /dev/null > /dev/null
    shift 2
    local figure=ready
    while cluster_signal STOP 1 2 3 && echo "$figure" && read -r; do
        cluster_signal CONT 1 2 3
        figure=$(bind_leader "$(cluster_leader_process)" "${CLUSTER_PID[@]}" && "$@")
    done
}

sealed_ask() { # SIDE
    local figure
    echo >&"${SEALED_ASK[$1]}"
    read -r figure <&"${SEALED_ANSWER[$1]}" || die "a measurement failed"
    echo "$figure"
}

# sealed_turns SIDE-ARGUMENT...: four pairs of figures from each pair of clusters.
sealed_turns() {
    local pipe=$PWD/build-release/sealed.pipe side round ask answer sides figures
    for _ in $(seq "${OPTION[--rounds]:-10}"); do
        for side in 0 1; do
            rm -f "$pipe".*
            mkfifo "$pipe.ask" "$pipe.answer"
            (CLUSTER_SEALED=${side#0} sealed_side "$@") < "$pipe.ask" > "$pipe.answer" &
            sides[side]=$!
            exec {ask}> "$pipe.ask" {answer}< "$pipe.answer"
            SEALED_ASK[side]=$ask SEALED_ANSWER[side]=$answer
            read -r <&"$answer" || die "a cluster did not start"
        done
        for round in 1 2 3 4; do
            for side in $((round % 2)) $((1 - round % 2)); do figures[side]=$(sealed_ask "$side"); done
            echo "[${figures[0]}, ${figures[1]}]"
        done
        for side in 1 0; do
            ask=${SEALED_ASK[side]} answer=${SEALED_ANSWER[side]}
            exec {ask}>&- {answer}<&-
            wait "${sides[side]}" 2> /dev/null
        done
    done
    rm -f "$pipe".*
}

# The client may use any CPU.
sealed_throughput() { # IN-FLIGHT
    taskset -pc "${CPUS_BEFORE[-1]% *}" $BASHPID > /dev/null
    OPTION[--seconds]=0.2
    library_rate -c "$1"
}

sealed_latency() { library_latency 2> /dev/null; }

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
    take_options "--rounds= --part= --clients= --mix=" "$@"
    local parts=${OPTION[--part]:-throughput,latency,failover,crowd} durability in_flight
    release_build
    say "medians of ${OPTION[--rounds]:-10} pairs of clusters; the client and three nodes share $(nproc) cores"
    printf '  %-42s %9s %9s %10s %6s %13s\n' '' open sealed difference ratio quartiles
    for durability in disk memory; do
        for in_flight in 64 512; do
            [[ $parts != *throughput* ]] || sealed_turns udp $durability sealed_throughput $in_flight |
                sealed_row "${OPTION[--mix]:-put}/s, $durability, $in_flight in flight" .0f
        done
    done
    [[ $parts != *latency* || $(id -u) != 0 ]] || sealed_turns dpdk memory sealed_latency |
        sealed_row "acquire over net_memif, p50 in us" .1f
    [[ $parts != *failover* ]] || sealed_lives sealed_failover | sealed_row "failover with profile fast, ms" .1f
    OPTION[--rounds]=1 # the handshakes take a minute
    [[ $parts != *crowd* ]] || sealed_lives sealed_crowd |
        sealed_row "${OPTION[--clients]:-10000} clients return after a restart, ms" .0f
}
