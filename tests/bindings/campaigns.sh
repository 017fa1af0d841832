#!/usr/bin/env bash
# campaigns.sh BUILD COMMAND...: runs the leader and follower of a guide, which never ends, and forces it out. It must
# lead again, work as that leader, and print both tokens. The election is {db}, and the work changes {db}/work.
set -euo pipefail
conclave=$1/client/conclave said=$(mktemp)
"${@:2}" > "$said" 2>&1 &
program=$!
trap 'kill $program; rm "$said"' EXIT

eventually() { # COMMAND...
    for _ in $(seq 1200); do "$@" && return || sleep 0.05; done
    echo "Waited in vain for: $*" && cat "$said" && exit 1
}
last_token() { grep -o 'leader.* with token [1-9][0-9]*$' "$said" | awk 'END { print $NF }' || true; }
has_other_leader() { [ "$(last_token)" != "$1" ]; } # TOKEN
has_worked() { "$conclave" get '{db}/work' &> /dev/null; }

eventually has_other_leader ''
eventually has_worked
first=$(last_token)
"$conclave" force-release --election '{db}' --token "$first" --yes > /dev/null
"$conclave" del '{db}/work' > /dev/null
eventually has_other_leader "$first"
eventually has_worked
