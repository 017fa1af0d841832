# ./scripts/bench core: what one core of a leader can do when nothing else shares it. Sourced by scripts/bench.
# shellcheck shell=bash
#
# All three stages of the leader have one CPU, and the followers and the client share the others. On a small machine
# those cannot keep the leader busy. So it sleeps when it has no work, and its CPU time gives the rate of a full core.
# That time includes the kernel's work for its datagrams.

core_runs() ( # DURABILITY: prints a line of JSON for each round
    export CLUSTER_IDLE=sleep
    running_cluster udp "$1"
    local leader result
    leader=$(cluster_leader_process)
    bind_leader "$leader" "${CLUSTER_PID[@]}"
    for _ in $(seq "${OPTION[--rounds]:-5}"); do
        result=$(cluster_load -c 1024 --pids "$leader" --warm 0.2 -t "${OPTION[--seconds]:-1}")
        json durability="$1" "$result"
    done
    [ "$(cluster_leader_process)" = "$leader" ] || die "the leader has changed; run it again"
)

one_core() {
    take_options "--rounds= --seconds= --markdown=" "$@"
    [ "$(nproc)" -gt 1 ] || die "this benchmark needs two CPUs"
    release_build
    { core_runs disk; core_runs memory; } | report core | tee "${OPTION[--markdown]:-/dev/null}"
}
