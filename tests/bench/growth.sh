#!/usr/bin/env bash
# Each kind of growth_client stores what it should, and its writes keep that number constant.
# Usage: growth.sh BUILD-DIRECTORY
set -euo pipefail
json=$(mktemp)
trap 'rm -f "$json"' EXIT
"$(dirname "$0")/../../scripts/bench" growth --build "$1" --only memory --sizes 1100 --rounds 1 --seconds 0.05 --json "$json"
# The client writes one more key, to wait for a leader.
jq -en 'input | map(.filled.stored | [.keys - 1, .locks, .leases]) ==
    [[1100, 0, 0], [0, 1100, 128], [0, 0, 1100], [1100, 0, 0], [0, 1100, 128]] and
    all(.filled.rounds[0].operations >= 512)' "$json"
