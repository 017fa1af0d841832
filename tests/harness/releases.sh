# Builds the programs of a released commit from the repository's history; a part of lib.sh.
# shellcheck shell=bash disable=SC2034 # the tests read these variables

# Data directories, nodes and clients of these commits must always work with the current ones. Each has its
# feature level. UPGRADE_FROM chooses one.
declare -A RELEASES=([d195fb6e975a]=0 [abd53bb4f37a]=6 [7792acd1ad66]=7 [e8ad88e97fcb]=8 [48722f681788]=9 [9543c37f7139]=10
    [e7adfa01f569]=11 [3b3b8ba8c194]=12 [1d3f1e13cb68]=12 [9ae3a60e4fcf]=13)
RELEASED=${UPGRADE_FROM:-1d3f1e13cb68}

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
