#!/usr/bin/env bash
# old_node.sh BUILD zookeeper|consul: what a gateway says if its cluster is too old for that protocol.
# shellcheck disable=SC2034 # for lib.sh
UPGRADE_FROM=1d3f1e13cb68 # the last release with feature level 12
. "$(dirname "$0")/../harness/lib.sh"

released_build "$1"
TEST_OLD_BUILD=$OLD exec tests/harness/run.sh "$1" "tests/gateway/$2/test_old_node.py"
