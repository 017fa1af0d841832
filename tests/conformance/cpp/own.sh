#!/usr/bin/env bash
# own.sh BUILD [asan]: the tests of the C++ client, the programs of its guide, and the order gateways.
# FULL=1 adds a DPDK port, C++20, all checks of clang-tidy, and the example's mistakes.
[ -n "${OWN_NETWORK:-}" ] || exec "$(dirname "$0")/../../own_network.sh" "$0" "$@"
# shellcheck source=tests/conformance/cpp/lib.sh
. "$(dirname "$0")/lib.sh"
# clang takes much less time, and the driver is built with the usual compiler.
if [[ $# = 1 && ${FULL:-} != 1 ]] && command -v clang++ > /dev/null; then set -- "$1" clang; fi
prepare "$@"
"$CXX" -E -xc++ - <<< '#include <gtest/gtest_prod.h>' > /dev/null 2>&1 || skip "libgtest-dev is not installed"
work=$(mktemp -d) dev=''
trap '[ -z "$dev" ] || kill $dev; wait; rm -rf "$work"' EXIT

port=$((20000 + RANDOM % 12000))
export CONCLAVE_ENDPOINTS=127.0.0.1:$port CONCLAVE_CREDENTIALS=
# As one unit, because the headers take half of the time.
program tests -include "$HERE/test_polled.cpp" "$HERE/test_shared.cpp" -lgtest_main -lgtest
"$BUILD/client/conclave" dev --nodes 1 --groups 2 --durability memory --base-port $port --status-port 0 --etcd-port 0 \
    > "$work/dev.log" 2>&1 &
dev=$!
"$BUILD/client/conclave" put ready yes --timeout 90s > /dev/null || die "no cluster: $(cat "$work/dev.log")"

headline "the tests"
"$OUT/tests" --gtest_brief=1

headline "the programs of the guide, without exceptions"
expected=('saving part 2 with token [1-9]' '{shop}/apples is 9' 'the second wait was cancelled' 'the mode is blue')
[ -z "$(guide_block cpp $((${#expected[@]} + 1)))" ] || die "the guide has a program that this test does not know"
# As one program, which takes the number of the one to run.
numbers=$(seq ${#expected[@]})
{
    for number in $numbers; do guide_block cpp "$number" | grep '^#include'; done
    for number in $numbers; do
        echo "namespace guide$number {" && guide_block cpp "$number" | grep -v '^#include' && echo "}"
    done
    echo 'int main(int, char **argv) {'
    for number in $numbers; do echo "    if (std::atoi(argv[1]) == $number) return guide$number::main();"; done
    echo '}'
} > "$OUT/guide.cpp.$$"
if cmp -s "$OUT/guide.cpp"{.$$,}; then rm "$OUT/guide.cpp.$$"; else mv "$OUT/guide.cpp"{.$$,}; fi
program guide "$OUT/guide.cpp" -fno-exceptions -fno-rtti
for number in $numbers; do
    timeout 120 "$OUT/guide" "$number" > "$work/said" || die "program $number has failed"
    grep -q "${expected[number - 1]}" "$work/said" || die "program $number has printed: $(cat "$work/said")"
done

headline "the order gateways"
example=$ROOT/examples/order_gateways
program gateway "$example/gateway.cpp"
program venue "$example/venue.cpp"
export BUILD PROGRAMS=$OUT TTL_MS=2000
gateways() { # STATUS SUMMARY ARGUMENT...
    local status=0 said
    said=$("$ROOT/tests/own_network.sh" "$example/run" "${@:3}" 2>&1) || status=$?
    [[ $status = "$1" && $said =~ takeover:\ [0-9]+\ ms.*200\ orders:\ $2 ]] ||
        die "run ${*:3} has ended with status $status:"$'\n'"$said"
}
runs=()
side_by_side() { "$@" & runs+=($!); }
side_by_side gateways 0 '0 sent twice, 0 lost, 0 refused' kill
side_by_side gateways 0 '0 sent twice, 0 lost, 1 refused' pause
if [ "${FULL:-}" = 1 ]; then
    side_by_side gateways 1 '1 sent twice, 0 lost' kill resend
    side_by_side gateways 1 '1 sent twice, 0 lost' pause no-fence
    side_by_side gateways 1 '0 sent twice, 1 lost' pause skip
fi
for run in "${runs[@]}"; do wait "$run"; done

if [[ ${FULL:-} = 1 && $# = 1 ]]; then # no variant changes these
    headline "the example compiles itself"
    PROGRAMS='' gateways 0 '0 sent twice, 0 lost' kill

    headline "each program of the guide alone, and C++20"
    for number in $numbers; do guide_block cpp "$number" | "$CXX" "${LANGUAGE[@]}" -fsyntax-only -xc++ -; done
    "$CXX" "${LANGUAGE[@]}" -std=c++20 -fsyntax-only "$HERE/driver.cpp"

    headline "all checks of clang-tidy"
    "$HERE/lint.sh" || [ $? = 77 ]
fi

if [ "${FULL:-}" = 1 ]; then
    headline "a DPDK port"
    program on_dpdk "$HERE/on_dpdk.cpp" -lconclave-dpdk
    ASAN_OPTIONS=detect_leaks=0 "$HERE/dpdk.sh" "$BUILD" "$OUT/on_dpdk" || [ $? = 77 ] # DPDK keeps its memory
fi
say "passed"
