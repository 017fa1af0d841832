#!/usr/bin/env bash
# Redisson's RLock, RFairLock and RReadWriteLock. Its own tests start their servers with Docker.
#
#   redisson.sh BUILD [PART-OF-A-TEST'S-NAME]
. "$(dirname "$0")/lib.sh"

needs_programs java javac
[ -f "$CACHE/redisson/pom.xml" ] || skip "Redisson is not installed; ./scripts/test --step clients tries to install it"
redis_begin "$1"
java -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=warn --class-path "$CACHE/redisson/*" \
    "$HERE/redisson/Locks.java" "${@:2}"
cluster_test_end
