#!/usr/bin/env bash
# The drop-in for af_xdp in docs/operating/dpdk.md leaves one queue also where the driver has no combined ones.
# If the driver cannot change them at all, systemd must start the node anyway.
. "$(dirname "$0")/../harness/lib.sh"
needs_root "an interface"
needs_programs ethtool
ip link add eth1 numrxqueues 4 numtxqueues 4 type veth peer name other numrxqueues 4 numtxqueues 4
line=$(interface=eth1 bash -c "$(grep -E '^one_queue=' docs/operating/dpdk.md)
    cat << END
$(grep -E '^ExecStartPre=.*one_queue' docs/operating/dpdk.md)
END")
[[ $line = ExecStartPre=-+* ]] || die "a failure would stop the node: $line"
ethtool -L eth1 rx 4 tx 4 || skip "this kernel's veth has a fixed number of queues"
eval "${line#*+}" 2> /dev/null
[ "$(ethtool -l eth1 | awk '$1 == "RX:" { count = $2 } END { print count }')" = 1 ] || die "$(ethtool -l eth1)"
say passed
