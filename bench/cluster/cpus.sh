# Binds the processes of a cluster to CPUs while one client sends one request at a time; sourced by
# scripts/bench.
# shellcheck shell=bash
#
# If three nodes and a client share two CPUs, the latency of a single request mostly shows how long
# processes wait for a CPU. So the leader gets the first CPU alone, as on a machine of its own. All
# other processes, also the client, share the rest. The other systems are measured in the same way
# (etcd's latency is a fifth lower with it).

# bind_thread CPUS THREAD: also adds the thread and its previous CPUs to CPUS_BEFORE.
bind_thread() {
    CPUS_BEFORE+=("$(taskset -pc "$2" 2> /dev/null | sed 's/.*: //') $2")
    taskset -pc "$1" "$2" > /dev/null 2>&1 || true # the thread may have ended
}

# bind_leader LEADER PROCESS...: the calling shell, and what it starts, shares CPUs with the others.
# Split stages stay where they are.
bind_leader() {
    local leader=$1 process task others
    others=1-$(($(nproc) - 1))
    shift
    CPUS_BEFORE=()
    [ "$(nproc)" -gt 1 ] && [ "${CLUSTER_PIN:-}" != split ] || return 0
    for process in "$@"; do
        for task in /proc/"$process"/task/*; do
            if [ "$process" = "$leader" ]; then bind_thread 0 "${task##*/}"; else bind_thread "$others" "${task##*/}"; fi
        done
    done
    bind_thread "$others" "$BASHPID"
}

unbind_all() {
    local entry
    for entry in "${CPUS_BEFORE[@]}"; do taskset -pc "${entry% *}" "${entry##* }" > /dev/null 2>&1 || true; done
}

# Starts a busy process on each CPU. cluster_remove ends them. If it cannot, they end with the cluster's directory or
# with this shell.
busy_neighbours() { # CPU...
    local cpu
    for cpu in "$@"; do
        # shellcheck disable=SC2016 # for the inner shell
        taskset -c "$cpu" bash -c 'while [ -d "$1" ] && [ -d "/proc/$PPID" ]; do :; done' - "$CLUSTER_DIR" &
    done
}
