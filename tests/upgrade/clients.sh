#!/usr/bin/env bash
# The command line of the released commit works with nodes of this source tree, and this command line with its nodes.
# Each must give the results of its own transcripts. The release's compiled examples work with both libraries.
#
#   tests/upgrade/clients.sh BUILD
. "$(dirname "$0")/lib.sh"
released_build "$1" client/libconclave.so.0.8.0
NEW=$(cd "$1" && pwd)
work=$(mktemp -d "$NEW/clients.XXXXXX")
remove_work() { rm -rf "$work"; }
at_exit remove_work

# The transcripts start their cluster with `conclave dev`, so that subcommand comes from the build of the nodes.
combine() { # NAME BUILD-OF-CLIENTS BUILD-OF-NODES
    mkdir "$work/$1"
    printf '#!/bin/bash\n[ "$1" != dev ] || exec %q "$@"\nexec %q "$@"\n' {"$3","$2"}/client/conclave > "$work/$1/conclave"
    chmod +x "$work/$1/conclave"
}

declare -A RUNNING
start_transcript() { # LABEL SOURCE-TREE CONCLAVE FILE
    # The transcripts send SIGINT, which a background job would ignore.
    env --default-signal=INT,QUIT python3 "$2/tests/cli/run.py" "$3" "$4" > "$work/$1.log" 2>&1 &
    RUNNING[$1]=$!
}
finish_transcripts() {
    local label failed=()
    for label in "${!RUNNING[@]}"; do
        if wait "${RUNNING[$label]}"; then say "same results: $label"; else failed+=("$work/$label.log"); fi
    done
    RUNNING=()
    [ ${#failed[@]} = 0 ] || die "$(tail -v -n 40 "${failed[@]}")"
}
check_command_line() { # NAME SOURCE-TREE
    local name
    for name in lock queue lease shared force elect keys txn watch groups; do
        # Upper limits on time say nothing about compatibility, and a busy machine exceeds them.
        sed '/^? <took> <=\? /d' "$2/tests/cli/$name.txt" > "$work/$1/$name.txt"
        start_transcript "$1-$name" "$2" "$work/$1/conclave" "$work/$1/$name.txt"
        [ ${#RUNNING[@]} != 5 ] || finish_transcripts
    done
    finish_transcripts
}
check_examples() { # NAME BUILD-OF-LIBRARY
    local page
    local -x LD_LIBRARY_PATH=$2/client TRANSCRIPT_PROGRAMS=$work/examples PATH=$work/examples:$PATH
    [[ $(ldd "$work/examples/first_lock") == *"=> $2/client/libconclave.so"* ]] || die "the examples use another library"
    for page in guides/c guides/recipes reference/recipes; do
        start_transcript "$1-${page/\//-}" "$OLD.source" "$NEW/client/conclave" "$OLD.source/docs/$page.md"
    done
    finish_transcripts
}

combine old-clients "$OLD" "$NEW"
check_command_line old-clients "$OLD.source"
combine old-nodes "$NEW" "$OLD"
check_command_line old-nodes "$PWD"

# With `-z now`, a program does not start if the library lacks one of its functions.
mkdir "$work/examples"
for example in "$OLD.source"/examples/*.c; do
    [[ $example != */dpdk_* ]] || continue # it needs another library, and no transcript runs it
    ${CC:-cc} -D_GNU_SOURCE -o "$work/examples/$(basename "$example" .c)" "$example" -I "$OLD.source/include" \
        -pthread -L "$OLD/client" -lconclave -Wl,-z,now
done
check_examples old-library "$OLD"
make_polled "$OLD.source/examples/paused_holder.c" |
    ${CC:-cc} -D_GNU_SOURCE -o "$work/examples/paused_holder" -x c - -I include -pthread -L "$NEW/client" -lconclave
check_examples new-library "$NEW"
say "passed"
