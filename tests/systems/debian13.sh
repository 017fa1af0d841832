#!/usr/bin/env bash
# Runs the commands of the README as they are printed, with the compilers and libraries of Debian 13.
#
#   tests/systems/debian13.sh [OPTION...]    options for the README's ./scripts/test; by default --quick
. tests/systems/lib.sh
export CLUSTER_HUGEPAGES=0 # they belong to the machine outside
[ $# != 0 ] || set -- --quick

run_commands() { # FIRST LAST: the README's lines from one pattern to another
    local lines line
    mapfile -t lines < <(readme_blocks sh | awk -v first="$1" -v last="${2:-$1}" '$0 ~ first { on = 1 } on; on && $0 ~ last { exit }')
    [ ${#lines[@]} != 0 ] || die "the README has no command '$1'"
    for line in "${lines[@]}"; do
        headline "\$ $line"
        eval "$line"
    done
}

run_commands '^./scripts/demo'
./scripts/test "$@"
run_commands '^./scripts/setup' '^ninja'
readme_blocks c > example.c
run_commands '^ninja -C build installable' '^cc '

# In a network of its own, because the ports are fixed.
use_cluster() {
    run_commands 'conclave dev' &
    build/client/conclave lock ready --wait 60s --timeout 60s -- true
    run_commands '^export PATH' '^conclave status'
    (cd "$(mktemp -d)" && ln -s /conclave/README.md . && run_commands '^conclave cluster new')
    prints_token eval "$(readme_blocks sh | grep -F ./example)"
    prints_token build/venv/bin/python -c "$(readme_blocks python)"
}
python3 -m venv --clear build/venv
build/venv/bin/pip install --quiet .
tests/own_network.sh bash -c ". tests/systems/lib.sh; $(declare -f run_commands use_cluster); use_cluster"
say "passed"
