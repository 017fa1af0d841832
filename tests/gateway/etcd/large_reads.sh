#!/usr/bin/env bash
# Renewals go on beside a list of 150 MB, and beside 100 sorted reads of 500,000 keys. The default
# limit has room for other tests on the same machine. On an idle one, set RENEWAL_MS_MAX=100.
# shellcheck source=tests/gateway/etcd/lib.sh
. "$(dirname "$0")/lib.sh"
needs_programs python3

cluster_test_prepare "$1" udp
for node in 1 2 3; do
    printf '[limits]\nkeys = 600000\npieces = 4000000\nhistory = 64MiB\n' >> "$CLUSTER_DIR/node$node.ini"
done
cluster_start 1 2 3
open_gateway_start 1
python3 -B tests/gateway/etcd/clients.py renewals "$(gateway_address 1)" "${RENEWAL_MS_MAX:-1500}"
[ "$(metric 1 work_pauses_total)" -gt 5000 ] || die "the reads have not paused often enough"
cluster_test_end
