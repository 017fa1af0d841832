#!/usr/bin/env bash
# The same random commands get the same replies from a gateway and from a real Redis 7.0. tolerated.py lists what may differ.
#
#   differential.sh BUILD [OPTION...]
#
#   --commands N   how many to send; 100000 by default
#   --seed N       other commands; 1 by default
#   --round N      only this round of the seed. Each round begins with new connections and no keys
#   --keep-going   after a difference, go on with the next round
#   --verbose      print each command and its replies
. "$(dirname "$0")/lib.sh"

compare_begin "$@"
[[ $(redis-cli --version) == *' 7.0.'* ]] || skip "the gateway has the replies of Redis 7.0, but this is $(redis-cli --version)"
cluster_test_begin "$1" udp
# A pause of the machine must not look like an endless script, or like a cluster that does not answer.
printf '[cluster]\ntimeout = 60s\n[redis]\nflush = on\nscript_time = 5s\n' > "$CLUSTER_DIR/gateway.ini"
open_gateway_start 1 --config "$CLUSTER_DIR/gateway.ini" --redis-listen 127.0.0.1:6379
redis_link
# Redis looks for timeouts of blocking commands `hz` times a second.
"$CLUSTER_DIR/redis-server" --bind 127.0.0.1 --port 6380 --dir "$CLUSTER_DIR" --save '' --hz 200 > "$CLUSTER_DIR/redis.log" &
eventually "Redis to start" grep -qs 'Ready to accept' "$CLUSTER_DIR/redis.log"
if ! python3 tests/gateway/redis_compare/differential.py --gateway 6379 --redis 6380 "${@:2}"; then
    tail -n 5 "$CLUSTER_DIR/gateway1.log"
    trap cluster_remove EXIT # the counters of the nodes would only hide the difference
    exit 1
fi
cluster_test_end
