#!/usr/bin/env bash
# programs.sh BUILD abi|linked|compiled: programs of the released commit work with this library.
#   abi       abidiff finds no change in the functions and structs of the released headers
#   linked    the release's own tests of its library pass as binaries that were built for it
#   compiled  they also pass when they are compiled with these headers
. "$(dirname "$0")/lib.sh"
build=$(cd "$1" && pwd)
cd "$(dirname "$0")/../.." || exit 1
old=$build/released/$RELEASED.library
[ "$2" != abi ] || old+=-abi
suites=(live call recipes follower handles fork threads program large kept)
declare -A outdated=()
if [ "$RELEASED" = 1d3f1e13cb68 ]; then
    # These expect faults: that conclave_lock_held() waits for another thread's callback, and that a watch cannot read a
    # large value that has just been replaced.
    outdated=([program]=a_call_waits_for_a_running_callback [large]=several_large_values_of_one_revision_stay_in_order)
else
    suites+=(stack grants queue keys agent)
    # This expects that a shared agent refuses an acquire beyond `waits`. It now serves the acquire.
    outdated=([agent]=the_limit_of_waits_is_named)
fi

# abidiff needs the debug information that the other builds leave out.
build_library() { # SOURCE BUILD
    { [ -e "$2/build.ninja" ] || meson setup "$2" "$1" -Dserver=disabled -Dbench=false -Doptimization=0; } &&
        meson compile -C "$2" conclave:shared_library
}
# Two reserved fields have got a name, and a new field lies in padding. A suppression for them would also hide every
# other change of their structs.
apply_compatible_changes() {
    sed -i 's/\breserved2\b/revoke_on_exit/' include/conclave.h client/library/handle.c
    sed -i 's/bool stopped;/bool stopped, requires_quorum;/' include/conclave/recipes.h
    echo '_Static_assert(sizeof(struct conclave_observer) == 1352, "the released size");' >> client/library/handle.c
    [ -e include/conclave/agent.h ] || return 0
    sed -i '0,/\breserved\b/s//revoke_on_exit/' include/conclave/agent.h client/agent/agent.c
}
build_released_library() {
    needs_released_commit
    mkdir -p "$old/source"
    (
        flock 9
        if [ ! -e "$old/build/build.ninja" ]; then
            git archive "$RELEASED" | tar x -C "$old/source" || exit
            [ "$case" != abi ] || (cd "$old/source" && apply_compatible_changes) || exit
        fi
        build_library "$old/source" "$old/build"
    ) 9> "$old/lock" >> "$old/log" 2>&1 || die "the library of $RELEASED could not be built: see $old/log"
}

case_abi() {
    command -v abidiff > /dev/null || skip "abidiff is not installed (apt-get install abigail-tools)"
    local new=$build/released/present.library library
    build_library . "$new" > "$new.log" 2>&1 || die "this library could not be built: see $new.log"
    for library in {"$old/build","$new"}/client/libconclave.so; do
        [[ $(readelf -S "$library") == *.debug_info* ]] || die "$library has no debug information"
    done
    abidiff --no-added-syms --no-default-suppression --suppressions tests/upgrade/abi.suppressions \
        --headers-dir1 "$old/source/include" --headers-dir2 include \
        "$old/build/client/libconclave.so" "$new/client/libconclave.so" || die "the interface has changed"
}

run_released_tests() { # INCLUDE LIBRARIES
    local program=$old/tests-$case tests=$old/source/tests/unit suite sources=()
    for suite in "${suites[@]}"; do sources+=("$tests/client/test_$suite.c"); done
    cc -D_GNU_SOURCE -o "$program" -I "$1" -I "$tests" -I "$old/source/base" "${sources[@]}" "$tests/client/live.c" \
        "$tests/suite.c" -L "$2" -lconclave -lcmocka -lpthread || die "the tests do not compile"
    export LD_LIBRARY_PATH=$build/client
    [[ $(ldd "$program") == *"=> $build/client/libconclave.so"* ]] || die "they would not use this library"
    for suite in "${suites[@]}"; do
        TEST_SKIP=${outdated[$suite]:-none} "$program" "client_$suite" "$build/client/conclave" ||
            die "client_$suite has failed"
    done
}
case_linked() { run_released_tests "$old/source/include" "$old/build/client"; }
case_compiled() { run_released_tests include "$build/client"; }

case=$2
build_released_library
"case_$case"
say "passed"
