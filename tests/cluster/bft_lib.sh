# Functions for the tests of the Byzantine mode; sourced by each of them.
# shellcheck shell=bash
export CLUSTER_BFT=1
. "$(dirname "${BASH_SOURCE[0]}")/lib_keys.sh"

start_liar() { # NODE LIE,...
    LIES=$2 CLUSTER_PROGRAM=$BIN/tests/liar/lying_conclaved cluster_start "$1"
}
is_healthy() { ends_with 0 healthy conclave status --check; }
await_health() { eventually "a healthy cluster" is_healthy; }
said() { grep -q -- "$1" "$CLUSTER_DIR/said" || die "'$1' is missing in: $(cat "$CLUSTER_DIR/said")"; }
