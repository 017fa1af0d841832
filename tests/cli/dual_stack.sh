#!/bin/sh
# dual_stack.sh CONCLAVE CONCLAVED: runs dual_stack.txt with a network and an /etc/hosts of its own.
set -eu
here=$(dirname "$0")
if [ -z "${DUAL_STACK_INSIDE:-}" ]; then
    unshare -Urnm sh -c 'ip link set lo up && ip -6 address | grep -q ::1' || exit 77
    DUAL_STACK_INSIDE=1 exec unshare -Urnm "$0" "$@"
fi
ip link set lo up
hosts=$(mktemp)
printf '%s\n' '127.0.0.1 both' '127.0.0.2 both' '::1 both' > "$hosts"
mount --bind "$hosts" /etc/hosts
rm "$hosts"
PATH=$(dirname "$(realpath "$2")"):$PATH RESOLV_MULTI=on OWN_NETWORK=1 exec "$here/run.py" "$1" "$here/dual_stack.txt"
