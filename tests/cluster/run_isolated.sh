#!/usr/bin/env bash
# Runs a test that does not source lib.sh in namespaces of its own (isolate.sh).
#
#   tests/cluster/run_isolated.sh COMMAND [ARGUMENT...]
set -euo pipefail
. "$(dirname "$0")/isolate.sh"
exec "$@"
