# ./scripts/bench redis: starts Redis for redis_clients.py, which does the rest. Sourced by scripts/bench.
# shellcheck shell=bash

beside_redis() {
    take_options "--rounds= --seconds= --build=" "$@"
    command -v redis-benchmark > /dev/null && pkg-config --exists hiredis ||
        die "Redis or its C library is missing: run ./scripts/setup --group peers"
    release_build
    "$BIN/bench/load" --drivers | grep '^redis' > /dev/null ||
        die "$BIN was configured before hiredis was installed: remove it, and try again"
    trap peer_stop EXIT
    peer_start redis disk
    say "Redis $(peer_settings redis disk); Conclave: 3 nodes, defaults"
    python3 bench/cluster/redis_clients.py --redis "$PEER_ENDPOINTS" --build build-release "$@"
}
