# ./scripts/bench features: builds the drivers of bench/languages, and passes them to features.py. Sourced by
# scripts/bench.
# shellcheck shell=bash

declare -A FEATURES_DRIVER # the command line of each
FEATURES_COMMANDS=(python3 -B bench/languages/python/with_commands.py)

features_driver() { FEATURES_DRIVER[$1]=$(printf '%q ' "${@:2}"); } # NAME COMMAND...

# build.sh prints the command line last. It ends with 77 if the compiler is missing.
features_from_script() { # NAME FOLDER BUILD [ARGUMENT]
    local output status=0
    output=$("bench/languages/$2/build.sh" "$3") || status=$?
    case $status in
    0) FEATURES_DRIVER[$1]="$(tail -n 1 <<< "$output") ${4:-}" ;;
    77) say "$1: $(tail -n 1 <<< "$output")" ;;
    *) die "bench/languages/$2/build.sh has failed: $(tail -n 20 <<< "$output")" ;;
    esac
}

features_aetcd() {
    local venv=$PEERS_BUILD/python list=bench/languages/python/requirements.txt
    if ! cmp -s $list "$venv/requirements.txt"; then
        python3 -m venv --clear "$venv"
        "$venv/bin/pip" install --quiet --requirement $list
        cp $list "$venv/requirements.txt"
    fi
    features_driver aetcd "$venv/bin/python" -B bench/languages/python/with_aetcd.py
}

features_build() { # DRIVER
    case $1 in
    c) features_driver c "$BIN/bench/language_c" default ;;
    c-thread | c-polled) features_driver "$1" "$BIN/bench/language_c" "${1#c-}" ;;
    cpp | rust | java | go) features_from_script "$1" "$1" "$BIN" ;;
    threads | asyncio) features_from_script "$1" python "$BIN" "$1" ;;
    commands) features_driver commands "${FEATURES_COMMANDS[@]}" conclave "$BIN/client/conclave" ;;
    clientv3)
        go_build bench/peers/etcd -o "$PEERS_BUILD/clientv3" ../../languages/go/{main,etcd}.go
        features_driver clientv3 "$PEERS_BUILD/clientv3"
        ;;
    jetcd) features_from_script jetcd jetcd "$PEERS_BUILD" ;;
    aetcd) features_aetcd ;;
    etcdctl)
        go_build bench/peers/etcd -o "$PEERS_BUILD/etcdctl" go.etcd.io/etcd/etcdctl/v3
        features_driver etcdctl "${FEATURES_COMMANDS[@]}" etcdctl "$PEERS_BUILD/etcdctl"
        ;;
    hiredis | redis-cli)
        if ! command -v redis-check-rdb > /dev/null || [ ! -x "$BIN/bench/language_redis" ]; then
            say "SKIPPED: $1, because Redis or its C library is missing: run ./scripts/setup --group peers"
        elif [ "$1" = hiredis ]; then
            features_driver hiredis "$BIN/bench/language_redis"
        else
            features_driver redis-cli "${FEATURES_COMMANDS[@]}" redis-cli redis-cli
        fi
        ;;
    esac
}

features() {
    take_options "--rounds= --seconds= --features= --interfaces= --json= --markdown=" "$@"
    local name needed drivers=() program=(python3 -B bench/cluster/features.py "$@")
    needed=$("${program[@]}" --list-drivers)
    command -v go > /dev/null || die "install Go: etcd and its client are built from their sources"
    release_build
    peers_build_etcd
    [ -x "$PEERS_BUILD/etcd" ] || die "the table needs etcd"
    for name in $needed; do features_build "$name"; done
    for name in "${!FEATURES_DRIVER[@]}"; do drivers+=(--driver "$name=${FEATURES_DRIVER[$name]}"); done
    exec "${program[@]}" --build "$BIN" "${drivers[@]}"
}
