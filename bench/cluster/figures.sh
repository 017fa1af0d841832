# ./scripts/bench figures: the latency of one client, next to what disk and network take alone; sourced
# by scripts/bench.
# shellcheck shell=bash disable=SC2034

# Measures one setting with a new cluster, and adds a line of JSON to $FIGURES.
figures_of_setting() ( # PORT DURABILITY DRIVER LINKS library|bare
    local floor pairs own=()
    CLUSTER_LINKS=$4 # for cluster_init
    release_cluster "$1" "$2" "$3"
    if [ "$2" = disk ]; then
        "$BIN/bench/floor_disk" "$CLUSTER_DIR" -n 2000 -w json
    else
        cluster_pingpong -w json
    fi > "$CLUSTER_DIR/floor.json"
    floor=$(< "$CLUSTER_DIR/floor.json")
    start_nodes
    [ "$4" != memif ] || own=(-l 10.77.0.100:7100 --eal "$(cluster_eal 0)" --device "$(cluster_devices 0)")
    [ "$5" = library ] || own+=(--bare)
    bind_leader "$(cluster_leader_process)" "${CLUSTER_PID[@]}"
    pairs=$(in_net "$BIN/bench/pairs" -e "$ENDPOINTS" -n 10000 -w json "${own[@]}")
    record port="$1" durability="$2" driver="$3" links="$4" client="$5" pairs:="$pairs" floor:="$floor"
)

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
    new_figures figures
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
    report figures < "$FIGURES"
}
