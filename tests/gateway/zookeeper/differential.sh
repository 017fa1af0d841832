#!/usr/bin/env bash
# The same random requests and bad packets get the same replies and events from two gateways and from a real
# ZooKeeper 3.9. differential_tolerated.py lists what may differ.
#
#   differential.sh BUILD [OPTION...]
#
#   --requests N   how many to send; 100000 by default
#   --seed N       other requests; 1 by default
#   --round N      only this round of the seed. Each round has new sessions, and a node of its own
#   --keep-going   after a difference, go on with the next round
#   -k PATTERN     only the tests with such a name: "requests" or "packets"
here=$(dirname "$(realpath "$0")")
. "$here/../clients/cache.sh"

if [ ! -x "${1:-}/gateway/program/conclave-gateway" ]; then
    sed -n '2,/^here/s/^# \?//p' "$0"
    [[ ${1:-} == -h || ${1:-} == --help ]]
    exit
fi
if ! command -v java > /dev/null || [ ! -d "$CACHE/zookeeper" ]; then
    echo "skipped: ZooKeeper is not installed; ./scripts/test --step clients tries to install it"
    exit 77
fi
exec "$here/../../harness/run.sh" "$1" "$here/differential.py" "${@:2}"
