# ./scripts/bench soak: full load without a pause. A slow disk or a busy CPU may cost time, but must not
# cause an election. Sourced by scripts/bench.
# shellcheck shell=bash

soak_counter() { # NAME: the sum over all nodes
    conclave counters --all-zero -w json | jq --arg name "$1" '[.nodes[] | .counters[$name]] | add'
}

soak() {
    take_options "--minutes= --only= --split" "$@"
    local minutes=${OPTION[--minutes]:-30} durability=${OPTION[--only]:-disk} seconds=30 clients=256
    local started elections snapshots
    release_build
    SOAK=$PWD/build-release/soak.jsonl
    : > "$SOAK"
    running_cluster udp "$durability"
    elections=$(soak_counter raft.elections_started) snapshots=$(soak_counter node.snapshots)
    say "$minutes minutes of full load, $clients clients, durability $durability; load and three nodes share $(nproc) cores"
    say "$(printf '%6s %10s %10s %10s %10s %10s %10s' minute pairs/s 'p50 us' 'p99 us' 'p99.9 us' elections snapshots)"
    started=$SECONDS
    while [ $((SECONDS - started)) -lt $((minutes * 60)) ]; do
        cluster_load -c $clients --warm 0.2 -t $seconds > "$SOAK.last"
        jq -c --argjson second $((SECONDS - started)) --argjson elections $(($(soak_counter raft.elections_started) - elections)) \
            --argjson snapshots $(($(soak_counter node.snapshots) - snapshots)) \
            '{second: $second, elections: $elections, snapshots: $snapshots} + .' "$SOAK.last" | tee -a "$SOAK" |
            jq -r '[.second / 60, .achieved, .operation.p50_us, .operation.p99_us, .operation.p999_us, .elections, .snapshots] | @tsv' |
            awk '{printf "  %6.1f %10.0f %10.0f %10.0f %10.0f %10d %10d\n", $1, $2, $3, $4, $5, $6, $7}'
    done
    soak_summary "$seconds"
}

soak_summary() { # SECONDS of one measurement
    headline "First and second half, medians of measurements of $1 s"
    statistics 'def row(name): [name, ([.[].achieved] | median | round), ([.[].operation.p50_us] | median | round),
            ([.[].operation.p99_us] | median | round), ([.[].operation.p999_us] | median | round),
            ([.[].operation.p999_us] | max | round)] | @tsv;
        (length / 2 | floor) as $half | (.[:$half] | row("first")), (.[$half:] | row("second"))' "$SOAK" |
        awk 'BEGIN {printf "  %-7s %9s %9s %9s %9s %14s\n", "half", "pairs/s", "p50 us", "p99 us", "p99.9 us", "worst p99.9"}
            {printf "  %-7s %9d %9d %9d %9d %14d\n", $1, $2, $3, $4, $5, $6}'
    say "elections: $(tail -n 1 "$SOAK" | jq .elections); snapshots: $(tail -n 1 "$SOAK" | jq .snapshots); each measurement is a line of ${SOAK#"$PWD"/}"
}
