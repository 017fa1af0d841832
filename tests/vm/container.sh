#!/usr/bin/env bash
# Runs the instructions of packaging/Containerfile without a container engine, in a copy of the guests' Debian root.
# Then a secure node must serve there as process 1, with the image's user and a read-only root, and stop cleanly.
# The gateway must accept its files as the same user.
#   container.sh PACKAGES      PACKAGES: the directory that scripts/package has filled
set -euo pipefail
packages=$(realpath "$1")
cd "$(dirname "$0")/../.."
. scripts/lib.sh
root=$(mktemp -d -p /var/tmp) engine='' # /tmp may be a tmpfs, which the node refuses
trap '[ -z "$engine" ] || kill -KILL $engine; wait; rm -rf --one-file-system "$root"' EXIT
cp -a "$(tests/vm/debian.sh)/." "$root"
inside() { chroot "$root" env DEBIAN_FRONTEND=noninteractive "$@"; }
inside dpkg --purge systemd-sysv systemd udev > /dev/null # a base image has none

command=()
while read -r instruction rest; do
  case $instruction in
    '#' | ARG | FROM | EXPOSE) ;;
    COPY) (cd "$packages" && eval "cp ${rest% *} $root${rest##* }") ;;
    RUN) said=$(inside sh -c "$rest" < /dev/null 2>&1) || die "$rest: $(tail <<< "$said")" ;;
    USER) user=$rest ;;
    VOLUME) volume=$rest ;;
    ENTRYPOINT | CMD) mapfile -t -O ${#command[@]} command < <(jq -r '.[]' <<< "$rest") ;;
    *) die "this test does not know $instruction" ;;
  esac
done < packaging/Containerfile

inside conclave cluster new --nodes 1@127.0.0.1:7100 --gateways 1@127.0.0.1 --dir /root/cluster --data-dir "$volume/data" > /dev/null
inside sh -c "cp /root/cluster/*-1/* /etc/conclave && chown -R $user /etc/conclave"
chroot --userspec "$user" "$root" conclave-gateway --config /etc/conclave/gateway.ini --check > /dev/null
printf '[wal]\nsegment_size = 4MiB\n[raft]\nlog_size = 1MiB\n' >> "$root/etc/conclave/node.ini"
# shellcheck disable=SC2016 # for the inner shell
unshare --net --mount --pid --fork --kill-child sh -ec 'ip link set lo up
  mount --bind "$0" "$0"; mount --bind "$0$1" "$0$1"; mount -t proc proc "$0/proc"; mount -o remount,bind,ro "$0"
  shift; exec chroot "$@"' "$root" "$volume" --userspec "$user" "$root" "${command[@]}" &
engine=$!
until node=$(pgrep -P $engine -x conclaved); do kill -0 $engine && sleep 0.1; done
nsenter --net -t "$node" chroot "$root" sh -c '. /root/cluster/admin/env && conclave cluster init && conclave lock printer --wait 1m -- echo inside'
kill -TERM "$node"
wait $engine
engine=''
say passed
