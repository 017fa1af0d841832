# ./scripts/bench figures: the latency of one client, next to what disk and network take alone; sourced
# by scripts/bench.
# shellcheck shell=bash disable=SC2034

# Measures one setting with a new cluster, and adds a line of JSON to $FIGURES.
figures_of_setting() { # PORT DURABILITY DRIVER LINKS library|bare
    (
        CLUSTER_LINKS=$4 # for cluster_init
        release_cluster "$1" "$2" "$3"
        if [ "$2" = disk ]; then
            "$BIN/bench/floor_disk" "$CLUSTER_DIR" -n 2000 -w json > "$CLUSTER_DIR/floor.json"
        else
            cluster_pingpong -w json > "$CLUSTER_DIR/floor.json"
        fi
        start_nodes
        local own=()
        [ "$4" != memif ] || own=(-l 10.77.0.100:7100 --eal "$(cluster_eal 0)" --device "$(cluster_devices 0)")
        [ "$5" = library ] || own+=(--bare)
        bind_leader "$(cluster_leader_process)" "${CLUSTER_PID[@]}"
        in_net "$BIN/bench/pairs" -e "$ENDPOINTS" -n 10000 -w json "${own[@]}" > "$CLUSTER_DIR/pairs.json"
        jq -c -n --arg port "$1" --arg durability "$2" --arg driver "$3" --arg links "$4" --arg client "$5" \
            --slurpfile floor "$CLUSTER_DIR/floor.json" --slurpfile pairs "$CLUSTER_DIR/pairs.json" \
            '{port: $port, durability: $durability, driver: $driver, links: $links, client: $client,
              pairs: $pairs[0], floor: $floor[0]}' \
            >> "$FIGURES"
    )
}

# The DRIVER:LINKS of a port. Only the switch (bridge) is also measured with durability disk: the disk
# hides the difference between the others.
figures_settings() { # PORT DURABILITY
    case $1:$2 in
    udp:*) echo "-:loopback" ;;
    dpdk:disk) echo "net_af_packet:bridge net_af_xdp:bridge" ;;
    dpdk:memory) echo "net_af_packet:bridge net_af_packet:mesh net_af_xdp:bridge net_af_xdp:mesh net_af_packet:memif" ;;
    esac
}

figures() {
    take_options "--rounds= --only= --bare --split" "$@"
    local client=${OPTION[--bare]:+bare}
    local rounds=${OPTION[--rounds]:-3} only=${OPTION[--only]:-} ports="dpdk udp" round port durability setting
    if [ "$(id -u)" != 0 ]; then
        say "DPDK ports need root and are left out"
        ports=udp
    fi
    release_build
    FIGURES=$PWD/build-release/figures.jsonl
    : > "$FIGURES"
    local layout='the leader has one CPU alone, all other processes share the rest'
    [ -z "${OPTION[--split]:-}" ] || layout='each stage has a pinned thread'
    say "$(nproc) cores, load $(cut -d' ' -f1 /proc/loadavg); idle = ${CLUSTER_IDLE:-yield}; $layout"
    for round in $(seq "$rounds"); do
        say "round $round of $rounds"
        for port in $ports; do
            for durability in ${only:-disk memory}; do
                for setting in $(figures_settings "$port" "$durability"); do
                    figures_of_setting "$port" "$durability" "${setting%:*}" "${setting#*:}" "${client:-library}"
                    # Only memif is fast enough to show what the library costs.
                    if [ "${setting#*:}" = memif ] && [ -z "$client" ]; then
                        figures_of_setting "$port" "$durability" "${setting%:*}" memif bare
                    fi
                done
            done
            [ -n "$only" ] || failovers "$port" disk default 9 3
        done
    done
    python3 bench/cluster/figures.py "$FIGURES"
}
