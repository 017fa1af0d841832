# ./scripts/bench soak: full load without a pause. A slow disk or a busy CPU may cost time, but must not
# cause an election. Sourced by scripts/bench.
# shellcheck shell=bash

soak_counter() { # NAME: the sum over all nodes
    conclave counters --all-zero -w json | jq --arg name "$1" '[.nodes[] | .counters[$name]] | add'
}

soak() {
    take_options "--minutes= --only= --split" "$@"
    local minutes=${OPTION[--minutes]:-30} durability=${OPTION[--only]:-disk} seconds=30 clients=256
    local started elections snapshots result
    release_build
    new_figures soak
    running_cluster udp "$durability"
    elections=$(soak_counter raft.elections_started) snapshots=$(soak_counter node.snapshots)
    say "$minutes minutes of full load, $clients clients, durability $durability; load and three nodes share $(nproc) cores"
    say "$(printf '%6s %10s %10s %10s %10s %10s %10s' minute pairs/s 'p50 us' 'p99 us' 'p99.9 us' elections snapshots)"
    started=$SECONDS
    while [ $((SECONDS - started)) -lt $((minutes * 60)) ]; do
        result=$(cluster_load -c $clients --warm 0.2 -t $seconds)
        record second:=$((SECONDS - started)) elections:=$(($(soak_counter raft.elections_started) - elections)) \
            snapshots:=$(($(soak_counter node.snapshots) - snapshots)) "$result"
        tail -n 1 "$FIGURES" |
            jq -r '[.second / 60, .achieved, .operation.p50_us, .operation.p99_us, .operation.p999_us, .elections, .snapshots] | @tsv' |
            awk '{printf "  %6.1f %10.0f %10.0f %10.0f %10.0f %10d %10d\n", $1, $2, $3, $4, $5, $6, $7}'
    done
    headline "First and second half, medians of measurements of $seconds s"
    report soak < "$FIGURES"
    say "elections: $(tail -n 1 "$FIGURES" | jq .elections); snapshots: $(tail -n 1 "$FIGURES" | jq .snapshots); each measurement is a line of ${FIGURES#"$PWD"/}"
}
