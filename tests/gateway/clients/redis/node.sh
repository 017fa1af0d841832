#!/usr/bin/env bash
# The lock libraries for ioredis. Only the package of redlock 4 has a test suite; node/ has tests for the others.
#
#   node.sh BUILD redlock|redis-semaphore [MOCHA-OPTION...]
. "$(dirname "$0")/lib.sh"

export NODE_PATH=$CACHE/redis-node/node_modules
case $2 in
redlock) tests=("$NODE_PATH/redlock4/test.js" "$HERE/node/redlock_test.js") ;;
redis-semaphore) tests=("$HERE/node/semaphore_test.js") ;;
*) die "unknown client '$2'; use redlock or redis-semaphore" ;;
esac
needs_programs node "$NODE_PATH/.bin/mocha"
redis_begin "$1"
"$NODE_PATH/.bin/mocha" --exit --fail-zero --timeout "${CLUSTER_PATIENCE}s" "${tests[@]}" "${@:3}"
cluster_test_end
