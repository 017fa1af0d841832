#!/usr/bin/env bash
# Ends guest N at once, as a power cut does; without N, all guests, cables and the network namespace.
#   stop.sh DIR [N]
set -euo pipefail
dir=$1
# shellcheck source=tests/vm/common.sh
. "$(dirname "$0")/common.sh"
files=("$dir/pid${2:-}")
[ $# -gt 1 ] || files=("$dir"/pid? "$dir"/*.pid)
for file in "${files[@]}"; do
  ours "$file" || continue
  pid=$(cat "$file")
  kill -KILL "$pid"
  while [ -e "/proc/$pid" ]; do sleep 0.05; done
  rm -f "$file"
done
[ $# -gt 1 ] || [ ! -e "/run/netns/$net" ] || ip netns delete "$net"
