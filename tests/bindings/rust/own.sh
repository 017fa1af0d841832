#!/usr/bin/env bash
# own.sh BUILD [asan]: runs the tests of the Rust client, and the examples of its reference and its guide.
# With FULL=1, it also runs the client on a DPDK port.
# shellcheck source=tests/bindings/rust/lib.sh
. "$(dirname "$0")/lib.sh"
prepare "$@"

# The first pass has fetched the crates. The second one has a network of its own.
if [ -z "${RUST_TESTS_BUILT:-}" ]; then
    cargo build --quiet --features "$FEATURES" --test own --examples
    if [ "${FULL:-0}" = 1 ] && [ -z "$FEATURES" ]; then "$HERE/dpdk.sh" "$BUILD" || [ $? = 77 ]; fi
    RUST_TESTS_BUILT=1 exec "$ROOT/tests/harness/own_network.sh" "$HERE/own.sh" "$BUILD" "${@:2}"
fi

port=$((20000 + $$ % 1000 * 10)) # in case this test has no network of its own
export CONCLAVE_ENDPOINTS=127.0.0.1:$port
unset CONCLAVE_CREDENTIALS
"$BUILD/client/conclave" dev --nodes 1 --durability memory --base-port $port --status-port 0 --etcd-port 0 > /dev/null &
cluster=$!
trap 'kill $cluster && wait $cluster || true' EXIT
"$BUILD/client/conclave" --timeout 90s put ready yes > /dev/null

# One at a time, because a test counts the threads of the process.
test=(timeout 600 cargo test --offline --config "target.$HOST.runner=[$(printf "'%s'," "${RUN[@]}")]")
some_pass() { "${test[@]}" "$@" | awk '{ print } /^test result: ok. [1-9]/ { seen = 1 } END { exit !seen }'; } # ARGUMENT...
some_pass --features "$FEATURES" --test own -- --test-threads 1
some_pass --quiet --package conclave-client --doc
for example in examples/*.rs; do
    say "$example"
    starter=(timeout 90)
    ! grep -q '^fn lead(' "$example" || starter=("$HERE/../campaigns.sh" "$BUILD")
    "${starter[@]}" "${RUN[@]}" "$PROGRAMS/debug/${example%.rs}"
done
