#!/usr/bin/env bash
# Makes the root file system of all guests from the programs and libraries installed here.
#   image.sh DIR CHECKOUT      writes DIR/root.img; CHECKOUT/build must have conclaved and conclave
set -euo pipefail
dir=$1 checkout=$(realpath "$2")
# shellcheck source=tests/vm/common.sh
. "$(dirname "$0")/common.sh"
modules=$(printf '%s\n' /lib/modules/*-cloud-amd64 | tail -1)
drivers=/usr/lib/x86_64-linux-gnu/dpdk
root=$(mktemp -d "$dir/root.XXXXXX")
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"

mkdir -p "$root"/{bin,sbin,dev,proc,sys,tmp,run,var/run,data,usr/bin,usr/local/bin,lib64}
cp "$(command -v busybox)" "$root/bin/busybox"
"$root/bin/busybox" --list | grep -v busybox | while read -r name; do ln -s busybox "$root/bin/$name"; done
ln -s /bin/busybox "$root/sbin/modprobe" # the kernel calls it by this path
rm "$root"/bin/{ip,tc,ping} # the real ones, below, can do more
for program in ip tc ping lspci dmsetup; do cp "$(PATH=$PATH:/usr/sbin command -v $program)" "$root/usr/bin/"; done
cp "$checkout"/build/{dataplane/conclaved,client/conclave,client/conclave-tools} "$root/usr/local/bin/"
(cd / && cp -a --parents "${drivers#/}"/pmds-* "$root")

# Every library that one of these needs, at its own path. libgcc_s is loaded later, by pthread_exit.
{
  ldd "$root"/usr/bin/* "$root"/usr/local/bin/* "$drivers"/pmds-*/*.so 2> /dev/null || true
  printf 'x => %s (\n' /lib/x86_64-linux-gnu/libgcc_s.so.1
} | sed -n 's/.*=> \(\/[^ ]*\) (.*/\1/p; s/^[[:space:]]*\(\/lib64[^ ]*\) (.*/\1/p' | sort -u | while read -r library; do
  case $library in "$drivers"* | "$checkout"*) continue ;; esac
  mkdir -p "$root${library%/*}"
  # A DPDK driver must stay a link: two copies under two names are loaded twice, and DPDK panics
  # ("tailq is already registered").
  case $(readlink -f "$library") in
    "$drivers"*) ln -s "$(readlink -f "$library")" "$root$library" ;;
    *) cp -L "$library" "$root$library" ;;
  esac
done
install -D -m 644 /etc/ld.so.cache "$root/etc/ld.so.cache" # for a path outside the loader's default ones

for part in drivers/{vfio,uio,virtio,net,md,block,char} net virt lib crypto arch/x86/crypto; do
  (cd / && cp -a --parents "${modules#/}/kernel/$part" "$root")
done
cp "$modules"/modules.* "$root$modules/"
install -m 755 "$here"/{init,shell} "$root"
rm -f "$dir/root.img"
truncate -s "$(($(du -sm "$root" | cut -f1) * 5 / 4 + 64))M" "$dir/root.img"
mke2fs -q -t ext4 -O ^has_journal -d "$root" "$dir/root.img"
