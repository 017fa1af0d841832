# The steps of scripts/test that meson does not run: searches, mutants, packages and other machines.
# shellcheck shell=bash disable=SC2154

cannot_run() { say "SKIPPED: $1"; exit 77; } # REASON

# libFuzzer's coverage slows every program down, so the fuzzers have a build of their own.
build_fuzzers() {
    configure_sanitized build-fuzz -Dfuzz=true
    build_targets=$(find tests/fuzz/corpus/* -maxdepth 0 -printf 'tests/fuzz/fuzz_%f ') build_strictly=yes build build-fuzz
}

fuzz() { # NAME
    mkdir "$work/corpus-$1"
    "build-fuzz/tests/fuzz/fuzz_$1" -max_total_time="$seconds" -verbosity=0 -print_final_stats=0 \
        -artifact_prefix=build-fuzz/ "$work/corpus-$1" "tests/fuzz/corpus/$1" > "build-fuzz/fuzz_$1.log" 2>&1 && return
    tail -n 30 "build-fuzz/fuzz_$1.log"
    return 1
}

finish_fuzzers() { # NAME...
    local name
    for name; do finish "$name" && remember "$name"; done
}

test_fuzzers() { # K/N: every Nth parser, beginning with the Kth
    local corpus name batch=() number=0
    prepare ci
    step "build the fuzzers" build_fuzzers || return
    for corpus in tests/fuzz/corpus/*; do
        [ $((number++ % ${1#*/} + 1)) = "${1%/*}" ] || continue
        name="fuzz_${corpus##*/}, $seconds s"
        ! has_passed "$name" || continue
        start "$name" fuzz "${corpus##*/}"
        batch+=("$name")
        [ ${#batch[@]} -lt "$(nproc)" ] || { finish_fuzzers "${batch[@]}"; batch=(); }
    done
    finish_fuzzers "${batch[@]}"
}

# One run in four is in the Byzantine mode. The seeds come from the source tree.
test_simulation() {
    local tree first part protocol
    tree=$(git rev-parse 'HEAD^{tree}') || die "--simulation needs a git checkout"
    prepare default
    build_for build sim
    first=$((0x${tree:0:6} * 100000 + 1000000))
    for part in {0..19}; do
        protocol=()
        [ $((part % 4)) != 3 ] || protocol=(--bft)
        once "1000 runs from $((first + 1000 * part))" \
            build/tests/sim/sim "${protocol[@]}" --seeds 1000 --from $((first + 1000 * part)) --jobs "$(nproc)"
    done
}

# An interrupted run goes on with the next file.
test_mutants() { # K/N: every Nth mutant of each file, beginning with the Kth
    local file names
    prepare ci
    for file in tests/mutants/*.txt; do
        mapfile -t names < <(sed -n 's/^\[\([^]]*\)].*/\1/p' "$file" | sed -n "${1/\//\~}p")
        [ ${#names[@]} = 0 ] ||
            once "${#names[@]} mutants of $(basename "$file" .txt)" ./scripts/mutants --jobs "$(nproc)" "${names[@]}"
    done
}

test_spin() {
    local model
    ./scripts/setup --group release || exit 1
    for model in tests/spin/*.pml; do once "spin, ${model##*/}" tests/spin/run "${model##*/}"; done
}

test_long() {
    once "sim, 20000 seeds" build/tests/sim/sim --seeds 20000 --from 100000 --jobs "$(nproc)"
    once "sim, 30000 seeds, Byzantine" build/tests/sim/sim --bft --seeds 30000 --from 100000 --jobs "$(nproc)"
    # Some bugs need more time: for a log to wrap around, or for a second disk to fail after the first.
    once "sim, 5000 seeds, long runs" build/tests/sim/sim --seeds 5000 --from 200000 --faulty 12000 --jobs "$(nproc)"
    once "crashes of the store, long" timeout --foreground 3000 build/tests/exhaustive/crash --long
    once "orders in the Raft core, long" timeout --foreground 3000 build/tests/exhaustive/orders --long
    once "exclusion, 5 minutes" env EXCLUSION_SECONDS=300 tests/cluster/exclusion.sh build udp
    test_mutants 1/1
    test_spin
}

test_systems() { # NAME...
    local name
    [ "$(uname -m)" = x86_64 ] && unshare --mount --pid --fork true 2> /dev/null ||
        cannot_run "the tests of other systems need an x86-64 machine, and root with the right to make namespaces"
    ./scripts/setup --group systems || exit 1
    for name; do once "$name" tests/systems/run "$name"; done
}

test_packages() {
    local port
    unshare --net --mount true 2> /dev/null ||
        cannot_run "the tests of the packages need root with the right to make namespaces"
    ./scripts/setup || exit 1
    once "optimized build" ./scripts/bench kept --rounds 1
    step "packages" ./scripts/package build-package/dist || return
    step "they have a profile" grep -q '^use ' build-package/optimized
    for port in udp net_af_xdp; do
        once "qualify over $port" tests/cluster/qualify_packages.sh build-package/dist $port
    done
}

test_trial() {
    prepare release
    command -v clang > /dev/null || die "the sanitized gateways need clang: run ./scripts/setup"
    build_for build trial_clients
    step "build with clang" build_sanitized gateway_pair &&
        step "install the clients" tests/gateway/clients/install go redisson symfony portalocker zookeeper trial &&
        once "the trial, $seconds s" tests/gateway/trial/trial.py build --seconds "$seconds" --timed --gateways build-sanitized
}

prepare_vm() {
    [ "$(id -u)" = 0 ] && [ -c /dev/net/tun ] || cannot_run "virtual machines need root and /dev/net/tun"
    ./scripts/setup --group vm || exit 1
    prepare release
    build_all
}

test_cards() {
    prepare_vm
    once "three guests" tests/vm/three.sh .
    once "each card" tests/vm/cards.sh .
}

test_rehearsal() {
    prepare_vm
    step "packages" ./scripts/package "$work/dist" && once "Containerfile" tests/vm/container.sh "$work/dist"
    once "rehearsal" tests/vm/rehearsal.sh
}
