# Takes the builds of this checkout for one run, and makes them. For scripts/test and scripts/search; needs lib.sh.
# shellcheck shell=bash

[ -w . ] || die "this user cannot write to $PWD, where the builds go. Use a checkout of your own"
exec 8< scripts/test
flock -n 8 || die "another ./scripts/test or ./scripts/search is at work in this checkout, and both would use the same builds"

# prepare GROUP: installs that group of packages, and configures the folder `build` for all that is installed.
prepare() {
    ./scripts/setup --group "$1" || exit 1
    configure build "${SHARED_OPTIONS[@]}"
    refresh build
}

refresh() { # BUILD
    [ ! /var/lib/dpkg/status -nt "$1/build.ninja" ] || reconfigure "$1"
    ninja -C "$1" build.ninja > "$1.log" || die "meson could not configure $1: see $1.log"
}

# build_for BUILD PATTERN...: builds only the programs that these tests run.
build_for() {
    local targets
    targets=$(scripts/selection.py --targets "$@") || exit 1
    [ -z "$targets" ] || build_targets=$targets build_strictly=yes build "$1"
}

build_all() { build_strictly=yes build build; }

build_sanitized() { # PATTERN...
    configure_sanitized build-sanitized
    refresh build-sanitized
    build_for build-sanitized "$@"
}

build_tsan() { # PATTERN...
    configure build-tsan -Dwerror=true -Db_sanitize=thread -Db_lundef=false -Dbench=false -Doptimization=0 -Ddebug=false -Dc_args=-g1
    refresh build-tsan
    build_for build-tsan "$@"
}
