#!/usr/bin/env bash
# old_node.sh BUILD: a gateway keeps its promises with a node of the last release too.
. "$(dirname "$0")/../upgrade/lib.sh"

released_build "$1"
exec tests/own_network.sh python3 -B tests/users/promises/run.py "$1" --node "$OLD" --doors '^(etcd|redis.password)$' \
    --rows '^(audit|revocation): (?!an_administrator_writes)'
