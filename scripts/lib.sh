# Functions that all shell scripts share: messages, and building with meson. The scripts source this file.
#
# This folder has the commands for developers. Begin with scripts/test, which builds and runs the tests, and with
# scripts/check, which enforces the house rules. Each command explains itself at its top.
# shellcheck shell=bash

if [ -t 1 ] && [ -z "${NO_COLOR:-}" ] && [ "${TERM:-}" != dumb ]; then
    BOLD=$'\e[1m' DIM=$'\e[2m' RED=$'\e[31m' PLAIN=$'\e[0m'
else
    BOLD='' DIM='' RED='' PLAIN=''
fi

say() { printf '  %s\n' "$*"; }
headline() { printf '\n%s%s%s\n' "$BOLD" "$*" "$PLAIN"; }
die() {
    printf '%serror:%s %s\n' "$RED" "$PLAIN" "$*" >&2
    exit 1
}

# Prints the comment at the top of the running script, up to the first line that is not a comment.
usage() { awk 'NR > 1 { if (!/^#/) exit; sub(/^# ?/, ""); print }' "$0"; }

BUILD_DIR=${BUILD_DIR:-build}
# shellcheck source=scripts/python_env.sh
. "$(dirname "${BASH_SOURCE[0]}")/python_env.sh"

# The compiler of the sanitizers and fuzzers. Debian's other programs of LLVM have its ending, as in lld$LLVM_SUFFIX.
CLANG=clang-22
LLVM_SUFFIX=${CLANG#clang}

# These fail if a tool is too old, and print the reason. Callers take the oldest version from the tool's own manifest.
is_new_enough() { # TOOL VERSION OLDEST
    printf '%s\n' "$3" "$2" | sort --check=quiet --version-sort && return
    echo "$1 $2 is older than $3"
    return 1
}

go_fits() { # GO.MOD
    local version
    # Without the variable, an older Go would fetch the one that go.mod names.
    version=$(GOTOOLCHAIN=local go env GOVERSION 2> /dev/null) || { echo "Go is not installed"; return 1; }
    is_new_enough Go "${version#go}" "$(awk '$1 == "go" { print $2 }' "$1")"
}

# Prints one of ninja's lines every five seconds.
show_progress() {
    local line next=$((SECONDS + 5))
    while IFS= read -r line; do
        [[ $line == \[* ]] && [ $SECONDS -ge $next ] || continue
        next=$((SECONDS + 5))
        line=${line#[}
        say "${DIM}step ${line%%]*}${PLAIN}"
    done
}

# configure DIR [MESON-OPTION...]: does nothing if DIR is configured already.
configure() {
    local dir=$1
    shift
    [ ! -f "$dir/build.ninja" ] || return 0
    # If ninja is interrupted while meson runs, it removes that file. A plain `meson setup` would not write it again.
    [ ! -f "$dir/meson-private/coredata.dat" ] || set -- --reconfigure "$@"
    say "configuring $dir"
    if ! meson setup "$dir" "$@" > "$dir.log" 2>&1; then
        tail -n 20 "$dir.log" >&2
        die "meson could not configure $dir: see the lines above; the whole output is in $dir.log"
    fi
}

has_werror() { grep -q -- ' -Werror ' "$1/build.ninja"; } # DIR

reconfigure() { # DIR [MESON-OPTION...]
    meson setup --reconfigure "$@" > "$1.log" 2>&1 || die "meson could not configure $1: see $1.log, or remove $1 and try again"
}

# The demo and the tests share a build with these options. Debug information would take a sixth of the build time.
# shellcheck disable=SC2034
SHARED_OPTIONS=(-Dwerror=true -Ddebug=false)

compile() { # DIR
    # shellcheck disable=SC2086 # a list of names
    (set -o pipefail; NINJA_STATUS='[%f of %t] ' ninja -C "$1" ${build_targets:-} 2>&1 | tee "$1.log" | show_progress)
}

# build [DIR] [MESON-OPTION...]: configures DIR if that has not been done, then compiles what has changed. The
# variable build_targets can name the targets; the default is all of them.
#
# A warning fails the build only if the variable build_strictly is set. Tests and users share a directory, and each
# switch of -Werror compiles everything again. So -Werror stays on until a warning occurs.
build() {
    local dir=${1:-$BUILD_DIR}
    [ $# -gt 0 ] && shift
    local started=$SECONDS compiled=yes
    configure "$dir" ${build_strictly:+-Dwerror=true} "$@"
    [ -z "${build_strictly:-}" ] || has_werror "$dir" || reconfigure "$dir" -Dwerror=true
    say "compiling $dir"
    compile "$dir" || compiled=''
    if [ -z "$compiled" ] && has_werror "$dir" && grep -qF '[-Werror' "$dir.log"; then
        mv "$dir.log" "$dir.errors.log"
        reconfigure "$dir" -Dwerror=false
        mv "$dir.errors.log" "$dir.log"
        if [ -z "${build_strictly:-}" ] && compile "$dir"; then compiled=yes; fi
    fi
    if [ -z "$compiled" ]; then
        grep -E 'error|FAILED|undefined' "$dir.log" | head -n 20 >&2
        die "$dir could not be compiled: see the lines above; the whole output is in $dir.log"
    fi
    say "${DIM}done in $((SECONDS - started)) s${PLAIN}"
}

# go_build MODULE-FOLDER ARGUMENT...: `go build` there. All Go programs get the same flags, so they share Go's cache.
GO_FLAGS=(-trimpath -gcflags=all=-dwarf=false '-ldflags=-s -w')
go_build() { CGO_ENABLED=0 go build -C "$1" "${GO_FLAGS[@]}" "${@:2}"; }

# The second build of the tests: clang with AddressSanitizer and UBSan, and flags that compile quickly.
SANITIZED=(-Dbench=false '-Db_sanitize=address,undefined' -Db_lundef=false -Db_pie=false -Doptimization=1 -Ddebug=false
    -Dc_args=-gline-tables-only)
configure_sanitized() { # DIR [MESON-OPTION...]
    local linker=bfd
    if command -v "ld.lld$LLVM_SUFFIX" > /dev/null; then linker=lld; fi
    CC=$CLANG CC_LD=$linker configure "$@" -Dwerror=true "${SANITIZED[@]}"
}
