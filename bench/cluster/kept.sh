# ./scripts/bench kept: what a kept lock costs its keeper, and another client. Sourced by scripts/bench.
# shellcheck shell=bash

kept_locks() {
    take_options "--rounds= --only= --markdown= --build=" "$@"
    release_build
    running_cluster udp "${OPTION[--only]:-disk}"
    for _ in $(seq "${OPTION[--rounds]:-7}"); do "$BIN/bench/kept" "$ENDPOINTS"; done > "$CLUSTER_DIR/kept.jsonl"
    report kept < "$CLUSTER_DIR/kept.jsonl" | tee "${OPTION[--markdown]:-/dev/null}"
}
