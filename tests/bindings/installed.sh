#!/usr/bin/env bash
# Runs the install.sh of a language against a secure cluster.
#
#   tests/bindings/installed.sh BUILD LANGUAGE
#
# An installation downloads packages, so this test has no network namespace. Its nodes have a loopback address that no
# other test uses.
set -euo pipefail
BIN=$(realpath "$1")
cd "$(dirname "$0")/../.."
# shellcheck disable=SC2034 # for scripts/cluster.sh
CLUSTER_SEALED=1 CLUSTER_IDLE=sleep CLUSTER_PATIENCE=90 CLUSTER_HOST=127.51.$(($$ / 250 % 250)).$(($$ % 250 + 1))
. scripts/lib.sh
. scripts/cluster.sh

cluster_init udp memory
trap cluster_remove EXIT
cluster_start 1 2 3
cluster_wait_leader
"tests/bindings/$2/install.sh" "$BIN"
