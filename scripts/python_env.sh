# Puts the Python environment of the tests and checks first in the PATH. scripts/setup creates it, and all checkouts of
# a user share it. lib.sh and the test harness source this file.
# shellcheck shell=sh
PYTHON_ENV=${CONCLAVE_PYTHON_ENV:-${XDG_CACHE_HOME:-${HOME:-}/.cache}/conclave/python}
case :$PATH: in
*":$PYTHON_ENV/bin:"*) ;;
*) PATH=$PYTHON_ENV/bin:$PATH ;;
esac
