#!/usr/bin/env bash
# Redis' locks work while an old node runs, and their fencing tokens when the level has risen.
#
#   tests/upgrade/tokens.sh BUILD
. "$(dirname "$0")/lib.sh"
needs_root "Redis' port"
[ -x "$1/gateway/program/conclave-gateway" ] || skip "this build has no gateway"
needs_programs redis-cli
upgrade_prepare "$1"

take_over() { expect 0 redis-cli -e eval "redis.call('del', 'lock') return redis.call('set', 'lock', 'me')" 0; }

old_start 1 2 3
a_leader > /dev/null
gateway_start 1 --endpoints "$ENDPOINTS" --listen off --redis-listen 127.0.0.1:6379
eventually "the gateway" ends_with 0 OK redis-cli set lock first
for node in 1 2 3; do
    take_over
    ends_with 0 'feature level 11' redis-cli conclave.token lock || die "an old cluster gives tokens"
    states_equal
    replace_node $node new
done
eventually "a token" ends_with 0 '^[0-9]' redis-cli conclave.token lock
token=$(redis-cli conclave.token lock)
take_over
[ "$(redis-cli conclave.token lock)" -gt "$token" ] || die "the token has not risen"
states_equal
cluster_test_end
