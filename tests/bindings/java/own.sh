#!/usr/bin/env bash
# own.sh BUILD: runs the tests of the Java client, and the examples of its guide, against `conclave dev`.
# With FULL=1, the races have many more rounds.
[ -n "${OWN_NETWORK:-}" ] || exec "$(dirname "$0")/../../harness/own_network.sh" "$0" "$@"
. "$(dirname "$0")/lib.sh"
junit=$(find_jar junit4 junit):$(find_jar hamcrest hamcrest/hamcrest hamcrest-core) ||
    skip "JUnit 4 is not installed (in Debian: junit4)"
use_build "$@"
is_current "$OUT/examples" docs/guides/java.md || extract_examples "$OUT/examples"
compile tests "$CLIENT:$junit" tests/bindings/java/tests "$OUT/examples"
end_building

work=$(mktemp -d "$OUT/own.XXXXXX") dev=''
trap '[ -z "$dev" ] || { kill "$dev" && wait "$dev"; } || true; rm -rf "$work"' EXIT
bindings/java/build-native "$JDK" "$work/whole.so" "$work" "$BUILD/client/libconclave.a"
check_old_glibc "$work/whole.so"

port=$((20000 + $$ % 10000)) # in case the network is shared
"$BUILD/client/conclave" dev --nodes 1 --durability memory --base-port $port --status-port 0 --etcd-port 0 \
    > "$work/dev.log" 2>&1 &
dev=$!
export CONCLAVE_ENDPOINTS=127.0.0.1:$port DEV_PID=$dev CLI=$BUILD/client/conclave
unset CONCLAVE_CREDENTIALS
"$BUILD/client/conclave" lock started --wait 60s -- true || { cat "$work/dev.log" && exit 1; }

# QUICK also turns off escape analysis, which could hide garbage. With one carrier, a pinned virtual thread stops all.
run() {
    timeout 600 "${JAVA[@]}" "${QUICK[@]}" -Xcheck:jni -Djdk.virtualThreadScheduler.parallelism=1 \
        -Djdk.virtualThreadScheduler.maxPoolSize=1 -cp "$CLIENT:$OUT/tests:$junit" "$@" 2>&1 | tee -a "$work/output"
}
mapfile -t tests < <(basename -s .java tests/bindings/java/tests/*Test.java)
run org.junit.runner.JUnitCore "${tests[@]}"
for example in Backup Report Visits Orders; do run $example; done

fail() { echo "$1" >&2 && exit 1; }
grep -q '^OK ([1-9]' "$work/output" || fail "No test has run."
! grep -qi warning "$work/output" || fail "The JVM has printed a warning."
for line in 'saving part 2 with token [1-9]' 'progress: done' 'visits: 1$' 'polled token [1-9]'; do
    grep -q "^$line" "$work/output" || fail "No example of the guide has printed: $line"
done
echo "The examples of the guide have passed."
