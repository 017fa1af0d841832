#!/usr/bin/env bash
# The same random and bad requests get the same replies from two gateways and from a real Consul 1.7.3, with indexes
# in the same order. differential_tolerated.py lists what may differ.
#
#   differential.sh BUILD [OPTION...]
#
#   --requests N   how many to send; 20000 by default
#   --seed N       other requests; 1 by default
#   --round N      only this round of the seed. Each round has its own keys and sessions
#   --keep-going   after a difference, go on with the next round
#   -k PATTERN     only the tests with such a name: "random" or "odd"
here=$(dirname "$(realpath "$0")")
. "$here/../clients/cache.sh"

if [ ! -x "${1:-}/gateway/program/conclave-gateway" ]; then
    sed -n '2,/^here/s/^# \?//p' "$0"
    [[ ${1:-} == -h || ${1:-} == --help ]]
    exit
fi
export CONSUL=$CACHE/consul/bin/consul CHECKPOINT_DISABLE=1
if [ ! -x "$CONSUL" ]; then
    echo "skipped: Consul is not installed; ./scripts/test --step clients tries to install it"
    exit 77
fi
exec "$here/../../harness/run.sh" "$1" "$here/differential.py" "${@:2}"
