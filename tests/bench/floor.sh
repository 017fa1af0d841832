#!/usr/bin/env bash
# As a leader, pingpong replies only after a follower has, and one follower is enough.
#
#   floor.sh PATH-OF-PINGPONG
set -euo pipefail
pingpong=$1 servers=()
trap 'kill "${servers[@]}"' EXIT
serve() {
    "$pingpong" serve --seconds 60 --listen "$@" &
    servers+=($!)
}
measure() { "$pingpong" measure --peer 127.0.0.1:27901 --rounds 10 -w json; }

serve 127.0.0.1:27901 --follower 127.0.0.1:27902 --follower 127.0.0.1:27903
if measure; then echo "the leader has replied without a follower" >&2 && exit 1; fi
serve 127.0.0.1:27903
measure | jq -en 'input | .rounds == 10'
