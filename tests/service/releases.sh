#!/usr/bin/env bash
# releases.sh BUILD: runs test_releases.py with the programs of release 0.6.0.
export UPGRADE_FROM=1d3f1e13cb68
. "$(dirname "$0")/../upgrade/lib.sh"
released_build "$1" gateway/program/conclave-gateway
tests/service/lease_owners.sh "$1" "$OLD"
OLD_CONCLAVED=$OLD/dataplane/conclaved OLD_GATEWAY=$OLD/gateway/program/conclave-gateway \
    exec python3 -m unittest test_releases
