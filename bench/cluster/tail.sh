# ./scripts/bench tail: tail.py does the work. Sourced by scripts/bench.
# shellcheck shell=bash

tail_latency() {
    take_options "--rounds= --seconds= --only= --markdown=" "$@"
    release_build
    python3 bench/cluster/tail.py --build build-release "$@"
}
