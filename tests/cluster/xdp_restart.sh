#!/usr/bin/env bash
# A secure node on net_af_xdp has no privileges left to remove its XDP program. It must start again all the same.
#
#   xdp_restart.sh BUILD
export CLUSTER_NODES=1 CLUSTER_SEALED=1
# shellcheck source=tests/harness/lib.sh
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_prepare "$1" dpdk net_af_xdp
# `ip netns exec` would hide the BPF file system, which a host with systemd has, and in which libxdp keeps its state.
mount -t bpf none /sys/fs/bpf || skip "the kernel has no BPF file system"
start_in_net() { nsenter --net="/run/netns/$CLUSTER_NS" "$@" & }
serves() { running 1 || die "the node did not start"; cluster_has_leader; }

for dispatcher in without with; do
    [ $dispatcher = without ] || unset LIBXDP_SKIP_DISPATCHER
    for end in stop kill stop; do
        say "$dispatcher libxdp's dispatcher: start, $end"
        cluster_start 1
        eventually "the node" serves
        "cluster_$end" 1
    done
done

say "a program that libxdp had begun to remove: it counts no users"
program=$(find /usr/lib*/bpf /usr/lib/*/bpf -name xsk_def_xdp_prog.o 2> /dev/null | head -1) || true
head -c 4 /dev/zero > "$CLUSTER_DIR/zero"
"llvm-objcopy$LLVM_SUFFIX" --update-section .data="$CLUSTER_DIR/zero" "$program" "$CLUSTER_DIR/xsk_def_xdp_prog.o" || skip "needs llvm-objcopy and libxdp's program"
in_net ip -force link set d1 xdp obj "$CLUSTER_DIR/xsk_def_xdp_prog.o" sec xdp 2> /dev/null || skip "ip cannot load XDP programs"
cluster_start 1
eventually "the node" serves

say "a second node on the same interface does not take the program away"
sed "s|^data_dir.*|&-second|; s|--file-prefix [^ ]*|&-second|" "$CLUSTER_DIR/node1.ini" > "$CLUSTER_DIR/second.ini"
expect 1 nsenter --net="/run/netns/$CLUSTER_NS" "$BIN/dataplane/conclaved" --config "$CLUSTER_DIR/second.ini"
grep -q "could not be given its queues" "$CLUSTER_DIR/said" || die "$(cat "$CLUSTER_DIR/said")"
eventually "the node" serves
cluster_test_end
