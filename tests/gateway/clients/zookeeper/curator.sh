#!/usr/bin/env bash
# Curator's recipes across two gateways. Its own tests run their servers inside their process.
#
#   curator.sh BUILD [PART-OF-A-TEST'S-NAME]
. "$(dirname "$0")/lib.sh"

needs_jars zookeeper
clients_begin "$1"
clients_gateway_start 2
"${JAVA[@]}" -cp "$CACHE/zookeeper/*" "$HERE/Recipes.java" "$(gateway_address 1)" "$(gateway_address 2)" "${2:-}"
cluster_test_end
