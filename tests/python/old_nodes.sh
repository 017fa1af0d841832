#!/usr/bin/env bash
# old_nodes.sh BUILD: the library also keeps its promises with nodes of the last release.
. "$(dirname "$0")/../harness/lib.sh"

released_build "$1"
TEST_OLD_BUILD=$OLD exec tests/python/run.sh "$1" tests/python/test_promises.py OldNodes
