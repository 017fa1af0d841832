#!/usr/bin/env bash
# Tests the load generator with `conclave dev`, and with a program that pretends to be Redis or ZooKeeper
# (fake_peer.py).
#
#   load.sh PATH-OF-CONCLAVE-BENCH PATH-OF-CONCLAVE
set -euo pipefail
[ -n "${OWN_NETWORK:-}" ] || exec "$(dirname "$0")/../harness/own_network.sh" "$0" "$@"
load=$1 conclave=$2
unset CONCLAVE_ENDPOINTS
work=$(mktemp -d "$(dirname "$load")/load-test.XXXXXX")
server=''
trap '[ -z "$server" ] || kill "$server" 2> /dev/null || true; rm -rf "$work"' EXIT
fail() { echo "$*" >&2; exit 1; }

refused() { # STATUS WORDS ARGUMENT...
    local status=$1 words=$2 got=0
    shift 2
    "$load" "$@" > "$work/out" 2> "$work/err" || got=$?
    [ "$got" = "$status" ] || fail "status $got instead of $status: load $*: $(cat "$work/err")"
    grep -qe "$words" "$work/err" || fail "says '$(cat "$work/err")' and not '$words': load $*"
}
refused 2 usage
refused 2 "bench --drivers" -d oracle
refused 2 "bench --mixes" -d conclave -m everything
refused 2 "clients" -d conclave -c 0
refused 2 "up to 512" -d conclave -c 513 --separate
refused 2 "process ids" -d conclave --pids 1,x
refused 1 "nonsense" -d conclave -e nonsense
refused 1 "endpoints" -d conclave -e nonsense --bare
"$load" --drivers | grep -q '^conclave ' || fail "conclave is not among the drivers"
"$load" --mixes | grep -q '^lock ' || fail "lock is not among the mixes"

# measured MIX ARGUMENT...: a short run must have no failures, and its figures must be consistent.
measured() {
    local mix=$1
    shift
    "$load" -m "$mix" -t 0.3 --warm 0.1 -w json "$@" > "$work/json" || fail "load $mix $*: status $?"
    jq -en --arg mix "$mix" 'input | .mix == $mix and .failed == 0 and .achieved > 0 and .seconds == 0.3 and
        (.operation | .count > 0 and .p50_us > 0 and .p99_us >= .p50_us and .p999_us >= .p99_us and
        .max_us >= .p999_us)' "$work/json" > /dev/null || fail "load $mix $*: $(cat "$work/json")"
}

# serve COMMAND...: starts a server, which runs until `unserve`. Its output is in $work/words.
serve() {
    mkfifo "$work/hold"
    "$@" < "$work/hold" > "$work/words" 2>&1 &
    server=$!
    exec 9> "$work/hold"
}
unserve() {
    exec 9>&-
    kill "$server" 2> /dev/null || true
    wait "$server" || true
    server=''
    rm -f "$work/hold" "$work/words"
}
wait_for() { # PATTERN
    for _ in $(seq 800); do
        grep -q "$1" "$work/words" && return
        sleep 0.05
    done
    fail "no '$1' in: $(cat "$work/words")"
}

serve "$conclave" dev --etcd-port 0 --base-port $((20000 + $$ % 9000)) --durability memory
wait_for "^ready"
at=$(sed -n 's,^ *export CONCLAVE_ENDPOINTS=,,p' "$work/words")
measured lock -d conclave -e "$at" -c 40 --pids $server
jq -en 'input | .loop == "closed" and .server_cpu_us > 0 and .first.p50_us < .operation.p50_us' "$work/json" > /dev/null ||
    fail "closed loop: $(cat "$work/json")"
measured lock -d conclave -e "$at" -c 40 -r 500
jq -en 'input | .loop == "open" and .offered == 500 and .operation.count > 50' "$work/json" > /dev/null ||
    fail "open loop: $(cat "$work/json")"
measured contended -d conclave -e "$at" -c 8 --contenders 4
measured keepalive -d conclave -e "$at" -c 8 --leases 100
measured put -d conclave -e "$at" -c 200
measured lock -d conclave -e "$at" -c 40 --bare
# Each separate client has a session of its own, while the others share one.
sessions() { "$conclave" -e "$at" status -w json | jq '[.. | objects | .sessions? // empty | numbers] | max'; }
"$load" -d conclave -e "$at" -c 100 --separate -r 100 -t 20 > /dev/null 2>&1 &
until [ "$(sessions)" -ge 100 ]; do kill -0 $! || fail "100 separate clients have only $(sessions) sessions"; done
kill $!
wait $! || true
measured contended -d conclave -e "$at" -c 100 --separate --poll
measured campaign -d conclave -e "$at" -c 8 --contenders 4
measured holder -d conclave -e "$at" -c 8
"$load" -d conclave -e "$at" -m try -c 8 -t 0.3 --warm 0 | grep -Eq 'held by others [1-9]' || fail "no try was refused"
for _ in $(seq 600); do # followers learn that an entry is committed with the next message
    left=$("$conclave" -e "$at" status -w json | jq '[.. | objects | .leases? // empty | numbers] | max')
    [ "$left" != 0 ] || break
    sleep 0.05
done
[ "$left" = 0 ] || fail "$left leases were left behind"
unserve

for peer in redis zookeeper; do
    if ! "$load" --drivers | grep -q "^$peer "; then continue; fi
    serve python3 "$(dirname "$0")/fake_peer.py" $peer
    wait_for '^[0-9]'
    measured lock -d $peer -e "127.0.0.1:$(head -n 1 "$work/words")" -c 8 --connections 2
    if [ $peer = redis ]; then
        measured lock -d redis -e "127.0.0.1:$(head -n 1 "$work/words")" -c 70 --separate
        measured lock -d redis -e "127.0.0.1:$(head -n 1 "$work/words")" -c 8 --connections 2 --replicas 2
        measured keepalive -d redis -e "127.0.0.1:$(head -n 1 "$work/words")" -c 4 --leases 20
    fi
    unserve
done
