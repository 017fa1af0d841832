#!/usr/bin/env bash
# Writes tests/formats/clusters/SAMPLE.tar.xz with the programs of a release. Needs root. Never write a sample again.
#
#   tests/formats/write_cluster.sh BUILD-OF-THE-RELEASE SAMPLE [--pre-shared]
#
# For a release before 0.8.0, set CLUSTER_BEFORE_0_8=1.
#
#   keys/          what `cluster new` has made for three nodes and two groups, with the data directories. Names with
#                  early/ are in the snapshots, and those with late/ in the logs. Node 1 was killed, the others stopped
#   users/         each kind of credentials that the release makes, for the identity `user`. The keys protect nothing
#   content.json   command lines that read everything, and the answers of the release
#   backup, time   a backup of the same state, and when it was saved
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_GROUPS=2 CLUSTER_SEGMENT=1MiB CLUSTER_LOG=64KiB
# The notes of leases contain the name of the host.
[ -n "${OWN_HOST_NAME:-}" ] || OWN_HOST_NAME=1 exec unshare --uts "$BASH" "$0" "$@"
hostname writer
. "$(dirname "$0")/../harness/lib.sh"
. tests/formats/content.sh
needs_root "fixed addresses"
stored=$PWD/tests/formats/clusters/$2.tar.xz
[ ! -e "$stored" ] || die "$stored exists already"
CLUSTER_KEY=0 STATUS_TIMEOUT=10
cluster_test_prepare "$1" udp
cluster_secure "$BIN" "${@:3}"
cd "$CLUSTER_DIR" || exit
keys_add_secret on

offers() { [[ $(conclave credentials new --help) == *"$1"* ]]; } # OPTION
make_user() { conclave credentials new user --authority keys/authority "$@"; }
write_users() {
    mkdir users
    conclave role set user 'read,write,lock:{a}' 'read,write,lock:{b}'
    conclave identity set user user --quota keys=100
    make_user --pre-shared --out users/pre-shared.pem
    [ -e keys/authority/authority.pem ] || return 0
    make_user --out users/certificate.pem
    ! offers --key-type || for type in p256 rsa; do make_user --key-type $type --out users/$type.pem; done
    ! offers --split || make_user --split --out users/split
    # The old form of that directory works at nodes only with this step of the changelog.
    ! offers --split || cat keys/authority.crt >> users/split/ca.crt
}

write_records() { # PREFIX GROUP
    conclave put "$1/key" first
    conclave put "$1/key" second
    conclave add "$1/sum" 42
    conclave decide "$1/decision" yes
    conclave put "$1/ephemeral" here --lease "$(conclave lease grant 24h --group "$2")"
    conclave lock "$1/lock" --detach --ttl 24h --note "a note of $1"
    as users/pre-shared.pem put "$1/owned" mine
}
write_groups() { # WORD
    write_records "{a}$1" 1
    write_records "{b}$1" 0
}
questions() {
    local prefix
    for prefix in '{a}' '{b}'; do
        printf '%s\n' "get $prefix --prefix --hex" "decided $prefix --prefix" "holders $prefix"{early,late}/lock
    done
    printf '%s\n' 'role list' 'identity list'
}
levels_have_risen() { conclave status -w json | json_is '.nodes[] | .level >= 6'; }
all_have_snapshots() {
    local number
    for number in $(seq 20); do printf 'put {%s}filler %0400d\n' a "$number" b "$number"; done | conclave shell
    conclave status -w json | json_is '.nodes[] | .snapshot > $early' --argjson early "$early"
}

cluster_start 1 2 3
eventually "the feature level" levels_have_risen
write_users > /dev/null
write_groups early > /dev/null
early=$(conclave status -w json | jq '[.nodes[].applied] | max')
eventually "snapshots" all_have_snapshots > /dev/null
write_groups late > /dev/null
questions | lasting_answers > content.json
conclave snapshot save backup > /dev/null
cluster_kill 1
cluster_stop 2 3

echo "$EPOCHSECONDS" > ./time
sed -i "s|$CLUSTER_DIR|/srv/conclave|" keys/node-?/node.ini keys/admin/env
mkdir -p "${stored%/*}"
tar c --sort=name --owner=0 --group=0 --numeric-owner --sparse keys users content.json backup time | xz -9 > "$stored"
say "$stored has $(($(size_of "$stored") / 1024)) KiB"
