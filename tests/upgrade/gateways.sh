#!/usr/bin/env bash
# A secure cluster with two gateways is upgraded with its feature level held, goes back, and is upgraded for good. All
# files are from the released commit. Meanwhile clients of all four protocols write, watch, and hold a lock. So do
# clients of that release in six languages (load.py and canary.c).
#
#   tests/upgrade/gateways.sh BUILD
. "$(dirname "$0")/lib.sh"
needs_gateways "$1"
umask 077
LOAD=$PWD/tests/upgrade/load.py LANGUAGES=(python cpp rust java go)
OTHERS=(zookeeper consul "${LANGUAGES[@]}")
upgrade_prepare "$1" gateway/program/conclave-gateway tests/cluster/canary python/_conclave.so client/libconclave.so.0.8.0
declare -A DRIVERS
for language in "${LANGUAGES[@]}"; do
    DRIVERS[$language]=$(with_outer_network "$OLD.source/tests/bindings/$language/driver.sh" "$OLD" | tail -n 1) ||
        { [ $? = 77 ] && skip "${DRIVERS[$language]#SKIPPED: }"; } || die "the driver for $language could not be built"
done
cluster_secure "$OLD"
cd "$CLUSTER_DIR" || exit
ETCD=(--endpoints 'https://127.0.0.1:2379,https://127.0.0.2:2379' --cacert listener.crt --cert app.pem --key app.pem)

make_files() {
    local name number
    sed -i '/^\[security\]/a gateways = gateway' keys/node-*/node.ini
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=gateway -addext subjectAltName=IP:127.0.0.1,IP:127.0.0.2 \
        -keyout listener.key -out listener.crt 2> /dev/null
    certificate keys > clients.crt
    for name in gateway app; do old_conclave credentials new $name --authority keys/authority > /dev/null; done
    for number in 1 2; do
        mkdir mirror$number
        printf '%b\n' "[cluster]\nendpoints = $ENDPOINTS\ntimeout = 60s" "[security]\ncredentials = gateway.pem" \
            "[mirror]\ndata_dir = $PWD/mirror$number" "[etcd]\nlisten = 127.0.0.$number:2379" \
            "[redis]\nlisten = 127.0.0.$number:6379" \
            "[tls]\ncertificate = listener.crt\nkey = listener.key\nclient_authority = clients.crt" \
            "[zookeeper]\nlisten = 127.0.0.$number:2181" "[consul]\nlisten = 127.0.0.$number:8501" > gateway$number.ini
    done
}
start_gateway() { BIN=$2 gateway_start "$1" --config "gateway$1.ini"; } # NUMBER BUILD
replace_gateways() { # BUILD
    local number
    for number in 1 2; do
        gateway_stop $number
        start_gateway $number "$1"
        load_goes_on
    done
}
replace_nodes() { # old|new
    local node
    for node in 1 2 3; do replace_node $node "$1" && load_goes_on; done
}

redis() { redis-cli -h "127.0.0.$1" --tls --cacert listener.crt --cert app.pem --key app.pem "${@:2}" 2>&1; } # GATEWAY WORD...
write_etcd() { etcdctl "${ETCD[@]}" put "load/etcd/$1" x 2>&1; }
write_redis() { redis $((1 + $1 % 2)) SET "load/redis/$1" x; }
# The file PROTOCOL gets the name of each key whose write was acknowledged.
keep_writing() { # PROTOCOL
    local number=0
    until [ -e enough ]; do
        number=$((number + 1))
        [ "$("write_$1" $number)" != OK ] || echo "load/$1/$number" >> "$1"
        sleep 0.02
    done
}
has_more_lines() { [ "$(wc -l < "$1")" -gt "$2" ]; } # FILE LINES
load_goes_on() {
    local file
    for file in etcd redis watched "${OTHERS[@]}"; do
        eventually "lines in $file" has_more_lines "$file" $(($(wc -l < "$file") + 3))
    done
}
declare -A OTHER_PID
others_start() {
    local name driver=()
    canaries_add "$OLD" c
    holder_start "$OLD" idle
    for name in "${OTHERS[@]}"; do
        eval "driver=(${DRIVERS[$name]:+env ${DRIVERS[$name]}})"
        LD_LIBRARY_PATH=$OLD/client start_in_net "$LOAD" "$name" "${driver[@]}" > "$name"
        OTHER_PID[$name]=$!
        BACKGROUND+=($!)
    done
}
others_end() {
    local name
    for name in "${OTHERS[@]}"; do
        wait "${OTHER_PID[$name]}" || die "the client '$name' has failed"
        say "acknowledged writes of $name: $(wc -l < "$name")"
    done
    canaries_stop
    holder_stop idle
}
lacks_none() { [ -z "$(comm -23 <(sort "$1") <(sort -u "$2"))" ]; } # EXPECTED FOUND

make_files
old_start 1 2 3
cluster_wait_leader
printf '%s\n' 'role set mirror read: write:consul/' 'identity set gateway mirror' 'role set app read,write,lock:' 'identity set app app' |
    old_conclave shell --stop-on-error > /dev/null
for number in 1 2; do start_gateway $number "$OLD"; done
touch etcd redis
first=$(long_timeout_etcdctl "${ETCD[@]}" put first x -w json | jq .header.revision)
for protocol in etcd redis; do keep_writing $protocol & BACKGROUND+=($!); done
start_in_net env etcdctl "${ETCD[@]}" watch --prefix load/ --rev "$first" > watched
BACKGROUND+=($!)
start_in_net env etcdctl "${ETCD[@]}" lock held > holder
BACKGROUND+=($!)
eventually "the lock" [ -s holder ]
[ "$(redis 1 SET held me NX PX 3600000)" = OK ] || die "Redis' lock is not free"
others_start
load_goes_on

say "nodes and gateways are upgraded, and the level is held"
for node in 1 2 3; do expect 0 conclave upgrade hold "$(data_dir $node)"; done
replace_nodes new
replace_gateways "$NEW"
eventually "the held level" nodes_show ".holds and .level == $RELEASED_LEVEL and .supports > .level"

say "gateways and nodes go back"
replace_gateways "$OLD"
replace_nodes old
eventually "the old release" nodes_show ".supports == $RELEASED_LEVEL"

say "the nodes are upgraded for good, and then the gateways"
replace_nodes new
expect 0 conclave upgrade confirm
eventually "the new level" level_has_risen
load_goes_on
replace_gateways "$NEW"

sleep $((2 * TTL_S + 1)) # only leases that are still renewed outlast this
touch enough
wait "${BACKGROUND[@]:0:2}"
others_end
for number in 1 2; do
    long_timeout_etcdctl --endpoints https://127.0.0.$number:2379 "${ETCD[@]:2}" get --prefix load/ --keys-only > stored
    lacks_none etcd stored || die "gateway $number lacks keys of etcd"
    redis $number KEYS 'load/*' > stored
    lacks_none redis stored || die "gateway $number lacks keys of Redis"
    [ "$(redis $number GET held)" = me ] || die "Redis' lock is lost"
done
for protocol in etcd redis; do eventually "an event for each write of $protocol" lacks_none $protocol watched; done
grep '^load/' watched | sort | uniq -d | (! grep .) || die "the watch has repeated these events"
[ "$(long_timeout_etcdctl "${ETCD[@]}" get --prefix held/ --keys-only | grep .)" = "$(head -n 1 holder)" ] || die "etcd's lock is lost"
say "acknowledged writes: $(wc -l < etcd) of etcd, $(wc -l < redis) of Redis"
kill "${BACKGROUND[@]:2:2}"
gateways_stop
states_equal
cluster_test_end
