#!/bin/sh
# run.sh BUILD FILE [ARGUMENT...]: runs a Python file that uses the harness, with the programs of this build, and in a
# network of its own. Of a file test_*.py it runs all tests, or the classes and functions that the arguments name.
# TEST_PYTHON names another interpreter than that of scripts/python_env.sh.
set -eu
[ $# -ge 2 ] || { echo "usage: $0 BUILD FILE [ARGUMENT...]" >&2 && exit 2; }
harness=$(dirname "$(realpath "$0")")
TEST_BUILD=$(realpath "$1")
shift
case ${1##*/} in test_*) set -- -m harness "$@" ;; esac
# shellcheck source=scripts/python_env.sh
. "$harness/../../scripts/python_env.sh"
export TEST_BUILD PYTHONPATH="${harness%/*}" PYTHONDONTWRITEBYTECODE=1
exec "$harness/own_network.sh" "${TEST_PYTHON:-python3}" "$@"
