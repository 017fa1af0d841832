#!/usr/bin/env bash
# old_node.sh BUILD: what a gateway says if its cluster is too old for the protocol whose tests are in PYTHONPATH.
# shellcheck disable=SC2034 # for lib.sh
UPGRADE_FROM=1d3f1e13cb68 # the last release with feature level 12
. "$(dirname "$0")/../upgrade/lib.sh"

released_build "$1"
OLD_CONCLAVE=$OLD/client/conclave exec tests/own_network.sh python3 -m unittest test_operations.OldNode
