#!/usr/bin/env bash
# pip.sh BUILD: installs the package from a git URL into a new virtual environment, where pkg-config knows no library of
# the server, and runs the examples of the manual there. pip fetches meson-python and gevent from its index.
set -euo pipefail
source=$(cd "$(dirname "$0")/../.." && pwd)
build=$(realpath "$1")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
"${PYTHON:-python3}" -m venv "$work/venv"
pip() { "$work/venv/bin/pip" --quiet --disable-pip-version-check "$@"; }
if ! pip install --retries 1 --timeout 15 gevent; then
    echo "skipped: pip cannot reach a package index"
    exit 77
fi

# A repository with the files of this checkout, even if they are not committed.
mkdir "$work/repository" "$work/pc"
tar -C "$source" -c --exclude __pycache__ {README,CHANGELOG,CONTRIBUTING,SECURITY}.md pyproject.toml meson.build meson_options.txt base bindings cli client dataplane docs \
    examples gateway include monitor packaging protocol python scripts security tools \
    tests/{bindings,gateway,mutants,sim,systems,vm} | tar -x -C "$work/repository"
git -C "$work/repository" init -q -b main
git -C "$work/repository" add .
git -C "$work/repository" -c user.name=test -c user.email=test@example.com commit -q -m all
for name in openssl libssl libcrypto; do cp "$(pkg-config --variable pcfiledir $name)/$name.pc" "$work/pc"; done
PKG_CONFIG_LIBDIR=$work/pc pip install "git+file://$work/repository"

others=$("$work/venv/bin/pip" show --files conclave-client | sed '1,/^Files:/d' | grep -vE '^  conclave(/|_client-)' || true)
[ -z "$others" ] || { echo "more than the package was installed: $others"; exit 1; }
libraries=$(ldd "$work"/venv/lib/*/site-packages/conclave/_conclave.so)
if grep -E 'rte_|uring|isal|jemalloc|ssl' <<< "$libraries"; then
    echo "the package needs these libraries"
    exit 1
fi
run() { TEST_PYTHON=$work/venv/bin/python "$source/tests/harness/run.sh" "$build" "$source/tests/python/$1" "${@:2}"; }
run test_manual.py
run test_package.py Secure
run test_operations.py Keys.test_version
