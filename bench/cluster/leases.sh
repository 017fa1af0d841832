# ./scripts/bench leases: the CPU time that a million leases take. Each is renewed three times in its TTL,
# and a request renews 128 of them. Sourced by scripts/bench.
# shellcheck shell=bash

leases() {
    take_options "" "$@"
    local count=1000000 ttl=10 rate pids
    rate=$((count * 3 / ttl / 128))
    release_build
    # The log must have room for the entries that arrive while a snapshot of so many leases is written.
    export CLUSTER_LEASES=$((count + 1000)) CLUSTER_IDLE="sleep" CLUSTER_LOG=256MiB CLUSTER_SEGMENT=256MiB
    running_cluster udp memory
    say "$count leases with a TTL of $ttl s, each renewed every third of it, 128 in a request"
    pids=$(commas "${CLUSTER_PID[@]}")
    say "at this rate, with a client that sends the renewals that are due every 50 ms:"
    cluster_load -m renewals --leases $count -c 256 -r $rate --even --together $((rate / 20)) \
        --warm 1 -t 5 --pids "$pids" |
        jq -r '(.server_cpu_us * .achieved / 1e4) as $percent |
            "  CPU time of all three nodes \($percent * 10 | round / 10) % of a core; renewals per second \(.achieved * 128 | round), failed \(.failed), late \(.late)"'
    say "at the highest rate, so that the nodes never wait for work:"
    cluster_load -m renewals --leases $count -c 64 --warm 1 -t 4 --pids "$pids" |
        jq -r --argjson wanted $((count * 3 / ttl)) '(.server_cpu_us / 128 * $wanted / 1e4) as $percent |
            "  renewals per second \(.achieved * 128 | round), p50 \(.operation.p50_us | round) us, p99 \(.operation.p99_us | round) us, failed \(.failed), late \(.late)",
            "  CPU time for \($wanted) renewals per second: \($percent * 10 | round / 10) % of a core for all three nodes, \($percent / 3 * 10 | round / 10) % for each"'
}
