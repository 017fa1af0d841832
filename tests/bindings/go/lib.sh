# What the scripts for Go share; sourced by them. It changes to the root of the checkout.
# shellcheck shell=bash
set -euo pipefail

skip() {
    echo "SKIPPED: $1"
    exit 77
}

STARTED_IN=$PWD
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
. scripts/lib.sh
export GOTOOLCHAIN=local GOWORK=off GOPROXY=off CGO_ENABLED=1 GOFLAGS=-buildvcs=false

check_compilers() {
    local reason
    reason=$(go_fits go.mod) || skip "$reason"
    command -v "$(go env CC | cut -d' ' -f1)" > /dev/null || skip "Go finds no C compiler"
}
check_compilers

# use_build BUILD [race]: sets BUILD, OUT and FLAGS, with which Go links that build's library. CGO_LDFLAGS could name
# its folder too, but Go would then compile all packages with C again for each build.
use_build() {
    BUILD=$(cd "$STARTED_IN" && realpath "${1:?name the folder of a build}")
    OUT=$BUILD/bindings/go/${2:-plain}
    FLAGS=(-tags libconclave "-ldflags=-w -r '$BUILD/client'")
    case ${2:-} in
    '') ;;
    race) FLAGS+=(-race) ;;
    *) echo "The only variant is race." >&2 && exit 2 ;;
    esac
    export LIBRARY_PATH=$BUILD/client${LIBRARY_PATH:+:$LIBRARY_PATH}
    mkdir -p "$OUT"
}

# One script at a time compiles, so the others find its packages in Go's cache.
go_alone() { flock "$OUT/lock" go "$1" "${FLAGS[@]}" "${@:2}"; } # build|test ARGUMENT...

# Prints the guide's block of code with this language and number, counted from 1. It fails if there is none.
guide_block() { # LANGUAGE NUMBER
    awk -v start="\`\`\`$1" -v wanted="$2" '/^```$/ { inside = 0 } inside; $0 == start { inside = ++seen == wanted }
        END { exit seen < wanted }' docs/guides/go.md
}
guide_examples() { seq "$(grep -c '^```go$' docs/guides/go.md)"; }
