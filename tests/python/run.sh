#!/usr/bin/env bash
# run.sh BUILD FILE [TEST...]|--from COMMIT: builds the wheel, installs it into a virtual environment, and tests it there.
# With --from, the tests and the manual's examples are those of an earlier release, from the repository's history.
set -euo pipefail
source=$(cd "$(dirname "$0")/../.." && pwd)
build=$(realpath "$1")
shift
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$source"
. scripts/python_env.sh
if [ "${1:-}" = --from ]; then
    git cat-file -e "$2^{commit}" 2> /dev/null || { echo "SKIPPED: this repository does not contain commit $2"; exit 77; }
    git archive "$2" tests/python tests/harness docs | tar -x -C "$work"
    # These expect what the changelog ends: forms that run without a lock, and a close that tells nobody.
    ended='a_lock_as_a_condition|a_failed_acquire_is_no_token|only_the_option_calls_on_lost'
    ended+='|the_page_names_all_methods_and_exceptions' # that manual cannot name later methods
    ended+='|eventlet'                                  # it permits no warning, and eventlet now prints one by itself
    ended+='|a_lock_stays_held_while_python_holds_the_gil' # it expects that no lease outlasts its lock
    ended+='|a_watch_begins_with_the_present_keys'         # it expects a list that mixes two revisions
    # These patch inner parts of the package that the agent has replaced. The present tests have them too.
    ended+='|a_cancelled_task|wait_for|keyboard_interrupt|the_time_limit_of_the_package|.*_only_when_the_library_knows'
    ended+='|the_end_of_a_block_asks_the_library|a_token_as_lease_is_a_fence'
    ended+='|a_wait_for_a_loss_asks_the_clock|a_token_stands_for_the_upgrade_.*|a_kept_lock_is_lost_while_.*'
    ended+='|the_lost_name_is_told_.*|the_timeout_counts_while_a_name_server_is_silent'
    sed -i 's/def trace(frame, event, _):/&\n            del _/' "$work/tests/python/test_signals.py" # as the present one
    sed -i -E "s/def test_($ended)\(/def ended_\1(/" "$work"/tests/python/test_*.py
    rm "$work/tests/python/test_native.py" # it compares the package's inner structs with the headers
    # The changelog's upgrade step for scripts that make a new cluster.
    sed -i 's/own, SMALL_NODE, settings)/own, SMALL_NODE, "[cluster]\\nbootstrap = on", settings)/' "$work/tests/harness/cluster.py"
fi

# Tests that run side by side share the environment. The first one after a change makes it anew.
venv=$build/python/venv
(
    flock 9
    sha256sum bindings/python/conclave/{*.py,py.typed} "$build/python/_conclave.so" scripts/wheel pyproject.toml \
        "$(python3 -c 'import sys; print(sys.executable)')" > "$work/sums"
    cmp -s "$work/sums" "$venv/sums" && exit
    python3 -m venv --clear --without-pip "$venv"
    # It takes pip, gevent and eventlet from the environment of scripts/setup.
    where='import sysconfig; print(sysconfig.get_path("purelib"))'
    python3 -c "$where" > "$("$venv/bin/python" -c "$where")/outer.pth"
    "$venv/bin/python" -m pip install --quiet --no-index --ignore-installed "$(scripts/wheel "$work" "$build")"
    cp "$work/sums" "$venv"
) 9> "$venv.lock"

# Python ignores SIGINT if its parent does, and one test needs it.
# The timeout is shorter than the TTLs whose end a test must not mistake for a release.
run() { # FILE [TEST...]
    TEST_PYTHON=$venv/bin/python TIMEOUT_S=${TIMEOUT_S:-30} env --default-signal=INT tests/harness/run.sh "$build" "$@"
}
if [ "$1" = --from ]; then
    cd "$work"
    for file in tests/python/test_*.py; do
        # Its other class needs the nodes of a still earlier release.
        if [[ $file == */test_promises.py ]]; then run "$file" Open SecureWithGroups Byzantine; else run "$file"; fi
    done
else
    run "$@"
fi
