#!/usr/bin/env bash
# shellcheck disable=SC2317 # leads is called by name
# One node alone, on one kind of card after the other: ping, locks, load.
#   cards.sh CHECKOUT [CARD...]      CARD as -device takes it. igb needs a newer qemu than bookworm's: QEMU=path
# Prints "ok CARD" or "not ok CARD"; exits with 1 if a card failed. Removes everything that it made.
set -uo pipefail
[ $# -gt 0 ] || { sed -n '3,5s/^# \{0,1\}//p' "$0"; exit 2; }
checkout=$(realpath "$1")
shift
dir=$(mktemp -d "${TMPDIR:-/tmp}/conclave.XXXXXX")
# shellcheck source=tests/vm/common.sh
. "$(dirname "$0")/common.sh"
trap '"$here/stop.sh" "$dir"; rm -rf "$dir"' EXIT
trap 'exit 130' INT TERM
[ $# -gt 0 ] || set -- e1000e e1000 vmxnet3 virtio-net-pci,disable-legacy=on,iommu_platform=on

leads() { CONCLAVE_ENDPOINTS=$(endpoints 1) in_net "$checkout/build/client/conclave" status --require-leader; }

"$here/image.sh" "$dir" "$checkout" || exit
failed=0
for card; do
  began=$SECONDS
  if "$here/start.sh" "$dir" 1 "$card" && "$here/node.sh" "$dir" 1 1 && wait_for 30 leads && "$here/smoke.sh" "$dir" "$checkout" 1
  then echo "ok $card ($((SECONDS - began)) s)"
  else
    echo "not ok $card ($((SECONDS - began)) s)"
    guest 1 "grep -v 1048576 /data/out" 10 | sed 's/^/  /'
    failed=1
  fi
  "$here/stop.sh" "$dir" 1
  rm -f "$dir/data1.img"
done
exit $failed
