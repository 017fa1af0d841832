#!/usr/bin/env bash
# Runs the test suite of a Python client. ../expected_failures.txt lists the tests that do not pass.
#
#   python.sh BUILD kazoo|tooz [PYTEST-OPTION...]
. "$(dirname "$0")/lib.sh"

PYTHONPATH+=:$PWD/tests/gateway/clients:$HERE
case ${2:-} in
kazoo)
    needs_programs "$CACHE/kazoo/bin/pytest"
    zookeeper_begin "$1"
    cp -r "$CACHE"/kazoo/lib/*/site-packages/kazoo/tests "$CLUSTER_DIR"
    unset CI # with it, the tests expect the server's version in the environment
    run_pytest kazoo kazoo -p kazoo_cluster --timeout 120 tests "${@:3}"
    ;;
tooz)
    needs_programs "$CACHE/python/bin/pytest"
    clients_begin "$1"
    TOOZ_TEST_URL=zookeeper://$(gateway_address 1) \
        run_pytest python tooz-zookeeper --pyargs tooz.tests.test_{coordination,partitioner} "${@:3}"
    ;;
*) die "unknown client '${2:-}'; use kazoo or tooz" ;;
esac
cluster_test_end
