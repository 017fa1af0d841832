#!/bin/sh
# All pods of a StatefulSet mount the same secrets. This passes on only the pod's own, so that the
# node's container never sees the keys of the other nodes.
#
#   copy_keys.sh once|follow FROM TO
set -eu
from=$2 to=$3
trap 'exit 0' TERM

# The node must not meet a new key with an old certificate, so a link switches to a whole folder.
copy() { # FOLDER
    [ -d "$from/$1" ] || return 0
    ! diff -r "$from/$1/" "$to/$1/" > /dev/null 2>&1 || return 0
    old=$(readlink "$to/$1" || true) new=$(mktemp -d "$to/.$1.XXXXXX")
    # Kubernetes deletes the folder when the next version arrives. The next round copies that.
    cp -r "$(readlink -f "$from/$1")/." "$new" || { rm -r "$new" && return 0; }
    ln -sfn "${new##*/}" "$to/.next"
    mv -T "$to/.next" "$to/$1"
    [ -z "$old" ] || rm -r "${to:?}/$old"
}

while true; do
    copy "$POD_NAME"
    copy stop-check
    [ "$1" = follow ] || exit 0
    sleep 2 &
    wait $!
done
