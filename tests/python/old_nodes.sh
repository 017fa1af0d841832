#!/usr/bin/env bash
# old_nodes.sh BUILD: the promises that the library also keeps with nodes of 0.7.0.
# shellcheck disable=SC2034 # for lib.sh
UPGRADE_FROM=9ae3a60e4fcf
. "$(dirname "$0")/../harness/lib.sh"

released_build "$1"
TEST_OLD_BUILD=$OLD exec tests/python/run.sh "$1" tests/python/test_promises.py OldNodes
