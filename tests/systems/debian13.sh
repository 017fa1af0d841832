#!/usr/bin/env bash
# Runs the commands of the README, the tutorial and the C guide's installation as they are printed, with the libraries
# of Debian 13.
#
#   tests/systems/debian13.sh [OPTION...]    options for the README's ./scripts/test; by default only the quick suites
. tests/systems/lib.sh
export CLUSTER_HUGEPAGES=0 # they belong to the machine outside
# The newest libraries are the same on every system.
[ $# != 0 ] || set -- --only 'unit transcript instructions scripts manual dissector !release !newest_*'

run_commands() { # PAGE FIRST [LAST]: the page's lines from one pattern to another
    local lines line
    mapfile -t lines < <(code_blocks "$1" sh | awk -v first="$2" -v last="${3:-$2}" '$0 ~ first { on = 1 } on; on && $0 ~ last { exit }')
    [ ${#lines[@]} != 0 ] || die "$1 has no command '$2'"
    for line in "${lines[@]}"; do
        headline "\$ $line"
        eval "$line"
    done
}

run_commands README.md '^./scripts/demo'
./scripts/test "$@"
run_commands docs/tutorial.md '^./scripts/setup' '^ninja'
run_commands docs/guides/c.md '^ninja -C build installable' '^cc '

# In a network of its own, because the ports are fixed. The tests above have run the blocks that show output.
use_cluster() {
    run_commands README.md '^export PATH' '^conclave dev'
    conclave lock ready --wait 60s --timeout 60s -- true
    prints_token eval "$(code_blocks docs/guides/c.md sh | grep -m1 -F ./example)"
    prints_token build/venv/bin/python -c "$(code_blocks README.md python)"
}
python3 -m venv --clear build/venv
build/venv/bin/pip install --quiet .
tests/harness/own_network.sh bash -c ". tests/systems/lib.sh; $(declare -f run_commands use_cluster); use_cluster"
say "passed"
