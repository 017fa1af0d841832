# Builds the programs of a released commit from the repository's history; a part of lib.sh.
# shellcheck shell=bash disable=SC2034 # the tests read these variables

# The commits that tests build, with their feature levels. UPGRADE_FROM chooses one. A rolling upgrade leads from 0.8.0.
# Release 0.7.0 is only here to show that a node refuses to start beside it.
declare -A RELEASES=([9ae3a60e4fcf]=13 [2eb00c15f357]=14)
RELEASED=${UPGRADE_FROM:-2eb00c15f357}
RELEASED_LEVEL=${RELEASES[$RELEASED]:-}

needs_released_commit() {
    git cat-file -e "$RELEASED^{commit}" 2> /dev/null || skip "this repository does not contain commit $RELEASED"
}

# Sets OLD to the build directory of the released commit. Builds its two programs and these targets, without
# optimization, unless an earlier test has done that.
released_build() { # BUILD [TARGET...]
    local home
    home=$(cd "$1" && pwd)/released
    OLD=$home/$RELEASED
    needs_released_commit
    mkdir -p "$home"
    (
        flock 9
        umask 022 # whatever the first test has: a later one may run the programs as another user
        if [ ! -e "$OLD/build.ninja" ]; then
            rm -rf "$OLD.source" "$OLD"
            mkdir "$OLD.source"
            git archive "$RELEASED" | tar x -C "$OLD.source"
            meson setup "$OLD" "$OLD.source" -Dpeers=disabled -Dbench=false -Doptimization=0 -Ddebug=false || exit
        fi
        ninja -C "$OLD" -j "$(nproc)" dataplane/conclaved client/conclave "${@:2}"
    ) 9> "$OLD.lock" >> "$OLD.log" 2>&1 || {
        tail -n 20 "$OLD.log" >&2
        die "commit $RELEASED could not be built: see $OLD.log"
    }
}

# The released example paused_holder.c plays a pause by not driving its handle, so it needs this step of the changelog.
make_polled() { sed 's/"CONCLAVE_ENDPOINTS")}/"CONCLAVE_ENDPOINTS"), .polled = true}/' "$@"; } # [-i] FILE
