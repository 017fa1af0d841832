# Runs a cluster of conclaved processes on this machine; sourced by scripts/demo, scripts/bench and the cluster
# tests.
# shellcheck shell=bash
#
# With port udp, the nodes use loopback, or the address CLUSTER_HOST.
# With port dpdk, they run in a network namespace of their own, and poll
# virtual network devices (veth) through net_af_packet or net_af_xdp. Clients use ordinary sockets there.
# CLUSTER_LINKS says how the nodes are connected:
#   bridge   each node has one veth to a switch
#   mesh     a veth between every two nodes, and one from each node to the clients, like cables between network
#            cards
#   memif    like mesh, but the cables are shared memory, without the kernel. A client can have such a port too,
#            as number 0. Other clients have a veth to each node
# With CLUSTER_SEALED=1 the cluster is secure, and clients are its administrator. CLUSTER_BFT=1 also gives it the Byzantine mode.
# The nodes have bootstrap = on, so they found their cluster by themselves. With CLUSTER_BOOTSTRAP=off they need
# `conclave cluster init`. CLUSTER_BEFORE_0_8=1 leaves out the keys that older releases refuse.
# CLUSTER_IDLE, CLUSTER_SUBMIT and CLUSTER_BEACONS set [topology] idle, [wal] submit and [cluster] beacons.
# With CLUSTER_DEFAULTS=1, threads, Raft and the log have their default settings.
# With CLUSTER_HUGEPAGES=0, DPDK ports neither reserve nor use hugepages.

BIN=${BIN:-$PWD/build}
[ -z "${CLUSTER_BFT:-}" ] || CLUSTER_SEALED=1 CLUSTER_NODES=${CLUSTER_NODES:-4}
CLUSTER_NODES=${CLUSTER_NODES:-3}
CLUSTER_LINKS=${CLUSTER_LINKS:-bridge}
CLUSTER_GROUPS=${CLUSTER_GROUPS:-1}
CLUSTER_HUGEPAGES=${CLUSTER_HUGEPAGES:-1}
CLUSTER_KEY=${CLUSTER_KEY:-$$} # makes ports and names differ from those of other clusters
declare -A CLUSTER_PID

# cluster_init PORT DURABILITY [DRIVER]: creates directories, network and configuration files.
cluster_init() {
    CLUSTER_PORT=$1 CLUSTER_DURABILITY=$2 CLUSTER_DRIVER=${3:-net_af_packet}
    mkdir -p "$BIN"
    CLUSTER_DIR=$(mktemp -d "$BIN/cluster.XXXXXX")
    CLUSTER_NS="" CLUSTER_HUGE=""
    # Below 32768, where the kernel begins to choose ports for clients.
    local i base=$((20000 + CLUSTER_KEY % 12000)) nodes=""
    ENDPOINTS=""
    for i in $(seq "$CLUSTER_NODES"); do
        local at
        if [ "$CLUSTER_PORT" = dpdk ]; then at="10.77.0.$i:7100"; else at="${CLUSTER_HOST:-127.0.0.1}:$((base + i * CLUSTER_GROUPS))"; fi
        nodes="$nodes${nodes:+, }$i@$at"
        ENDPOINTS="$ENDPOINTS${ENDPOINTS:+,}$at"
    done
    export CONCLAVE_ENDPOINTS=$ENDPOINTS
    if [ -n "${CLUSTER_SEALED:-}" ]; then
        "$BIN/client/conclave" cluster new --id 0xc0c1 --nodes "$nodes" --dir "$CLUSTER_DIR/keys" ${CLUSTER_BFT:+--protocol bft} > /dev/null
        export CONCLAVE_CREDENTIALS=$CLUSTER_DIR/keys/admin/admin.pem
        [ -n "${CLUSTER_BFT:-}" ] || cluster_make_secret
    fi
    if [ "$CLUSTER_PORT" = dpdk ]; then cluster_network; fi
    for i in $(seq "$CLUSTER_NODES"); do cluster_config "$i" "$nodes" > "$CLUSTER_DIR/node$i.ini"; done
}

# Gives the authority and the nodes in keys/ a secret, unless `cluster new` has made one.
cluster_make_secret() {
    local secret=$CLUSTER_DIR/keys/authority/cluster.secret node
    [ ! -e "$secret" ] || return 0
    "$BIN/client/conclave" credentials secret "$secret" > /dev/null
    for node in "$CLUSTER_DIR"/keys/node-*; do cp -p "$secret" "$node"; done
}

cluster_namespace() {
    CLUSTER_NS=conclave-$CLUSTER_KEY
    ip netns add "$CLUSTER_NS"
    ip -n "$CLUSTER_NS" link set lo up
}

cluster_network() {
    cluster_namespace
    ip -n "$CLUSTER_NS" link add sink0 type bridge
    "cluster_$CLUSTER_LINKS"
    cluster_hugepages
}

# cluster_veth NUMBER NODE-SIDE OTHER-SIDE: creates a veth pair. A DPDK port will poll its node side.
cluster_veth() {
    # DPDK's af_packet names its fanout group by process id XOR interface index. The same name on two interfaces
    # is an error, so the indices must be far apart: the nodes' process ids are close to each other.
    # gso_max_segs makes the kernel split datagrams that were sent together (UDP_SEGMENT) before the veth.
    # Otherwise af_packet would get only the first one, because it takes frames of one MTU.
    ip -n "$CLUSTER_NS" link add "$2" index $(($1 << 12)) type veth peer name "$3"
    ip -n "$CLUSTER_NS" link set "$3" gso_max_segs 1
    cluster_polled "$2"
}

# The kernel also gets every packet that the node's port polls. The interface belongs to a switch that is down,
# so the kernel drops the packet at once. Otherwise it would first look for a route.
cluster_polled() {
    ip netns exec "$CLUSTER_NS" sysctl -qw "net.ipv6.conf.$1.disable_ipv6=1"
    ip -n "$CLUSTER_NS" link set "$1" master sink0
    ip -n "$CLUSTER_NS" link set "$1" up
}

cluster_bridge() {
    local i
    # Without netfilter and snooping, which take microseconds for each packet.
    ip -n "$CLUSTER_NS" link add br0 type bridge stp_state 0 forward_delay 0 mcast_snooping 0 \
        nf_call_iptables 0 nf_call_ip6tables 0 nf_call_arptables 0
    ip netns exec "$CLUSTER_NS" sysctl -qw net.bridge.bridge-nf-call-iptables=0 \
        net.bridge.bridge-nf-call-ip6tables=0 net.bridge.bridge-nf-call-arptables=0 2> /dev/null || true
    ip -n "$CLUSTER_NS" addr add 10.77.0.254/24 dev br0
    ip -n "$CLUSTER_NS" link set br0 up
    # One veth for each node, and one for a client with a DPDK port.
    for i in $(seq $((CLUSTER_NODES + 1))); do
        cluster_veth "$i" "d$i" "b$i"
        ip -n "$CLUSTER_NS" link set "b$i" master br0 up
    done
}

# Node i polls d$i, which connects it to the clients.
cluster_memif() {
    local i
    ip -n "$CLUSTER_NS" addr add 10.77.0.254/32 dev lo
    for i in $(seq "$CLUSTER_NODES"); do
        cluster_veth "$i" "d$i" "c$i"
        ip -n "$CLUSTER_NS" link set "c$i" up
        ip -n "$CLUSTER_NS" route add "10.77.0.$i/32" dev "c$i" src 10.77.0.254
    done
}

# Node i also polls p$i$j for each other node j.
cluster_mesh() {
    local i j number=$CLUSTER_NODES
    cluster_memif
    for i in $(seq "$CLUSTER_NODES"); do
        for j in $(seq $((i - 1))); do
            number=$((number + 2))
            ip -n "$CLUSTER_NS" link add "p$i$j" index $(((number - 1) << 12)) type veth \
                peer name "p$j$i" index $((number << 12))
            cluster_polled "p$i$j"
            cluster_polled "p$j$i"
        done
    done
}

cluster_links() { # NODE: prints the interfaces that the node polls
    local j
    [ "$1" = 0 ] || echo "d$1"
    [ "$CLUSTER_LINKS" = mesh ] || return 0
    for j in $(seq "$CLUSTER_NODES"); do [ "$j" = "$1" ] || echo "p$1$j"; done
}

# Reserves pages of 2 MiB for the nodes until cluster_remove. Without such pages, the nodes use --no-huge.
cluster_hugepages() {
    local file=/sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages wanted=192
    [ "$CLUSTER_HUGEPAGES" = 1 ] && [ -w $file ] || return 0
    CLUSTER_HUGE=$(cat $file)
    [ "$CLUSTER_HUGE" -ge $wanted ] || echo $wanted > $file 2>/dev/null || true
}

cluster_vdevs() { # NODE: prints the node's virtual DPDK devices, with their arguments
    local link other role more="" number=0
    [ "$CLUSTER_DRIVER" = net_af_packet ] && more=",qdisc_bypass=1,qpairs=$CLUSTER_GROUPS"
    # Without busy_budget=0, every empty poll makes a system call that asks the kernel to poll.
    [ "$CLUSTER_DRIVER" = net_af_xdp ] && more=",busy_budget=0"
    for link in $(cluster_links "$1"); do
        echo "$CLUSTER_DRIVER$number,iface=$link$more"
        number=$((number + 1))
    done
    [ "$CLUSTER_LINKS" = memif ] || return 0
    # Of every two nodes, the one that starts first is the server. Number 0 starts last.
    for other in ${CLUSTER_PEERS:-$(seq 0 "$CLUSTER_NODES")}; do
        role=server link=$1-$other
        [ "$other" != 0 ] && [ "$1" -lt "$other" ] && [ "$1" != 0 ] || role=client link=$other-$1
        [ "$other" != 0 ] || role=server link=$1-0
        [ "$1" = "$other" ] || echo "net_memif$other,role=$role,socket=$CLUSTER_DIR/$link.sock,socket-abstract=no"
    done
}

# cluster_eal NUMBER: EAL arguments for the port of node NUMBER.
cluster_eal() {
    local memory="--in-memory" free
    free=$(awk '/HugePages_Free/ {print $2}' /proc/meminfo)
    [ "$CLUSTER_HUGEPAGES" = 1 ] && [ "${free:-0}" -ge 40 ] ||
        memory="--no-huge -m $((64 + 32 * $(cluster_vdevs "$1" | wc -l))) --file-prefix conclave-$CLUSTER_KEY-$1"
    echo "$memory --no-pci --no-telemetry$(cluster_vdevs "$1" | sed 's/^/ --vdev /' | tr -d '\n')"
}

# cluster_devices NUMBER: the names of the devices in cluster_eal.
cluster_devices() { cluster_vdevs "$1" | sed 's/,.*//' | paste -sd, -; }

# shellcheck disable=SC2120 # tests pass the argument
allowed_cpus() { # [DIRECTORY of a task in /proc]: prints one CPU on each line
    awk '$1 == "Cpus_allowed_list:" { print $2 }' "${1:-/proc/self}/status" | tr , '\n' |
        awk -F - '{ for (cpu = $1 + 0; cpu <= $NF + 0; cpu++) print cpu }'
}

# CLUSTER_PIN=1 binds each node to one CPU. Otherwise the scheduler sometimes runs all three nodes on the same CPU
# for seconds. CLUSTER_PIN=split gives each stage a thread of its own, and takes the CPUs in turn.
cluster_cpus() { # NODE
    local cpus stage next=$1
    [ "${CLUSTER_PIN:-0}" != 0 ] || return 0
    mapfile -t cpus < <(allowed_cpus)
    [ "$CLUSTER_PIN" != split ] || { next=$((3 * ($1 - 1))) && echo 'threads = separate'; }
    for stage in port consensus wal; do
        echo "$stage = ${cpus[next % ${#cpus[@]}]}"
        [ "$CLUSTER_PIN" != split ] || next=$((next + 1))
    done
}

cluster_tuning() { # NODE
    cat << INI

[topology]
idle = ${CLUSTER_IDLE:-yield}
$(cluster_cpus "$1")

[raft]
profile = ${CLUSTER_PROFILE:-default}
log_size = ${CLUSTER_LOG:-16MiB}

[wal]
segment_size = ${CLUSTER_SEGMENT:-16MiB}
segments = 4
INI
    [ -z "${CLUSTER_SUBMIT:-}" ] || echo "submit = $CLUSTER_SUBMIT"
}

cluster_bootstrap() { [ -n "${CLUSTER_BEFORE_0_8:-}" ] || echo "bootstrap = ${CLUSTER_BOOTSTRAP:-on}"; }

# Release 0.8.0 refuses the key `open`, so a node on loopback does not get it.
cluster_openness() { # NODE NODES
    local own=", *$1@(127\.|localhost:|\[::1\])"
    [ -z "${CLUSTER_SEALED:-}" ] || return 0
    [[ $CLUSTER_PORT != dpdk && ,$2 =~ $own ]] || printf '\n[security]\nopen = on\n'
}

cluster_config() {
    local i=$1 nodes=$2
    cat << INI
[cluster]
id = 0xc0c1
nodes = $nodes
groups = $CLUSTER_GROUPS
$(cluster_bootstrap)
${CLUSTER_BEACONS:+beacons = $CLUSTER_BEACONS}

[node]
id = $i
data_dir = $CLUSTER_DIR/data$i
durability = $CLUSTER_DURABILITY
INI
    cluster_openness "$i" "$nodes"
    [ -n "${CLUSTER_DEFAULTS:-}" ] || cluster_tuning "$i"
    [ -z "${CLUSTER_SEALED:-}" ] || printf '\n[security]\ncredentials = keys/node-%s/node.pem\nadministrators = admin\n' "$i"
    if [ -n "${CLUSTER_BFT:-}" ]; then
        printf 'pre_shared = off\n\n[consensus]\nprotocol = bft\nkey = keys/node-%s/voter.key\n' "$i"
    elif [ -n "${CLUSTER_SEALED:-}" ]; then
        echo "secret = keys/node-$i/cluster.secret"
        [ -n "${CLUSTER_BEFORE_0_8:-}" ] || echo 'pre_shared = on'
    fi
    [ -z "${CLUSTER_LEASES:-}" ] || printf '\n[limits]\nleases = %s\n' "$CLUSTER_LEASES"
    if [ "$CLUSTER_PORT" = dpdk ]; then
        printf '\n[port]\ntype = dpdk\neal = %s\ndevice = %s\n' "$(cluster_eal "$i")" "$(cluster_devices "$i")"
    else
        printf '\n[port]\ntype = udp\n'
    fi
}

cluster_port_words() {
    if [ "$CLUSTER_PORT" = dpdk ]; then
        echo "DPDK ($CLUSTER_DRIVER on veth, $CLUSTER_LINKS)"
    else
        echo "kernel UDP on loopback"
    fi
}

in_net() {
    if [ -n "$CLUSTER_NS" ]; then ip netns exec "$CLUSTER_NS" "$@"; else "$@"; fi
}
# Runs a command in the background. $! is then its process id. (With `in_net COMMAND &`, it would be the id of a
# shell that waits for the command.)
start_in_net() {
    if [ -n "$CLUSTER_NS" ]; then ip netns exec "$CLUSTER_NS" "$@" & else "$@" & fi
}
conclave() { in_net "$BIN/client/conclave" "$@"; }

# cluster_secure BUILD [OPTION...]: after cluster_init without CLUSTER_SEALED. The nodes get the keys and configurations
# that `cluster new` of this build creates, so they need not suit this source tree. Only sizes, the port and
# `bootstrap` are added.
cluster_secure() {
    local i
    "$1/client/conclave" cluster new --nodes "$(sed -n 's/^nodes = //p' "$CLUSTER_DIR/node1.ini")" \
        --groups "$CLUSTER_GROUPS" --dir "$CLUSTER_DIR/keys" "${@:2}" > /dev/null
    for i in $(seq "$CLUSTER_NODES"); do
        sed -i "/^bootstrap/d; s/^\[cluster\]$/&\n$(cluster_bootstrap)/" "$CLUSTER_DIR/keys/node-$i/node.ini"
        sed -n '/^\[topology\]/,$p' "$CLUSTER_DIR/node$i.ini" >> "$CLUSTER_DIR/keys/node-$i/node.ini"
        rm "$CLUSTER_DIR/node$i.ini"
    done
    export CONCLAVE_CREDENTIALS=$CLUSTER_DIR/keys/admin/admin.pem
}

cluster_config_file() {
    if [ -e "$CLUSTER_DIR/node$1.ini" ]; then echo "$CLUSTER_DIR/node$1.ini"; else echo "$CLUSTER_DIR/keys/node-$1/node.ini"; fi
}
cluster_start() {
    local i
    for i in "$@"; do
        rm -f "$CLUSTER_DIR/$i"-*.sock # a killed node leaves them behind
        start_in_net "${CLUSTER_PROGRAM:-$BIN/dataplane/conclaved}" --config "$(cluster_config_file "$i")" >> "$CLUSTER_DIR/node$i.log" 2>&1
        CLUSTER_PID[$i]=$!
        [ "$CLUSTER_LINKS" != memif ] || wait_for 10 "node $i's shared memory" [ -S "$CLUSTER_DIR/$i-0.sock" ]
    done
}

# The log of a node since its last start, without the lines about its configuration.
cluster_log() { # NODE
    tac "$CLUSTER_DIR/node$1.log" | sed '/ conclaved [0-9]/q' | tac |
        grep -vE ' info    (conclaved |  (node|cluster|port|security|durability|topology|memory|numa) |  *To change that|  *cpu )' | sed 's/^ */    /'
}

cluster_signal() { # SIGNAL NODE...
    local i
    for i in "${@:2}"; do
        if [ -n "${CLUSTER_PID[$i]:-}" ]; then kill "-$1" "${CLUSTER_PID[$i]}" 2>/dev/null || true; fi
    done
}
cluster_reap() {
    local i
    for i in "$@"; do
        if [ -n "${CLUSTER_PID[$i]:-}" ]; then wait "${CLUSTER_PID[$i]}" 2>/dev/null || true; fi
        unset "CLUSTER_PID[$i]"
    done
}
cluster_kill() { cluster_signal KILL "$@"; cluster_reap "$@"; }
cluster_stop() { cluster_signal TERM "$@"; cluster_reap "$@"; }

# The node id of the leader, or nothing if no node reports that it leads.
cluster_leader() {
    conclave status --timeout 1s -w json 2>/dev/null |
        jq -r '[.. | objects | select(.role? == "leader") | .node][0] // empty' 2>/dev/null
}

# wait_for SECONDS DESCRIPTION COMMAND...: waits until COMMAND succeeds.
wait_for() {
    local limit=$1 what=$2 start=$SECONDS
    shift 2
    until "$@"; do
        if [ $((SECONDS - start)) -ge "$limit" ]; then
            tail -n 5 "$CLUSTER_DIR"/node*.log >&2 || true
            die "waited $limit s for $what; the ends of the nodes' logs are above"
        fi
        sleep 0.05
    done
}
cluster_has_leader() { [ -n "$(cluster_leader)" ]; }
cluster_wait_leader() { wait_for "${CLUSTER_PATIENCE:-20}" "a leader" cluster_has_leader; }
cluster_leader_process() {
    local leader=''
    until [ -n "$leader" ]; do leader=$(cluster_leader); done
    echo "${CLUSTER_PID[$leader]}"
}
cluster_wait_settled() { cluster_wait_leader; sleep 1; }

# Acquires a lock with a lease of ten minutes, then kills the client, so that nothing renews or releases the lock.
cluster_hold() { # NAME
    local holder output=$CLUSTER_DIR/hold.out
    : > "$output"
    start_in_net "$BIN/client/conclave" lock "$1" --ttl 10m > "$output" 2>&1
    holder=$!
    wait_for "${CLUSTER_PATIENCE:-10}" "the lock $1" grep -q '^[0-9]' "$output"
    kill -KILL $holder
    wait $holder 2> /dev/null || true
}
# Prints the token of a lock's first holder, or "none".
lock_holder_token() { # NAME
    conclave holders "$1" -w json | jq -r '.holders | arrays | .[0].token // "none"' | grep . || die "cannot list the holders of $1"
}
holder_token() { lock_holder_token "$1" | grep -vx none || die "nobody holds the lock $1"; } # NAME
lock_is_held() { [[ $(lock_holder_token "$1") == [0-9]* ]]; }                                 # NAME
lock_is_free() { [ "$(lock_holder_token "$1")" = none ]; }                                    # NAME

# Measures a round trip through the port alone, with the same driver and links. Takes arguments for
# `pingpong measure`.
cluster_pingpong() {
    local server address=127.0.0.1:$((19000 + $$ % 1000)) server_port=(--port udp) own_port=(--port udp)
    if [ "$CLUSTER_PORT" = dpdk ]; then
        address=10.77.0.1:7100
        server_port=(--port dpdk --eal "$(cluster_eal 1)" --device "$(cluster_devices 1)")
    fi
    touch "$CLUSTER_DIR/pingpong.log"
    start_in_net "$BIN/bench/pingpong" serve "${server_port[@]}" --listen $address --seconds 60 \
        > "$CLUSTER_DIR/pingpong.log" 2>&1
    server=$!
    wait_for 15 "the ping-pong server" grep -q serving "$CLUSTER_DIR/pingpong.log"
    [ "$CLUSTER_PORT $CLUSTER_LINKS" != "dpdk memif" ] ||
        own_port=(--port dpdk --listen 10.77.0.100:7100 --eal "$(CLUSTER_PEERS=1 cluster_eal 0)")
    in_net "$BIN/bench/pingpong" measure "${own_port[@]}" --peer $address --rounds 20000 "$@" 2> /dev/null
    kill $server 2>/dev/null || true
    wait $server 2>/dev/null || true
}

cluster_remove() {
    local i
    cluster_kill "${!CLUSTER_PID[@]}"
    for i in $(jobs -p); do kill "$i" 2>/dev/null || true; done
    if [ -n "${CLUSTER_NS:-}" ]; then ip netns del "$CLUSTER_NS" 2>/dev/null || true; fi
    if [ -n "${CLUSTER_HUGE:-}" ]; then
        echo "$CLUSTER_HUGE" > /sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages 2>/dev/null || true
    fi
    if [ -z "${CLUSTER_KEEP:-}" ]; then rm -rf "$CLUSTER_DIR"; fi
}
