#!/usr/bin/env bash
# Prints the path of a directory with Debian's standard kernel, which unlike the cloud kernel has vfio without an IOMMU:
# vmlinuz, initrd, and lib/modules with what the guests need. It is kept beside the root of debian.sh, and is not installed.
set -euo pipefail
package=$(apt-cache depends linux-image-amd64 | sed -n 's/^ *Depends: \(linux-image-.*\)/\1/p')
release=${package#linux-image-}
kept=${CONCLAVE_VM_CACHE:-/var/cache/conclave-vm}/$package
[ ! -d "$kept" ] || { echo "$kept"; exit; }

rm -rf "$kept.new"
mkdir -p "$kept.new"/{all,first/{bin,dev,root},done}
cd "$kept.new"
apt-get download -qq -o APT::Sandbox::User=root "$package" >&2
dpkg-deb -x ./*.deb all
[ -d all/lib ] || ln -s usr/lib all/lib
depmod -b all "$release"

# copy_modules DIR MODULE...: with all that they depend on.
copy_modules() {
  modprobe -d "$PWD/all" -S "$release" --show-depends -a "${@:2}" | sed -n "s|^insmod $PWD/all/*\([^ ]*\).*|\1|p" | sort -u |
    (cd all && xargs cp --parents -t "../$1" "lib/modules/$release"/modules.{order,builtin,builtin.modinfo})
  depmod -b "$1" "$release"
}
copy_modules "done" vfio_pci vfio_iommu_type1 virtio_pci virtio_console virtio_net dm_log_writes xfs
copy_modules first nvme ext4 crc32c_generic
cp "$(command -v busybox)" first/bin/
cat > first/init << 'END'
#!/bin/busybox sh
busybox mount -t devtmpfs dev /dev
for module in crc32c_generic ext4 nvme; do busybox modprobe $module; done
until busybox mount -t ext4 /dev/nvme0n1 /root 2> /dev/null; do busybox sleep 1; done
exec busybox switch_root /root /sbin/init
END
chmod +x first/init
(cd first && find . | busybox cpio -o -H newc 2> /dev/null) > done/initrd
cp all/boot/vmlinuz-* done/vmlinuz
mv "done" "$kept"
rm -rf "$kept.new"
echo "$kept"
