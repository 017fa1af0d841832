# What the tests in this folder share. tests/systems/run starts them in a Debian 13 root, at the top of the checkout.
# shellcheck shell=bash
set -euo pipefail
. scripts/lib.sh
[ "$PWD" = /conclave ] || die "this test installs packages, so start it with tests/systems/run"

need() { # PACKAGE...: installs them
    ! dpkg-query -s "$@" > /dev/null 2>&1 || return 0
    say "installing $*"
    apt-get update -qq
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" > /dev/null
}

# Prints the code blocks of a page in that language.
code_blocks() { sed -n "/^\`\`\`$2\$/,/^\`\`\`\$/ {/^\`\`\`/d; p}" "$1"; } # PAGE LANGUAGE

prints_token() { [[ $("$@") =~ ^token\ [0-9]+$ ]] || die "$* did not print its token"; } # COMMAND...

build_server() {
    ./scripts/setup --group build
    build_targets="client/conclave client/libconclave.a dataplane/conclaved" build_strictly=yes build build "${SHARED_OPTIONS[@]}"
}

# start_node open|secure: a cluster of one node from BIN, which ends with the script.
# shellcheck disable=SC2034 # for scripts/cluster.sh
start_node() {
    CLUSTER_NODES=1 CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB CLUSTER_KEY=$RANDOM
    [ "$1" = open ] || CLUSTER_SEALED=1
    . scripts/cluster.sh
    cluster_init udp disk
    trap cluster_remove EXIT
    cluster_start 1
    cluster_wait_leader
}
