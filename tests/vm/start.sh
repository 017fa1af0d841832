#!/usr/bin/env bash
# Starts guest N (1 to 9) with one emulated network card on the bridge, and waits for its shell.
#   start.sh DIR N CARD [more qemu arguments]      CARD as -device takes it: e1000e, vmxnet3, ...; see cards.sh
# DIR holds root.img (image.sh). The guest's data disk is DIR/dataN.img, made if it is missing.
# QEMU: another qemu. CPUS, MEMORY, HUGEPAGES (2 MiB each): of the guest. QUEUES: of the tap, for virtio with several.
# ROOT: a root disk of this guest alone, which keeps its writes. INIT: its first process. BOOT_SECONDS: how long to wait.
# IOMMU=off: the guest's kernel uses none.
set -euo pipefail
dir=$1 n=$2 card=$3
shift 3
# shellcheck source=tests/vm/common.sh
. "$(dirname "$0")/common.sh"

if [ ! -e "/run/netns/$net" ]; then
  ip netns add "$net"
  ip -n "$net" link set lo up
  ip -n "$net" link add br0 type bridge
  ip -n "$net" addr add 10.66.0.100/24 dev br0 # of the clients
  ip -n "$net" link set br0 up
fi
if ! ip -n "$net" link show "t$n" > /dev/null 2>&1; then
  # shellcheck disable=SC2086
  ip -n "$net" tuntap add "t$n" mode tap ${QUEUES:+multi_queue}
  ip -n "$net" link set "t$n" master br0 up
fi
if [ ! -e "$dir/data$n.img" ]; then
  truncate -s 512M "$dir/data$n.img"
  mke2fs -q -t ext4 "$dir/data$n.img"
fi

# intremap=on needs kernel-irqchip=split. The root disk is shared: snapshot=on keeps each guest's writes to itself.
# On a busy machine, the kernel's check of its timer can fail and end the boot.
# The card is the first device after the disks, so its address in the guest is always 0000:00:03.0.
in_net "${QEMU:-qemu-system-x86_64}" -nodefaults -display none -no-reboot -daemonize -pidfile "$dir/pid$n" \
  -machine q35,kernel-irqchip=split -accel tcg -cpu max -smp "${CPUS:-1}" -m "${MEMORY:-1024}" \
  -device intel-iommu,intremap=on \
  -kernel "$(printf '%s\n' /boot/vmlinuz-*-cloud-amd64 | tail -1)" \
  -append "root=/dev/nvme0n1 rw init=${INIT:-/init} console=ttyS0 quiet no_timer_check mitigations=off panic=-1 intel_iommu=${IOMMU:-on} iomem=relaxed hugepages=${HUGEPAGES:-96} node=$n" \
  -drive "file=${ROOT:-$dir/root.img,snapshot=on},if=none,id=root,format=raw" -device nvme,drive=root,serial=root,addr=1 \
  -drive "file=$dir/data$n.img,if=none,id=data,format=raw" -device nvme,drive=data,serial=data,addr=2 \
  -netdev "tap,id=net0,ifname=t$n,script=no,downscript=no${QUEUES:+,queues=$QUEUES}" \
  -device "$card,netdev=net0,id=card0,mac=${MAC:-52:54:00:66:00:0$n},addr=3" \
  -serial "file:$dir/console$n.log" \
  -device virtio-serial-pci -chardev "socket,id=shell,path=$dir/shell$n,server=on,wait=off" -device virtserialport,chardev=shell \
  -monitor "unix:$dir/monitor$n,server=on,wait=off" "$@"
guest "$n" true "${BOOT_SECONDS:-120}"
