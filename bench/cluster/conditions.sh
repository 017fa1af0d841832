# ./scripts/bench conditions: an acquire when things are less favourable than in the comparison. Sourced by scripts/bench.
# shellcheck shell=bash
#
# The nodes have the default idle policy, and the client sleeps while it waits.

# Prints a line of JSON with the latency of one client, and the rate of many unless the load has a rate of its own.
condition() { # TITLE LOAD-ARGUMENT...
    local load=(cluster_load --warm 0.5 -t "${OPTION[--seconds]:-1}" "${@:2}") one most=null
    bind_leader "${CLUSTER_PID[1]}" "${CLUSTER_PID[@]}"
    one=$("${load[@]}")
    unbind_all
    [[ $* == *--rate* ]] || most=$("${load[@]}" -c 2048)
    json durability="$CLUSTER_DURABILITY" title="$1" one:="$one" most:="$most"
}

conditions_round() ( # DURABILITY
    CLUSTER_IDLE=auto running_cluster udp "$1"
    condition "the same names again and again"
    condition "a new name each time" --mix fresh
    condition "500 requests a second" --rate 250 -c 8
    # shellcheck disable=SC2046 # one argument for each CPU
    busy_neighbours $(allowed_cpus) > /dev/null
    condition "a busy process on each CPU"
)

conditions() {
    take_options "--rounds= --seconds= --markdown=" "$@"
    release_build
    for _ in $(seq "${OPTION[--rounds]:-3}"); do
        conditions_round disk
        conditions_round memory
    done | report conditions | tee "${OPTION[--markdown]:-/dev/null}"
}
