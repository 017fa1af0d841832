#!/usr/bin/env bash
# programs.sh BUILD abi|linked|compiled: programs of the released commit work with this library.
#   abi       abidiff finds no change in the functions and structs of the released headers, apart from compat.h
#   linked    the release's own tests of its library pass as binaries that were built for it
#   compiled  they also pass when they are compiled with these headers
. "$(dirname "$0")/lib.sh"
build=$(cd "$1" && pwd)
cd "$(dirname "$0")/../.." || exit 1
old=$build/released/$RELEASED.library
suites=(recipes follower handles threads program stack queue agent) # the others call compat.h
# The manual promised neither the indices of counters nor the symbols for the structs of earlier releases.
skipped='released_counters_keep_their_indices|structs_of_other_releases'
# These expect what the changelog ends: a lease that runs out while its holder works, and a refusal to report losses.
skipped+='|lost_leases_can_always_be_replaced|a_loss_passes_\w+|a_close_tells_losses_before_it_waits_for_a_callback'

# abidiff needs the debug information that the other builds leave out.
build_library() { # SOURCE BUILD
    { [ -e "$2/build.ninja" ] || meson setup "$2" "$1" -Dserver=disabled -Dbench=false -Doptimization=0; } &&
        meson compile -C "$2" conclave:shared_library
}
build_released_library() {
    needs_released_commit
    mkdir -p "$old/source"
    (
        flock 9
        [ -e "$old/build/build.ninja" ] || git archive "$RELEASED" | tar x -C "$old/source" || exit
        build_library "$old/source" "$old/build"
    ) 9> "$old/lock" >> "$old/log" 2>&1 || die "the library of $RELEASED could not be built: see $old/log"
}

# Only these functions may go: those of compat.h, and those for programs of earlier releases, which no header declares.
permitted_removals() {
    local names
    names=$(sed 's|//.*||' "$old/source/include/conclave/compat.h" | grep -oP '\bconclave_\w+(?=\()' | sort -u | paste -sd '|')
    printf '[suppress_function]\nchange_kind = deleted-function\nname_regexp = ^%s$\n' "($names)" '(unsized|v1)_conclave_.*'
}

case_abi() {
    command -v abidiff > /dev/null || skip "abidiff is not installed (apt-get install abigail-tools)"
    local new=$build/released/present.library library
    build_library . "$new" > "$new.log" 2>&1 || die "this library could not be built: see $new.log"
    for library in {"$old/build","$new"}/client/libconclave.so; do
        [[ $(readelf -S "$library") == *.debug_info* ]] || die "$library has no debug information"
    done
    permitted_removals | cat tests/upgrade/abi.suppressions - > "$old/suppressions"
    abidiff --no-added-syms --no-default-suppression --suppressions "$old/suppressions" \
        --headers-dir1 "$old/source/include" --headers-dir2 include \
        "$old/build/client/libconclave.so" "$new/client/libconclave.so" || die "the interface has changed"
}

run_released_tests() { # INCLUDE LIBRARIES
    local program=$old/tests-$case tests=$old/source/tests/unit suite sources=()
    for suite in "${suites[@]}"; do
        sources+=("$program-$suite.c")
        sed -E "/cmocka_unit_test\(($skipped)\)/d" "$tests/client/test_$suite.c" > "${sources[-1]}"
    done
    # Only a skipped case calls the symbol conclave_open. The headers name conclave_open_v2.
    cc -D_GNU_SOURCE -Wl,--wrap=malloc,--defsym=conclave_open=0 -o "$program" \
        -I "$1" -I "$tests" -I "$tests/client" -I "$old/source/base" "${sources[@]}" "$tests/client/live.c" "$tests/suite.c" \
        -L "$2" -lconclave -lcmocka -lpthread || die "the tests do not compile"
    export LD_LIBRARY_PATH=$build/client
    [[ $(ldd "$program") == *"=> $build/client/libconclave.so"* ]] || die "they would not use this library"
    for suite in "${suites[@]}"; do
        "$program" "client_$suite" "$build/client/conclave" || die "client_$suite has failed"
    done
}
case_linked() { run_released_tests "$old/source/include" "$old/build/client"; }
case_compiled() { run_released_tests include "$build/client"; }

case=$2
build_released_library
"case_$case"
say "passed"
