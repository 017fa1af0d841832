#!/usr/bin/env bash
# releases.sh BUILD: runs test_releases.py with the programs of release 0.6.0.
export UPGRADE_FROM=1d3f1e13cb68
. "$(dirname "$0")/../../harness/lib.sh"
released_build "$1" gateway/program/conclave-gateway
tests/gateway/several/lease_owners.sh "$1" "$OLD"
TEST_OLD_BUILD=$OLD exec tests/harness/run.sh "$1" tests/gateway/several/test_releases.py
