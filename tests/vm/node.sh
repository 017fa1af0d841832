#!/usr/bin/env bash
# Makes guest N a node, as an operator would: binds its card to vfio-pci, mounts its data disk, starts conclaved.
#   node.sh DIR N NODES      NODES: how many guests form the cluster. conclaved's output is in /data/out of the guest
# DRIVER: instead of vfio-pci. INI: more lines for the configuration file.
# An emulated processor is slow: hence long election times, a small log, and idle threads that sleep.
set -euo pipefail
dir=$1 n=$2 count=$3
# shellcheck source=tests/vm/common.sh
. "$(dirname "$0")/common.sh"
card=0000:00:03.0 driver=${DRIVER:-vfio-pci}
nodes=$(for i in $(seq "$count"); do printf '%s@10.66.0.%s:7100, ' "$i" "$i"; done)
guest "$n" "
set -e
if ! grep -q ' /data ' /proc/mounts; then # through device-mapper, so that disk.sh can let the disk fail
  modprobe dm_mod
  [ -e /dev/dm-0 ] || dmsetup create data --noudevsync --table \"0 \$(blockdev --getsz /dev/nvme1n1) linear /dev/nvme1n1 0\"
  mount /dev/dm-0 /data
fi
modprobe -a vfio_iommu_type1 $driver # without the first, DPDK finds \"No supported IOMMU extensions\"
at=/sys/bus/pci/devices/$card
if [ \"\$(basename \"\$(readlink \$at/driver)\")\" != $driver ]; then
  [ ! -e \$at/driver ] || echo $card > \$at/driver/unbind
  echo $driver > \$at/driver_override
  echo $card > /sys/bus/pci/drivers_probe
fi
cat > /data/node.ini <<END
[cluster]
id = 0x66
nodes = ${nodes%, }
bootstrap = on
[security]
open = on
[node]
id = $n
data_dir = /data/node
[port]
type = dpdk
eal = --in-memory --no-telemetry -a $card
device = $card
[raft]
profile = wide-area
log_size = 4MiB
[wal]
segment_size = 4MiB
[topology]
idle = sleep
${INI:-}
END
conclaved --config /data/node.ini --check > /dev/null
setsid conclaved --config /data/node.ini > /data/out 2>&1 &
echo \$! > /run/conclaved.pid
"
