#!/usr/bin/env bash
# Replaces guest N's cable by one that loses, delays or cuts short what passes, both ways; without options, by a good one.
#   cable.sh DIR N [wirefilter options]      --loss 5 (percent) --delay 2 (ms) --dup 5 --mtu 1474 ...; see wirefilter(1)
# Works on any kernel, unlike netem. The guest's tap gets a bridge of its own, which two taps and wirefilter connect to br0.
set -euo pipefail
dir=$1 n=$2
shift 2
# shellcheck source=tests/vm/common.sh
. "$(dirname "$0")/common.sh"
for part in filter$n inner$n outer$n; do
  if ours "$dir/$part.pid"; then kill "$(cat "$dir/$part.pid")"; fi
  rm -f "$dir/$part.pid"
done
if [ $# = 0 ]; then
  ip -n "$net" link set "t$n" master br0
  exit
fi
ip -n "$net" link show "br$n" > /dev/null 2>&1 || ip -n "$net" link add "br$n" type bridge
ip -n "$net" link set "br$n" up
ip -n "$net" link set "t$n" master "br$n"
for side in inner outer; do
  in_net vde_switch -tap "$side$n" -sock "$dir/$side$n" -daemon -pidfile "$dir/$side$n.pid"
  ip -n "$net" link set "$side$n" master "$([ $side = inner ] && echo "br$n" || echo br0)" up
done
wirefilter --vde-plug "$dir/inner$n:$dir/outer$n" --daemon --pidfile "$dir/filter$n.pid" "$@"
