#!/usr/bin/env bash
# Makes the root disk of a fresh Debian host. Guests reach no package source, so it has what PACKAGE depends on or
# recommends, but none of the project's own packages.
#   debian_image.sh DIR PACKAGE      writes DIR/root.img
set -euo pipefail
dir=$1 package=$2
# shellcheck source=tests/vm/common.sh
. "$(dirname "$0")/common.sh"
base=$("$here/debian.sh")
own=$(sed -n 's/^Package: //p' "$here/../../packaging/debian/control" | paste -sd '|')
needs=$(for field in Depends Recommends; do dpkg-deb -f "$package" $field; done | tr , '\n' | sed 's/^ //' | grep -vE "^($own|)( |$)" | paste -sd ,)
root=$(mktemp -d "$dir/root.XXXXXX")
trap 'rm -rf --one-file-system "$root"' EXIT
cp -a "$base/." "$root"
DEBIAN_FRONTEND=noninteractive chroot "$root" sh -c 'apt-get update && apt-get satisfy -y --no-install-recommends "$@"' - "$needs" \
  > "$dir/apt.log" 2>&1 || { tail "$dir/apt.log"; exit 1; }
rm -rf "$root"/var/lib/apt/lists/* "$root"/var/cache/apt/archives/*.deb
mkdir -p "$root/usr/lib/modules"
cp -a "$(printf '%s\n' /lib/modules/*-cloud-amd64 | tail -1)" "$root/usr/lib/modules/"

units=$root/etc/systemd/system
mkdir -p "$units"/{sysinit.target.wants,service.d} "$root/etc/systemd/system.conf.d"
install -m 755 "$here/shell" "$root"
# The data disk goes through dm-log-writes, so that a power cut can lose what was not flushed: see replay.py.
cat > "$units/rig.service" << 'END'
[Unit]
DefaultDependencies=no
After=systemd-udevd.service
[Service]
ExecStartPre=modprobe dm_log_writes
ExecStartPre=sh -c 'dmsetup create data --table "0 $$(blockdev --getsz /dev/nvme1n1) log-writes /dev/nvme1n1 /dev/nvme2n1"'
ExecStart=/shell
END
ln -s ../rig.service "$units/sysinit.target.wants/"
# Without this, udev finds the file system on the raw disk too, and may mount it from there.
echo 'KERNEL=="nvme[123]n1", ENV{UDEV_DISABLE_PERSISTENT_STORAGE_RULES_FLAG}="1"' > "$root/etc/udev/rules.d/10-rig.rules"
ln -s /dev/null "$root/etc/systemd/network/99-default.link" # the kernel's card stays eth0

# Emulation is slow. So nothing times out, nothing needless starts, and idle stages wake less often.
printf '[Manager]\nDefaultTimeoutStartSec=20min\nDefaultDeviceTimeoutSec=20min\n' > "$root/etc/systemd/system.conf.d/rig.conf"
printf '[Service]\nWatchdogSec=0\nTimerSlackNSec=20ms\n' > "$units/service.d/rig.conf"
for unit in getty.target timers.target e2scrub_reap.service systemd-pstore.service ldconfig.service systemd-journal-catalog-update.service \
  sys-kernel-{debug,tracing,config}.mount sys-fs-fuse-connections.mount modprobe@{drm,fuse,loop,configfs,efi_pstore}.service; do
  ln -s /dev/null "$units/$unit"
done
chroot "$root" systemd-id128 new > "$root/etc/machine-id"
: > "$root/etc/fstab"

rm -f "$dir/root.img"
truncate -s 2G "$dir/root.img"
mke2fs -q -t ext4 -E lazy_itable_init=0 -d "$root" "$dir/root.img"
