# ./scripts/bench page: takes all figures of docs/reference/performance.md in one run; sourced by scripts/bench.
# shellcheck shell=bash
#
# Each benchmark runs as a process of its own, so that its failure does not end the others. The names of a part's files
# in $PAGE_RESULTS begin with the name of the part. page.py writes the pages from these files alone.

PAGE_PARTS="compare conditions kept failover core hops tail"

# page_collect FILE NAME BENCHMARK...: runs a benchmark that writes FILE, and saves that as NAME, also after a failure.
page_collect() {
    local status=0
    rm -f "$1"
    ./scripts/bench "${@:3}" || status=$?
    cp "$1" "$PAGE_RESULTS/$2" && return $status
}

page_failovers() {
    local status=0 lines=build-release/failover.jsonl
    local benchmark=(failover --kills "${OPTION[--kills]:-9}" --profile default --only disk)
    page_collect $lines failover-udp.jsonl "${benchmark[@]}" || status=1
    CLUSTER_BEACONS=off page_collect $lines failover-timeouts.jsonl "${benchmark[@]}" || status=1
    if [ "$(id -u)" = 0 ]; then
        page_collect $lines failover-dpdk.jsonl "${benchmark[@]}" --dpdk || status=1
    else
        say "SKIPPED: failover with DPDK ports, because it needs root"
    fi
    return $status
}

page_measure() { # PART
    local rounds=() seconds=()
    [ -z "${OPTION[--rounds]:-}" ] || rounds=(--rounds "${OPTION[--rounds]}")
    [ -z "${OPTION[--seconds]:-}" ] || seconds=(--seconds "${OPTION[--seconds]}")
    case $1 in
    compare)
        page_collect build/bench/compare.jsonl compare.jsonl \
            compare --brief --memif --no-page --systems "${OPTION[--systems]:-}" "${rounds[@]}" "${seconds[@]}"
        ;;
    failover) page_failovers ;;
    kept | hops) ./scripts/bench "$1" "${rounds[@]}" --markdown "$PAGE_RESULTS/$1.md" ;;
    conditions | core | tail) ./scripts/bench "$1" "${rounds[@]}" "${seconds[@]}" --markdown "$PAGE_RESULTS/$1.md" ;;
    esac
}

page() {
    take_options "--rounds= --seconds= --kills= --systems= --part= --results= --render" "$@"
    check_names --systems "$COMPARE_SYSTEMS"
    check_names --part "$PAGE_PARTS"
    local part parts=${OPTION[--part]:-$PAGE_PARTS} failed='' started
    PAGE_RESULTS=${OPTION[--results]:-build/bench/page}
    if [ -n "${OPTION[--render]:-}" ]; then parts=''; else release_build; fi
    for part in ${parts//,/ }; do
        headline "Part $part"
        started=$SECONDS
        mkdir -p "$PAGE_RESULTS"
        rm -f "$PAGE_RESULTS/$part"{.md,.jsonl,-*.jsonl}
        compare_machine > "$PAGE_RESULTS/$part.machine"
        page_measure "$part" 2>&1 | tee "$PAGE_RESULTS/$part.log" || failed+=,$part
        say "$part took $((SECONDS - started)) s"
    done
    python3 bench/cluster/page.py "$PAGE_RESULTS" .
    [ -z "$failed" ] || die "some parts have failed: see their logs in $PAGE_RESULTS, and repeat them with --part ${failed#,}"
}
