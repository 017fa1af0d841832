# ./scripts/bench kept: what a kept lock costs its keeper, and another client. Sourced by scripts/bench.
# shellcheck shell=bash

kept_locks() {
    take_options "--rounds= --only= --markdown=" "$@"
    release_build
    running_cluster udp "${OPTION[--only]:-disk}"
    for _ in $(seq "${OPTION[--rounds]:-7}"); do "$BIN/bench/kept" "$ENDPOINTS"; done > "$CLUSTER_DIR/kept.jsonl"
    statistics 'def short: if . >= 10 then round else (. * 100 | round) / 100 end;
        def times(f): map(f) | "\(median | short) (\(min | short) - \(max | short))";
        def row(text; f): "| \(text) | \(times(f)) | \(map(f / .ordinary) | median | short) |";
        "| | Microseconds | Multiple of an ordinary acquire |", "|---|---|---|",
        "| acquire and release of a kept lock | \(times(.alone)) | |",
        "| the same with a background thread | \(times(.shared)) | |",
        row("an ordinary acquire"; .ordinary),
        row("acquire of a lock that another client keeps"; .recalled),
        row("the same as a try"; .tried)' "$CLUSTER_DIR/kept.jsonl" | tee "${OPTION[--markdown]:-/dev/null}"
}
