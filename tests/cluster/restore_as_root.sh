#!/usr/bin/env bash
# Root restores and recovers two groups for another user, and learns which members the new cluster has.
#
#   tests/cluster/restore_as_root.sh BUILD udp
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_GROUPS=2 CLUSTER_SEGMENT=1MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
needs_root "other owners"
cluster_test_begin "$@"
cd "$CLUSTER_DIR" || exit
conclave put key 1 > /dev/null
# A new cluster serves a moment before its log has the table of members.
backup_has_members() {
    rm -rf backup probe
    conclave snapshot save backup > /dev/null
    sed "s|^data_dir = .*|data_dir = $PWD/probe|; s/^\(nodes = [^,]*\),.*/\1/" node1.ini > probe.ini
    ends_with 0 'the old one had' conclave snapshot restore backup --config probe.ini --lock-delay 0s
}
eventually "a backup with the members" backup_has_members
restore() { # DIRECTORY PATTERN [SED-COMMAND]
    sed "s|^data_dir = .*|data_dir = $PWD/$1|; ${3:-}" node1.ini > restore.ini
    ends_with 0 "$2" conclave snapshot restore backup --config restore.ini --lock-delay 0s --keep-credentials ||
        die "restore does not say '$2': $(cat said)"
}
belongs() { [ -z "$(find "$1" ! -uid "$2")" ] || die "not all of $1 belongs to user $2: $(find "$1" ! -uid "$2")"; } # DIRECTORY USER
install -d -o 12345 state state/old || skip "there are no other users here"

headline "a new directory goes to the owner of its parent, or to the user of the configuration"
restore state/new 'The new cluster has nodes 1, 2, 3, as in \[cluster\] nodes\.$'
belongs state/new 12345
# shellcheck disable=SC2016 # for sed
restore named 'belongs to user 65534' '$a [security]\nsecret = secret\nadministrators = admin\nuser = nobody'
belongs named 65534
restore of-root 'chown -R'

headline "files that were there keep their owner"
touch -d yesterday state/old/notes
touch outside
ln -s "$PWD/outside" state/old/link
ln outside state/old/hard
restore state/old 'has node 1, .* the old one had nodes 1, 2, 3' 's/^\(nodes = [^,]*\),.*/\1/'
belongs state/old/group-1 12345
belongs state/old/notes 0
belongs outside 0

headline "a recovery creates files too"
rm state/new/snapshot-b state/new/group-1/lock
expect 0 conclave cluster recover state/new --yes --lock-delay 0s
belongs state/new 12345
cluster_test_end
