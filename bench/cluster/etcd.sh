# ./scripts/bench etcd: builds and starts etcd for etcd.py, which does the rest. Sourced by scripts/bench.
# shellcheck shell=bash

beside_etcd() {
    take_options "--rounds= --seconds= --only= --keys= --build=" "$@"
    local package durability=${OPTION[--only]:-disk}
    command -v go > /dev/null || die "install Go: etcd and its benchmark tool are built from their sources"
    release_build
    peers_build_etcd
    for package in go.etcd.io/etcd/v3/tools/benchmark ./instant ./latency; do
        go_build bench/peers/etcd -o "$PEERS_BUILD/" $package
    done
    trap peer_stop EXIT
    peer_start etcd "$durability"
    say "etcd $(peer_settings etcd "$durability"); Conclave: 3 nodes, defaults, durability $durability"
    python3 bench/cluster/etcd.py --etcd "$PEER_ENDPOINTS" --tools "$PEERS_BUILD" --build build-release "$@"
}
