#!/usr/bin/env bash
# Runs the test suite of a Python client. expected_failures.txt lists the tests that do not pass.
#
#   python.sh BUILD etcd3|etcd3gw|tooz [PYTEST-OPTION...]
. "$(dirname "$0")/lib.sh"

needs_programs "$CACHE/python/bin/pytest"
clients_begin "$1"
url=http://$ETCDCTL_ENDPOINTS
export PYTHONPATH=$PWD/tests/gateway/clients
case $2 in
etcd3)
    needs_programs etcdctl-3.4
    ln -s "$(command -v etcdctl-3.4)" "$CLUSTER_DIR/etcdctl"
    cp -r "$CACHE/python/etcd3/tests" "$CLUSTER_DIR"
    export PYTHON_ETCD_HTTP_URL=$url TEST_ETCD_VERSION=v3.7 PATH=$CLUSTER_DIR:$PATH
    PYTHONPATH+=:$(echo "$CACHE"/python/lib/*/site-packages/etcd3) # its tests import etcdrpc from there
    tests=(-p few_examples -p no:hypothesispytest tests/test_etcd3.py) # that plugin refuses how they use fixtures
    ;;
etcd3gw)
    tests=(--pyargs etcd3gw.tests.test_etcd3gw)
    ;;
tooz)
    export TOOZ_TEST_URL=etcd3+$url
    tests=(--pyargs tooz.tests.test_{coordination,partitioner})
    ;;
*) die "unknown client '$2'; use etcd3, etcd3gw or tooz" ;;
esac
unset ETCDCTL_ENDPOINTS # etcdctl refuses an address that is given twice
run_pytest python "$2" "${tests[@]}" "${@:3}"
cluster_test_end
