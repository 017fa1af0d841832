#!/usr/bin/env bash
# Adds other kinds of backups to tests/formats/FORMAT, which opens.sh then restores too. A node of the first build runs
# on the stored directory. Its own command line saves a backup without a leader, and that of each further build saves
# an ordinary one. Nodes of 0.7.0 and 0.8.0 serve a masked level, which the commands of earlier releases keep.
#
#   tests/formats/write_backups.sh FORMAT BUILD-OF-THE-RELEASE [BUILD-OF-AN-EARLIER-RELEASE...]
# shellcheck disable=SC2034 # for lib.sh
FORMAT=${1:?usage: tests/formats/write_backups.sh FORMAT BUILD...}
. "$(dirname "$0")/lib.sh"
cluster_test_prepare "$2" udp

save() { # NAME [OPTION...]
    [ ! -e "$STORED/$1.xz" ] || { say "$STORED/$1.xz exists already" && return; }
    conclave snapshot save "$CLUSTER_DIR/$1" "${@:2}"
    xz -9 < "$CLUSTER_DIR/$1" > "$STORED/$1.xz"
}

mkdir -m 700 "$CLUSTER_DIR/data1"
tar xJf "$STORED/data.tar.xz" --no-same-owner -C "$CLUSTER_DIR/data1"
cluster_start 1
wait_caught_up 1
save backup-without-leader --without-leader
for build in "${@:3}"; do
    BIN=$build save "backup-by-$("$build/client/conclave" --version | cut -d ' ' -f 2)"
done
