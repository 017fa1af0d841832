#!/usr/bin/env bash
# install.sh BUILD: installs the Go client from the last commit of this checkout with the commands of the guide, and
# runs the guide's first example against the cluster in CONCLAVE_ENDPOINTS. Then it does the same from `vendor`,
# and as a static program.
. "$(dirname "$0")/lib.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export URL=file://$PWD GIT_CONFIG_GLOBAL=$work/gitconfig GOMODCACHE=$work/modules GOFLAGS="$GOFLAGS -modcacherw"
git config --global safe.directory '*'
mkdir "$work/app"
guide_block sh 1 > "$work/install"
guide_block sh 2 > "$work/ship"
guide_block go 1 > "$work/app/main.go"
own_network=$PWD/tests/harness/own_network.sh
module=$(go list -m)
cd "$work/app" || exit

runs() { timeout 60 "$1" | grep '^saving part 2 with token [1-9]'; }
fail() { echo "$1" >&2 && exit 1; }

go mod init app
"$own_network" bash -e ../install # it needs no network
go build -o ../fetched
runs ../fetched
! grep -qF '#include "' ../fetched || fail "The program contains the embedded C sources."

go mod vendor
rm -r "$GOMODCACHE"
export CGO_CFLAGS=-O0 # compiles sooner
go build -o ../vendored
runs ../vendored

if [ -n "${CONCLAVE_CREDENTIALS:-}" ]; then
    go build -ldflags '-linkmode external -extldflags -static' -o ../refused
    [[ $(../refused 2>&1) == *'-tags link_openssl'* ]] || fail "The error does not name the build tag."
fi
bash -e ../ship
! ldd app &> /dev/null || fail "The program is not static."
runs ./app

is_stale() { [ "$(go list -f '{{.Stale}}' "$module/bindings/go/internal/library")" = true ]; }
! is_stale || fail "Go has not cached the library."
echo '// a change' >> "vendor/$module/client/agent/agent.c"
is_stale || fail "Go's cache hides the change of a C file."
echo "A change of a C file rebuilds the library."
