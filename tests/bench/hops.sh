#!/usr/bin/env bash
# An acquire takes the five hops that `hops` times, and the table adds them up.
#
#   hops.sh PATH-OF-HOPS
set -euo pipefail
"$1" | jq -en 'input | .warm + .cold | length == 10 and min > 0'
table=$(python3 -B "$(dirname "$0")/../../bench/cluster/report.py" hops \
    <<< '{"warm": [100, 200, 300, 400, 1000], "cold": [1000, 1000, 1000, 1000, 3000]}')
echo "$table"
grep -qF 'measured | 2.0 | 7.0 |' <<< "$table"
grep -qF 'of 2.5 us | 7 | 12 |' <<< "$table"
