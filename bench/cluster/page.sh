# ./scripts/bench page: takes all figures of docs/reference/performance.md in one run; sourced by scripts/bench.
# shellcheck shell=bash
#
# Each benchmark runs as a process of its own, so that its failure does not end the others. The names of a part's files
# in $PAGE_RESULTS begin with the name of the part. page.py copies their figures into the data file of the page.

PAGE_PARTS="compare features many standby conditions kept failover hops tail"

# page_run "OPTION..." BENCHMARK...: passes on those of these options that `page` has got.
page_run() {
    local option passed=()
    for option in --build $1; do
        [ -z "${OPTION[$option]:-}" ] || passed+=("$option" "${OPTION[$option]}")
    done
    ./scripts/bench "${@:2}" "${passed[@]}"
}

# page_collect FILE NAME "OPTION..." BENCHMARK...: runs a benchmark that writes FILE, and appends that to NAME, also
# after a failure.
page_collect() {
    local status=0
    rm -f "$1"
    page_run "${@:3}" || status=$?
    cat "$1" >> "$PAGE_RESULTS/$2" && return $status
}

page_failover() { # ROW PROFILE FAILOVER-ARGUMENT...
    page_collect "$BIN/failover.jsonl" "failover-$1.jsonl" '' \
        failover --kills "${OPTION[--kills]:-9}" --only disk --profile "${@:2}"
}

page_failovers() {
    local status=0
    rm -f "$PAGE_RESULTS"/failover-*.jsonl
    page_failover udp default || status=1
    CLUSTER_BEACONS=off page_failover timeouts default || status=1
    CLUSTER_BEACONS=off page_failover fast fast || status=1
    if [ "$(id -u)" = 0 ]; then
        page_failover dpdk default --dpdk || status=1
    else
        say "SKIPPED: failover with DPDK ports, because it needs root"
    fi
    return $status
}

page_table() { # NAME "OPTION..." BENCHMARK...
    rm -f "$PAGE_RESULTS/$1.md"
    page_run "${@:2}" --markdown "$PAGE_RESULTS/$1.md"
}

page_table_of_each_durability() { # BENCHMARK "OPTION..."
    local durability status=0
    for durability in ${OPTION[--only]:-disk memory}; do
        page_table "$1-$durability" "$2" "$1" --only "$durability" || status=1
    done
    return $status
}

# A run with some of the systems, or with one durability, replaces only their results.
page_comparison() { # BENCHMARK "OPTION..." ARGUMENT...
    [ -n "${OPTION[--systems]:-}${OPTION[--only]:-}" ] || rm -f "$PAGE_RESULTS/$1.jsonl"
    page_collect "build/bench/$1.jsonl" "$1.jsonl" "--systems --only $2" "$1" "${@:3}"
}

page_measure() { # PART
    case $1 in
    compare) page_comparison compare "--rounds --seconds" --brief --memif --no-page ;;
    many) page_comparison many "--rounds --seconds" ;;
    standby) page_comparison standby --kills ;;
    features) page_table features "--rounds --seconds" features ;;
    failover) page_failovers ;;
    kept | hops) page_table "$1" --rounds "$1" ;;
    conditions) page_table_of_each_durability conditions "--rounds --seconds" ;;
    tail) page_table_of_each_durability tail --seconds ;;
    esac
}

page_write() { python3 -B bench/cluster/page.py . "$@"; } # PART.machine...
page_save_figures() { # of a benchmark that is run by itself
    jq -c 'select(.point == "machine")' "$FIGURES" > "${FIGURES%.jsonl}.machine"
    page_write "${FIGURES%.jsonl}.machine"
}

page() {
    take_options "--rounds= --seconds= --kills= --systems= --only= --part= --results= --render" "$@"
    check_names --systems "$COMPARE_SYSTEMS"
    check_names --part "$PAGE_PARTS"
    local part parts=${OPTION[--part]:-$PAGE_PARTS} failed='' started
    PAGE_RESULTS=${OPTION[--results]:-build/bench/page}
    [ -z "${OPTION[--render]:-}" ] || { page_write ${OPTION[--results]:+"$PAGE_RESULTS"/*.machine}; return; }
    release_build
    for part in ${parts//,/ }; do
        headline "Part $part"
        started=$SECONDS
        mkdir -p "$PAGE_RESULTS"
        compare_machine > "$PAGE_RESULTS/$part.machine"
        page_measure "$part" 2>&1 | tee "$PAGE_RESULTS/$part.log" || failed+=,$part
        say "$part took $((SECONDS - started)) s"
        page_write "$PAGE_RESULTS/$part.machine"
    done
    [ -z "$failed" ] || die "some parts have failed: see their logs in $PAGE_RESULTS, and repeat them with --part ${failed#,}"
}
