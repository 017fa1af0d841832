#!/usr/bin/env bash
# Prints the path of a vfio.ko for the guests' kernel that works without an IOMMU. Debian builds its own without
# CONFIG_VFIO_NOIOMMU. The first call builds it from Debian's sources, and installs nothing. It is kept beside the root of debian.sh.
set -euo pipefail
release=$(printf '%s\n' /lib/modules/*-cloud-amd64 | tail -1)
release=${release##*/}
module=${CONCLAVE_VM_CACHE:-/var/cache/conclave-vm}/$release/vfio.ko
[ ! -e "$module" ] || { echo "$module"; exit; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
source=linux-source-$(cut -d. -f1,2 <<< "$release")
parts=$(apt-cache depends "linux-headers-$release" | sed -nE 's/^ *Depends: (linux-(headers|kbuild)-.*)/\1/p')
# shellcheck disable=SC2086 # a list of names
apt-get download -qq -o APT::Sandbox::User=root "$source" "linux-headers-$release" $parts >&2
for package in *.deb; do dpkg-deb -x "$package" .; done
tar -xf "usr/src/$source.tar.xz" --strip-components 2 "$source/drivers/vfio"
headers=$work/usr/src/linux-headers-$release
sed -i "s| /usr/src| $work/usr/src|" "$headers/Makefile"
sed -i '/^obj-/{/ vfio\.o$/!d}' vfio/Makefile # the other modules can stay as they are
make -C "$headers" M="$work/vfio" KCFLAGS=-DCONFIG_VFIO_NOIOMMU=1 modules > log 2>&1 || { tail log >&2; exit 1; }
strip --strip-debug vfio/vfio.ko
install -D -m 644 vfio/vfio.ko "$module"
echo "$module"
