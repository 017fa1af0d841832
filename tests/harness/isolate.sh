#!/usr/bin/env bash
# Lets a test run beside others. A shell test sources this file before anything else. Any other test is its argument:
#
#   tests/harness/isolate.sh COMMAND [ARGUMENT...]
#
# The test starts again in network and mount namespaces of its own, and ISOLATED is then 1. Its ports, its named network
# namespaces, DPDK's run-time files and its mounts are private, and vanish with its last process. Without the right to
# create namespaces, ISOLATED is 0.

if [ "${ISOLATED_PROCESS:-}" = $$ ]; then
    ip link set lo up
    for directory in /run/netns /var/run/dpdk; do
        mkdir -p $directory
        mount -t tmpfs tmpfs $directory
    done
    ISOLATED=1
elif [ "$(id -u)" = 0 ] && command -v ip > /dev/null && unshare --net --mount true 2> /dev/null; then
    ISOLATED_PROCESS=$$ exec unshare --net --mount "$BASH" "$0" "$@"
else
    ISOLATED=0
fi

skip() {
    echo "SKIPPED: $(basename "$0" .sh): $*" >&2
    exit 77
}
needs_root() { [ $ISOLATED = 1 ] || skip "needs root, and the right to create namespaces, for $*"; } # PURPOSE

# Runs a command in the network of the test's parent, for a build that downloads packages.
with_outer_network() { if [ $ISOLATED = 1 ]; then nsenter --target $PPID --net "$@"; else "$@"; fi; } # COMMAND...

# All namespaces share the hugepages. Waits until no other test uses them, and keeps it so until this test ends.
lock_hugepages() {
    local file=/sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages lock
    [ -r $file ] || return 0
    exec {lock}< $file
    flock "$lock"
}

[ "${BASH_SOURCE[0]}" != "$0" ] || exec "$@"
