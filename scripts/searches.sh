#!/usr/bin/env bash
# Runs the searches that scripts/search has chosen: searches.sh FOLDER SOURCES SEED SEARCH...
#
# A SEARCH is a name and its arguments, in one word. FOLDER/SOURCES records what has passed. FOLDER is removed once all
# have passed, so that the next run draws a new seed.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
folder=$1 record=$1/$2 seed=$3 repeat=1
. scripts/lib.sh
. scripts/builds.sh
. scripts/steps.sh
. scripts/long_steps.sh
mkdir -p "$record" || exit 1

# libFuzzer's coverage slows every program down, so the fuzzers have a build of their own.
build_fuzzers() { # NAME...
    configure_sanitized build-fuzz -Dfuzz=true
    refresh build-fuzz
    build_targets=$(printf 'tests/fuzz/fuzz_%s ' "$@") build_strictly=yes build build-fuzz
}

fuzz() { # NAME SECONDS
    mkdir "$work/corpus-$1"
    "build-fuzz/tests/fuzz/fuzz_$1" -max_total_time="$2" -seed="$seed" -verbosity=0 -print_final_stats=0 \
        -artifact_prefix=build-fuzz/ "$work/corpus-$1" "tests/fuzz/corpus/$1" > "build-fuzz/fuzz_$1.log" 2>&1 && return
    tail -n 30 "build-fuzz/fuzz_$1.log"
    return 1
}

finish_fuzzers() { # NAME...
    local name
    for name; do finish "$name" && remember "$name"; done
}

search_fuzz() { # SECONDS PARSER...
    local parser name batch=()
    prepare ci
    step "build the fuzzers" build_fuzzers "${@:2}" || return
    for parser in "${@:2}"; do
        name="fuzz-$parser, $1 s"
        ! has_passed "$name" || continue
        start "$name" fuzz "$parser" "$1"
        batch+=("$name")
        [ ${#batch[@]} -lt "$(nproc)" ] || { finish_fuzzers "${batch[@]}"; batch=(); }
    done
    finish_fuzzers "${batch[@]}"
}

search_exhaustive() { # PROGRAM
    prepare default
    build_targets=tests/exhaustive/$1 build_strictly=yes build build
    once "deep-$1" timeout --foreground 3000 "build/tests/exhaustive/$1" --long
}

search_exclusion() { # SECONDS
    prepare default
    build_for build exclusion_udp
    once "deep-exclusion, $1 s" env EXCLUSION_SECONDS="$1" tests/cluster/exclusion.sh build udp
}

search_mutants() { # NAME JOBS MUTANT...
    prepare ci
    once "$1, $(($# - 2)) of them" ./scripts/mutants --jobs "$2" "${@:3}"
}

for search in "${@:4}"; do
    read -ra words <<< "$search"
    case ${words[0]} in
    sim-raft) simulate "${words[1]}" "$seed" ;;
    sim-bft) simulate "${words[1]}" "$seed" --bft ;;
    # Some bugs need more time: for a log to wrap around, or for a second disk to fail after the first.
    sim-long) simulate "${words[1]}" "$seed" --faulty 12000 ;;
    deep-crash | deep-orders) search_exhaustive "${words[0]#deep-}" ;;
    deep-exclusion) search_exclusion "${words[1]}" ;;
    trial) test_trial "${words[1]}" "$seed" ;;
    fuzz) search_fuzz "${words[@]:1}" ;;
    mutants-*) search_mutants "${words[@]}" ;;
    *) die "there is no search ${words[0]}" ;;
    esac
done

left_out="  seed: $seed. The same command keeps it until all its searches have passed; --seed $seed repeats it later"
summarize && rm -r "$folder"
