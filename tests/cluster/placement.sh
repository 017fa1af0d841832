#!/usr/bin/env bash
# Where the threads and the memory of a secure node are, and what it does under a CPU quota and a limit of locked memory.
#
#   tests/cluster/placement.sh BUILD udp|dpdk
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_NODES=1 CLUSTER_GROUPS=2 CLUSTER_IDLE=auto CLUSTER_SUBMIT=worker
. "$(dirname "$0")/../harness/lib.sh"
needs_root "limits and mounts"
[ "$(nproc)" -ge 2 ] || skip "needs two CPUs"
keys_prepare "$1" "$2"
cpu=$(allowed_cpus | head -n 1) # DPDK would choose this one
config=keys/node-1/node.ini
cp $config unpinned.ini
start_again() { # [COMMAND that runs the node...]
    cluster_stop 1
    : > node1.log
    start_in_net "$@" "$BIN/dataplane/conclaved" --config $config >> node1.log 2>&1
    CLUSTER_PID[1]=$!
    conclave put started 1 > /dev/null
    logs 1 ': leader, term'
}

headline "other threads stay off the CPU of the stages"
sed -i "s/^\[topology\]/&\nport = $cpu\nconsensus = $cpu\nwal = $cpu/" $config
start_again
process=/proc/${CLUSTER_PID[1]}
for task in "$process"/task/*; do
    name=$(cat "$task/comm") && cpus=$(allowed_cpus "$task") || continue
    say "$name: ${cpus//$'\n'/,}"
    [[ $name == lcore* ]] || ! grep -qx "$cpu" <<< "$cpus" || die "the thread $name may run on CPU $cpu"
done
grep -qE '^(iou-wrk|disk)' "$process"/task/*/comm || die "no other thread writes to the disk"

headline "memory"
if [ -e "$process/numa_maps" ]; then
    numa=$(basename /sys/devices/system/cpu/cpu"$cpu"/node*)
    numa=${numa#node}
    logs 1 "numa .*port on $numa, of consensus on $numa, of wal on $numa"
    grep -q " prefer:$numa .*anon=" "$process/numa_maps" || die "no memory is tied to NUMA node $numa"
    grep -q " default stack" "$process/numa_maps" || die "the main thread still prefers a NUMA node"
fi
if has_logged 1 'memory  *locked'; then
    [ "$(awk '$1 == "VmLck:" { print $2 }' "$process/status")" -gt 100000 ] || die "the tables are not locked"
    [[ $(grep -m 1 '^VmFlags.* gd' "$process/smaps") != *' lo '* ]] || die "the main stack cannot grow beyond the limit"
else
    logs 1 'memory  *not locked'
fi
[ "$2" = udp ] || { cluster_test_end && exit; }
start_again prlimit --memlock=1048576 setpriv --bounding-set=-ipc_lock
logs 1 'warning  *memory  *not locked.* the limit is 1024 KiB.*ulimit -l'

headline "a quota of one CPU"
# Only this test's mount namespace sees these files.
mount -t tmpfs none /sys/fs/cgroup
mkdir /sys/fs/cgroup/cpu
echo 100000 100000 > /sys/fs/cgroup/cpu.max
echo 100000 | tee /sys/fs/cgroup/cpu/cpu.cfs_{quota,period}_us > /dev/null
cp unpinned.ini $config
start_again
logs 1 'any cpu, auto .sleep.: port 0, .* wal 1$'
logs 1 'cpu quota  *1, so threads sleep'
set_key 1 idle yield
start_again
logs 1 'warning .*use up the CPU quota of 1,'
cluster_test_end
