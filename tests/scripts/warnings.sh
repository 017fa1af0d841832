#!/usr/bin/env bash
# A warning stops the builds of scripts/test, and no other build, also in the same directory.
set -euo pipefail
cd "$(dirname "$0")/../.."
. scripts/lib.sh
! grep -q 'werror=true' meson.build pyproject.toml || die "warnings are errors by default"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
echo "project('one', 'c', default_options: 'warning_level=1'); executable('one', 'one.c')" | tr ';' '\n' > meson.build
program() { echo "int main(void) { $1 }" > one.c; rm -rf build/one.p/*.o; }

program 'int unused;'
(build build "${SHARED_OPTIONS[@]}") || die "a warning stops a user's build"
! (build_strictly=yes build build) || die "the tests accept a warning that an earlier build has let pass"
ninja -C build || die "after failed tests, a warning stops ninja"

program ''
(build_strictly=yes build build) || die "the tests refuse a program without warnings"
rm -r build
(build build "${SHARED_OPTIONS[@]}" && build_strictly=yes build build) || die "the tests refuse the demo's build"
grep -q 'no work to do' build.log || die "the tests compile again what the demo has compiled"
program 'int unused;'
(build build) || die "after the tests, a warning stops a user's build"
program 'no C'
! (build build) || die "an error does not stop the build"
