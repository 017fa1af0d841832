# The steps of a release that meson does not run: the simulation, the trial, packages and other machines.
# shellcheck shell=bash disable=SC2154

cannot_run() { say "SKIPPED: $1"; exit 77; } # REASON

# simulate COUNT FIRST-SEED OPTION...: that many runs of the simulator. An interruption loses at most 1,000 of them.
simulate() {
    local end=$(($2 + $1)) first count
    prepare default
    build_for build sim
    for ((first = $2; first < end; first += 1000)); do
        count=$((end - first < 1000 ? end - first : 1000))
        once "sim --seeds $count --from $first${3:+ ${*:3}}" \
            build/tests/sim/sim --seeds $count --from $first "${@:3}" --jobs "$(nproc)"
    done
}

# Each release has the same seeds. scripts/search draws higher ones.
test_simulation() {
    simulate 15000 100000
    simulate 5000 100000 --bft
}

test_spin() {
    local model
    ./scripts/setup --group release || exit 1
    for model in tests/spin/*.pml; do once "spin, ${model##*/}" tests/spin/run "${model##*/}"; done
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
    step "packages" ./scripts/package build-package/dist || return
    step "they have a profile" grep -q '^use ' build-package/optimized
    step "the optimized benchmarks" build build-package &&
        once "one of them runs" ./scripts/bench kept --rounds 1 --build build-package
    for port in udp net_af_xdp; do
        once "qualify over $port" tests/cluster/qualify_packages.sh build-package/dist $port
    done
}

test_trial() { # SECONDS SEED
    prepare release
    command -v "$CLANG" > /dev/null || die "the sanitized gateways need $CLANG: run ./scripts/setup"
    build_for build trial_clients
    step "build with clang" build_sanitized gateway_pair &&
        step "install the clients" tests/gateway/clients/install go redisson symfony portalocker zookeeper trial &&
        once "the trial, $1 s, seed $2" \
            tests/gateway/trial/trial.py build --seconds "$1" --seed "$2" --timed --gateways build-sanitized
}

prepare_vm() { # TARGET...
    [ "$(id -u)" = 0 ] && [ -c /dev/net/tun ] || cannot_run "virtual machines need root and /dev/net/tun"
    ./scripts/setup --group vm || exit 1
    prepare default
    build_targets=$* build_strictly=yes build build
}

test_cards() {
    prepare_vm dataplane/conclaved client/conclave bench/load
    once "three guests" tests/vm/three.sh .
    once "each card" tests/vm/cards.sh .
}

test_rehearsal() {
    prepare_vm client/conclave
    # The step `packages` runs lintian.
    step "packages" ./scripts/package --no-lintian "$work/dist" && once "Containerfile" tests/vm/container.sh "$work/dist"
    once "rehearsal" tests/vm/rehearsal.sh
}
