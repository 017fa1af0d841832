#!/usr/bin/env bash
# Runs the test suite of a Python client. ../expected_failures.txt lists the tests that do not pass.
#
#   python.sh BUILD py-consul|python-consul|tooz-consul [PYTEST-OPTION...]
. "$(dirname "$0")/lib.sh"

export PYTHONPATH=$PWD/tests/gateway/clients:$PWD/tests/gateway/clients/consul PYTHONDONTWRITEBYTECODE=1
# py-consul's other files are about the catalog, ACLs and the like, or need no server.
tests=(-p consul_fixtures "$CACHE"/py-consul/py-consul/tests/api/test_{kv,session,txn,status}.py)
case ${2:-} in
py-consul) tests+=(--asyncio-mode auto -o asyncio_default_fixture_loop_scope=function
    "$CACHE/py-consul/py-consul/tests/test_aio.py") ;;
python-consul) ;;
tooz-consul) tests=(-p old_tooz --pyargs tooz.tests.test_{coordination,partitioner} -k 'not IPCTest') ;; # that is another driver
*) die "unknown client '${2:-}'; use py-consul, python-consul or tooz-consul" ;;
esac
needs_programs "$CACHE/$2/bin/pytest"
clients_begin "$1"
TOOZ_TEST_URL=consul://$CONSUL_HTTP_ADDR run_pytest "$2" "$2" "${tests[@]}" "${@:3}"
cluster_test_end
