#!/usr/bin/env bash
# Runs the test suite of a Python client. ../expected_failures.txt lists the tests that do not pass.
#
#   python.sh BUILD redis-py|python-redis-lock|pottery [PYTEST-OPTION...]
. "$(dirname "$0")/lib.sh"

VENV=$CACHE/redis-python

run_suite() { # ARGUMENT...
    run_pytest redis-python "$client" --confcutdir . --basetemp "$CLUSTER_DIR/tmp" --timeout 120 \
        --asyncio-mode auto -o asyncio_default_fixture_loop_scope=function "$@" "${options[@]}"
}

needs_programs "$VENV/bin/pytest"
redis_begin "$1"
client=$2 options=("${@:3}")
export PYTHONPATH=$PWD/tests/gateway/clients:$HERE PYTHONDONTWRITEBYTECODE=1
case $client in
redis-py)
    cp -r "$VENV/redis/tests" "$CLUSTER_DIR"
    for protocol in 2 3; do
        say "RESP $protocol"
        run_suite --protocol $protocol --redis-mod-url redis://localhost:6379 tests/{,test_asyncio/}test_lock.py
    done
    ;;
python-redis-lock)
    cp -r "$VENV/python-redis-lock/tests" "$HERE/lock_signals.py" "$CLUSTER_DIR"
    export DJANGO_SETTINGS_MODULE=test_project.settings PYTHONUNBUFFERED=yes
    run_suite tests lock_signals.py
    ;;
pottery)
    cp -r "$VENV/pottery/tests" "$HERE/pottery_instances.py" "$CLUSTER_DIR"
    # Python 3.11 can fail with a SystemError if that plugin reports on a destructor while pytest reports on a test.
    run_suite -p no:unraisableexception -p pottery_fixtures tests pottery_instances.py
    ;;
*) die "unknown client '$client'; use redis-py, python-redis-lock or pottery" ;;
esac
cluster_test_end
