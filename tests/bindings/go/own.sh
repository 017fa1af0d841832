#!/usr/bin/env bash
# own.sh BUILD [race]: runs the tests of the Go client, and the examples of its guide, against `conclave dev`.
# With FULL=1 and no variant, the tests also run with Go's strict checks of pointers that reach C.
[ -n "${OWN_NETWORK:-}" ] || exec "$(dirname "$0")/../../harness/own_network.sh" "$0" "$@"
. "$(dirname "$0")/lib.sh"
use_build "$@"
work=$(mktemp -d "$OUT/own.XXXXXX") dev=''
trap '[ -z "$dev" ] || { kill "$dev" && wait "$dev"; } || true; rm -rf "$work"' EXIT

go_alone test -c -vet=off -o "$work/tests" ./bindings/go
if [ -n "${FULL:-}" ] && [ -z "${2:-}" ]; then
    GOEXPERIMENT=cgocheck2 go_alone test -c -vet=off -o "$work/strict_tests" ./bindings/go
fi
for number in $(guide_examples); do
    guide_block go "$number" > "$work/guide$number.go"
    go_alone build -o "$work/guide$number" "$work/guide$number.go"
done

# Without cgo, a program compiles and says what is missing.
CGO_ENABLED=0 go build -o "$work/pure" "$work/guide1.go"
[[ $("$work/pure" 2>&1) == *CGO_ENABLED=1* ]] || { echo "Connect does not ask for cgo." && exit 1; }
[ -z "${FULL:-}" ] || CGO_ENABLED=0 GOOS=darwin go build -o /dev/null ./tests/bindings/go/driver

port=$((20000 + $$ % 10000)) # in case the network is shared
"$BUILD/client/conclave" dev --nodes 1 --durability memory --base-port $port --status-port 0 --etcd-port 0 \
    > "$work/dev.log" 2>&1 &
dev=$!
export CONCLAVE_ENDPOINTS=127.0.0.1:$port
unset CONCLAVE_CREDENTIALS

# They wait for the cluster.
for tests in "$work"/*tests; do
    "$tests" -test.v -test.timeout 5m > "$work/said" && grep -q '^--- PASS' "$work/said" || { cat "$work"/{said,dev.log} && exit 1; }
done
timeout 60 "$work/guide1" | grep '^saving part 2 with token [1-9]'
tests/bindings/campaigns.sh "$BUILD" "$work/guide2"
echo "The examples of the guide have passed."
