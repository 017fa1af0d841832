#!/usr/bin/env bash
# releases.sh BUILD: gateways of the last release work beside those of this source tree.
. "$(dirname "$0")/../../harness/lib.sh"
released_build "$1" gateway/program/conclave-gateway
tests/gateway/several/lease_owners.sh "$1" "$OLD"
TEST_OLD_BUILD=$OLD exec tests/harness/run.sh "$1" tests/gateway/several/test_releases.py OldGateways
