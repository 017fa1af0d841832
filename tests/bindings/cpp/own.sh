#!/usr/bin/env bash
# own.sh BUILD [asan]: the tests of the C++ client, the programs of its guide, and the order gateways.
# FULL=1 adds a DPDK port, C++17 and C++20, all checks of clang-tidy, and the example's mistakes.
[ -n "${OWN_NETWORK:-}" ] || exec "$(dirname "$0")/../../harness/own_network.sh" "$0" "$@"
# shellcheck source=tests/bindings/cpp/lib.sh
. "$(dirname "$0")/lib.sh"
# clang takes much less time, and the driver is built with the usual compiler.
if [[ $# = 1 && ${FULL:-} != 1 ]]; then set -- "$1" "$(quickest_variant)"; fi
prepare "$@"
"$CXX" -E -xc++ - <<< '#include <gtest/gtest_prod.h>' > /dev/null 2>&1 || skip "libgtest-dev is not installed"
work=$(mktemp -d) dev='' candidates=()
trap '[ -z "$dev" ] || kill "${candidates[@]}" $dev || true; wait; rm -rf "$work"' EXIT

port=$((20000 + RANDOM % 12000))
export CONCLAVE_ENDPOINTS=127.0.0.1:$port CONCLAVE_CREDENTIALS=
# As one unit, because the headers take half of the time.
program tests -include "$HERE/test_polled.cpp" "$HERE/test_shared.cpp" -lgtest_main -lgtest
"$BUILD/client/conclave" dev --nodes 1 --groups 2 --durability memory --base-port $port --status-port 0 --etcd-port 0 \
    > "$work/dev.log" 2>&1 &
dev=$!
"$BUILD/client/conclave" put ready yes --timeout 90s > /dev/null || die "no cluster: $(cat "$work/dev.log")"

headline "the tests"
"$OUT/tests" --gtest_brief=1 | tee "$work/said"
grep -q 'PASSED  ] [1-9]' "$work/said" || die "no test has run"

headline "the warnings and the refusals"
for compiler in g++ "clang++$LLVM_SUFFIX"; do
    command -v $compiler > /dev/null || continue
    $compiler "${LANGUAGE[@]}" -Wno-error -fsyntax-only "$HERE/warnings.cpp" 2> "$work/said" &&
        awk -F: 'FNR == NR { if (sub(/^ .* \/\/ /, "")) expected[FNR] = missing[FNR] = $0; next }
            !/: warning: / { next }
            $1 ~ /warnings.cpp$/ && $2 in expected && index($0, expected[$2]) { delete missing[$2]; next }
            { print "not expected: " $0; wrong = 1 }
            END { for (line in missing) { print "no warning in line " line; wrong = 1 }; exit wrong }' \
            "$HERE/warnings.cpp" "$work/said" || die "$compiler: $(grep error "$work/said")"
    ! $compiler "${LANGUAGE[@]}" -fsyntax-only "$HERE/refused.cpp" 2> "$work/said" || die "$compiler refuses nothing"
    while IFS=: read -r line text; do
        grep -q "refused.cpp:$line:" "$work/said" && grep -v '^ *[0-9]* |' "$work/said" | grep -F "${text#*// }" > /dev/null ||
            die "$compiler does not refuse line $line of refused.cpp"
    done < <(grep -n '^ .* // ' "$HERE/refused.cpp")
done

headline "the programs of the guide, without exceptions"
expected=('saving part 2 with token [1-9]' '' '{shop}/apples is 9' 'the second wait was cancelled' 'the mode is blue')
[ -z "$(guide_block cpp $((${#expected[@]} + 1)))" ] || die "the guide has a program that this test does not know"
numbers=$(seq ${#expected[@]})
join_guide "$ROOT/docs/guides/cpp.md" > "$OUT/guide.cpp.$$"
if cmp -s "$OUT/guide.cpp"{.$$,}; then rm "$OUT/guide.cpp.$$"; else mv "$OUT/guide.cpp"{.$$,}; fi
program guide "$OUT/guide.cpp" -fno-exceptions -fno-rtti
for number in $numbers; do
    [ -n "${expected[number - 1]}" ] || continue
    timeout 120 "$OUT/guide" "$number" > "$work/said" || die "program $number has failed"
    grep -q "${expected[number - 1]}" "$work/said" || die "program $number has printed: $(cat "$work/said")"
done

# The second program never ends. Ann leads, loses the lead to Bob, and gets it back when he loses it.
campaign() { "$OUT/guide" 2 "$1" > "$work/$1" & candidates+=($!); } # NAME
conclave() { "$BUILD/client/conclave" --timeout 90s "$@" 2>&1; }
await_line() { # PATTERN COMMAND...
    local limit=$((SECONDS + 90))
    until "${@:2}" | grep "$1" > /dev/null; do
        [ $SECONDS -lt $limit ] && sleep 0.05 || die "${*:2} has not printed $1"
    done
}
campaign ann && await_line '^ann$' conclave get '{db}/writer'
campaign bob && await_line 'the leader is ann' cat "$work/bob"
for successor in bob ann; do
    await_line lease= conclave queue --election '{db}'
    conclave force-release --election '{db}' --yes > /dev/null
    await_line "^$successor$" conclave get '{db}/writer'
done
await_line 'the leader is bob' cat "$work/ann"
kill "${candidates[@]}" && candidates=()

headline "the order gateways"
example=$ROOT/examples/order_gateways
program gateway "$example/gateway.cpp"
program venue "$example/venue.cpp"
export BUILD PROGRAMS=$OUT TTL_MS=2000
gateways() { # STATUS SUMMARY ARGUMENT...
    local status=0 said
    said=$("$ROOT/tests/harness/own_network.sh" "$example/run" "${@:3}" 2>&1) || status=$?
    [[ $status = "$1" && $said =~ takeover:\ [0-9]+\ ms.*200\ orders:\ $2 ]] ||
        die "run ${*:3} has ended with status $status:"$'\n'"$said"
}
runs=()
side_by_side() { "$@" & runs+=($!); }
TTL_MS=3600000 side_by_side gateways 0 '0 sent twice, 0 lost, 0 refused' kill # needs revoke_on_exit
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

    headline "each program of the guide alone, and the older standards"
    for number in $numbers; do guide_block cpp "$number" | "$CXX" "${LANGUAGE[@]}" -fsyntax-only -xc++ -; done
    for year in 17 20; do "$CXX" "${LANGUAGE[@]}" -std=c++$year -fsyntax-only "$HERE/driver.cpp"; done

    headline "all checks of clang-tidy"
    "$HERE/lint.sh" || [ $? = 77 ]
fi

if [ "${FULL:-}" = 1 ]; then
    headline "a DPDK port"
    program on_dpdk "$HERE/on_dpdk.cpp" -lconclave-dpdk
    ASAN_OPTIONS=detect_leaks=0 "$HERE/dpdk.sh" "$BUILD" "$OUT/on_dpdk" || [ $? = 77 ] # DPDK keeps its memory
fi
say "passed"
