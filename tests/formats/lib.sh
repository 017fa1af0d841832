# The node that write.sh and opens.sh run; sourced by them after they have set FORMAT.
# shellcheck shell=bash disable=SC2034 # cluster_config reads these variables
CLUSTER_NODES=1 CLUSTER_SEGMENT=1MiB CLUSTER_LOG=64KiB
[ "$FORMAT" -lt 12 ] || CLUSTER_LOG=128KiB # the late records must fit into half of it
# Objects have an owner only in a secure cluster. Each run makes new keys, so none are stored.
[ "$FORMAT" -lt 5 ] || CLUSTER_SEALED=1
. "$(dirname "${BASH_SOURCE[0]}")/../harness/lib.sh"
. tests/formats/content.sh

STORED=tests/formats/$FORMAT

# Prints "FORMAT COMMIT" for each row of the table of formats in docs/internals/formats.md.
documented_formats() { sed -nE 's/^\| ([0-9]+) \| commit ([0-9a-f]{12}).*/\1 \2/p' docs/internals/formats.md; }

# Writes 20 values of 400 bytes. A few calls fill the log, so that the node takes a snapshot.
put_filler() { # NUMBER: the first key
    local number
    for number in $(seq "$1" $(($1 + 19))); do printf 'put filler/%d %0400d\n' "$number" "$number"; done |
        conclave shell > /dev/null
}
