#!/usr/bin/env bash
# Two processes of one library compete for a lock through two gateways of a secure cluster. Their gateway is killed.
#
#   run.sh BUILD LIBRARY
#
# A library's program gets $NAME, $TTL in seconds, and $ADDRESSES, which has HOST:PORT of both gateways with a comma.
# Its directory has app/, with the files of `conclave credentials new app --split` and the same key as key.p12.
# It prints "$NAME EVENT" for these events:
#
#   saw KEY      at any time: its watch or subscription has told of that key
#   waiting      it follows the writes, and asks for the lock
#   locked       it has the lock. Now it renews it and writes the keys data/$NAME/1, 2 and so on, ten in a second
#   wrote KEY    the write was acknowledged
#   unlocking    the file "release" has appeared. It ends with status 0 if the lock was still its own
#   lost         its library says that the lock is gone. It ends with status 0
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_PROFILE=wide-area TEST_DURABILITY=memory
. "$(dirname "$0")/../../../harness/lib.sh"
. tests/gateway/clients/cache.sh
HERE=$PWD/tests/gateway/clients/two_gateways BUILT=$CACHE/two_gateways

# Each of these sets COMMAND.
needs() { [ -e "$1" ] || skip "$1 is missing; ./scripts/test --step clients tries to install it"; }
with_go() { needs "$BUILT/$1" && COMMAND=("$BUILT/$1"); }
with_python() { needs "$CACHE/$1/requirements.txt" && COMMAND=("$CACHE/$1/bin/python" -B "$HERE/$2"); } # ENVIRONMENT FILE
with_php() {
    needs "$CACHE/symfony/usr/share/php/Symfony/Component/Semaphore"
    COMMAND=("$CACHE/php/bin/php" "$HERE/symfony.php" "$CACHE/symfony" "$1")
}
with_java() { # LIBRARY CLASS
    needs "$BUILT/$1/$2.class"
    COMMAND=(java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dorg.slf4j.simpleLogger.defaultLogLevel=warn
        --class-path "$BUILT/$1:$CACHE/$1/*" "$2")
}

# FOLLOWS: a watch sees "all" writes, and a subscription sees "new" ones again after the failover.
# MAY_LOSE: the library cannot keep a lock for as long as the failover takes.
PORT=6379 TTL=15 FOLLOWS=new MAY_LOSE=0
case ${2:-} in
jetcd) PORT=2379 TTL=10 FOLLOWS=all && with_java jetcd WithJetcd ;;
grpcio) PORT=2379 TTL=10 FOLLOWS=all && with_python python with_grpcio.py ;;
clientv3_3.5.0) PORT=2379 TTL=10 FOLLOWS=all && with_go clientv3 ;;
redisson) TTL=30 && with_java redisson WithRedisson ;;
lettuce) TTL=25 && with_java lettuce WithLettuce ;;
redis_py) with_python redis-python with_redis_py.py ;;
go_redis) with_go goredis ;;
symfony_lock) FOLLOWS=none && with_php lock ;;
symfony_semaphore) FOLLOWS=none && with_php semaphore ;;
portalocker) TTL=0 FOLLOWS=none MAY_LOSE=1 && with_python portalocker with_portalocker.py ;;
rueidislock) TTL=5 FOLLOWS=none MAY_LOSE=1 && with_go rueidislock ;;
*) die "unknown library '${2:-}'; $0 lists them" ;;
esac

set_up() { # BUILD
    needs_gateways "$1"
    keys_prepare "$1" udp --gateways 1@127.0.0.1,2@127.0.0.2 --names etcd.example
    start_all
    {
        conclave role set mirror read:
        conclave identity set conclave://gateway mirror
        conclave role set app read,write:
        conclave identity set app app
        conclave credentials new app --split --authority keys/authority
    } > /dev/null
    openssl pkcs12 -export -inkey app/tls.key -in app/tls.crt -passout pass:changeit -out app/key.p12
}

first_is_master() {
    [ "$(redis-cli -h 127.0.0.2 --tls --cacert app/ca.crt --cert app/tls.crt --key app/tls.key \
        SENTINEL GET-MASTER-ADDR-BY-NAME mymaster | xargs)" = "127.0.0.1 6379" ]
}
both_know_second() { [ "$(ss -Htn state established dst 127.0.0.2:2379 | wc -l)" -ge 2 ]; }
has_registered() { curl --silent "http://$1:2381/metrics" | grep '^[a-z_]*_registered 1$' > /dev/null; } # HOST
start_gateway() { # NUMBER
    gateway_start "$1" --config "keys/gateway-$1/gateway.ini"
    eventually "gateway $1 to register" has_registered "127.0.0.$1"
}

declare -A CLIENT
show_events() { [ "$1" = 0 ] || grep -vE ' (wrote|saw) ' events >&2; } # STATUS
start_client() { # NAME
    env NAME="$1" TTL=$TTL ADDRESSES=127.0.0.1:$PORT,127.0.0.2:$PORT "${COMMAND[@]}" >> events 2> "client-$1.log" &
    CLIENT[$1]=$!
    BACKGROUND+=($!)
}
is_running() { kill -0 "${CLIENT[$1]}" 2> /dev/null; } # NAME
has_ended() { ! is_running "$1"; }
count() { grep -cE "$1" events || true; } # PATTERN
has_events() { # COUNT PATTERN
    local name
    for name in a b; do
        is_running $name || grep -qE "^$name (lost|unlocking)" events || die "client $name has ended: $(cat client-$name.log)"
    done
    [ "$(count "$2")" -ge "$1" ]
}
await_writes() { eventually "$1 more writes" has_events $(($(count ' wrote ') + $1)) ' wrote '; } # COUNT
written() { awk '$2 == "wrote" { print $3 }' events; }

# A holder that loses its lock can hear of that late, but must not go on writing.
check_holders() {
    awk -v may_lose=$MAY_LOSE '
        function fail(why) { print "line " NR " of the events, \"" $0 "\": " why; exit 1 }
        $2 == "locked" && holder != "" && !may_lose { fail("two holders") }
        $2 == "locked" { former = holder; holder = $1 }
        $2 == "lost" && !may_lose { fail("the lock was not kept") }
        $1 == former && ($2 == "unlocking" || $2 == "wrote" && ++late > 1) { fail("two holders") }
        $1 == holder && ($2 == "lost" || $2 == "unlocking") { holder = "" }' events
}
check_writes() {
    local missing
    missing=$(comm -23 <(written | sort) <(conclave get data/ --prefix --keys-only | sort))
    [ -z "$missing" ] || die "acknowledged writes are missing: $missing"
}
# A write whose answer was lost is repeated, so a key can have two events.
check_watch() { # NAME FIRST-KEY LAST-KEY
    local range="\|^$2\$|,\|^$3\$|p"
    [ -n "$(written | sed -n "$range")" ] || die "there are no writes from $2 to $3"
    diff <(written | sed -n "$range") <(sed -n "s/^$1 saw //p" events | uniq | sed -n "$range") ||
        die "the watch of $1 differs from the acknowledged writes"
}
await_sightings() { # PATTERN-OF-A-KEY
    local name
    for name in a b; do
        [ $FOLLOWS = none ] || eventually "client $name to see $1" has_events 1 "^$name saw $1$"
    done
}

set_up "$1"
touch events
at_exit show_events
start_gateway 1
# Sentinel's clients use the master. etcd's clients choose, so the second gateway starts when their streams are open.
if [ $PORT = 6379 ]; then
    start_gateway 2
    eventually "the second gateway to name the first as the master" first_is_master
fi
start_client a
start_client b
eventually "both clients to be ready" has_events 2 ' waiting$'
await_sightings '.*'
await_writes 10
first=$(written | tail -n 1)
if [ $PORT = 2379 ]; then
    start_gateway 2
    # grpcio connects only when it has to. The others have failed there, and pause before they try again.
    [ "$2" = grpcio ] || eventually "both clients to connect to the second gateway" both_know_second
fi

headline "the first gateway is killed"
killed_ms=$((${EPOCHREALTIME/[.,]/} / 1000))
gateway_kill 1
await_writes 2 # the first may have been acknowledged before
paused_ms=$((${EPOCHREALTIME/[.,]/} / 1000 - killed_ms))
say "writes go on after $paused_ms ms"
# Afterwards, the holder has its lock only if it has renewed it through the second gateway.
[ $((paused_ms / 1000)) -gt $TTL ] || sleep $((TTL + 1 - paused_ms / 1000))
await_writes 10
last=$(written | tail -n 1)
await_sightings "$last"

headline "the lock goes to the waiter"
touch release
for name in a b; do
    eventually "client $name to end" has_ended $name
    wait "${CLIENT[$name]}" || die "client $name has ended with status $?: $(cat client-$name.log)"
    [ $FOLLOWS != all ] || check_watch $name "$first" "$last"
done
[ "$(count ' locked$')" = 2 ] || die "not both clients have had the lock"
check_holders || die "the lock has failed"
check_writes
say "$(count ' wrote ') writes; locks that were lost: $(count ' lost$')"
gateways_stop
cluster_test_end
