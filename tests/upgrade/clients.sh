#!/usr/bin/env bash
# Clients of the released commit work with a cluster of this source tree. The transcripts and example programs of that
# commit must give the same results as before. The example programs must also work with the libconclave.so of this
# source tree.
#
#   tests/upgrade/clients.sh BUILD
. "$(dirname "$0")/lib.sh"
released_build "$1" client/libconclave.so.0.1.0
NEW=$(cd "$1" && pwd)
source=$OLD.source
programs=$(mktemp -d "$NEW/clients.XXXXXX")
remove_programs() { rm -rf "$programs"; }
at_exit remove_programs

# The transcripts start their cluster with `conclave dev`. This script makes that the new one, and uses the old
# program for everything else.
cat > "$programs/conclave" << SCRIPT
#!/bin/sh
[ "\$1" != dev ] || exec $NEW/client/conclave "\$@" --etcd-port 0
exec $OLD/client/conclave "\$@"
SCRIPT
chmod +x "$programs/conclave"
for example in "$source"/examples/*.c; do
    [[ $example != */dpdk_* ]] || continue # it needs another library, and no transcript runs it
    ${CC:-cc} -o "$programs/$(basename "$example" .c)" "$example" -I "$source/include" -L "$OLD/client" -lconclave
done

# This transcript contains a message of `conclave dev`, which may have changed.
sed 's/^\(ready: .*\); the others have leaders too$/\1;<:*>/' "$source/tests/transcript/groups.txt" > "$programs/groups.txt"

# Upper limits on time say nothing about compatibility, and a busy machine exceeds them.
for name in lock queue lease shared force elect keys txn watch; do
    sed '/^? <took> <=\? /d' "$source/tests/transcript/$name.txt" > "$programs/$name.txt"
done

run_transcript() { # FILE BUILD-OF-LIBRARY
    LD_LIBRARY_PATH=$2/client python3 "$source/tests/transcript/run.py" "$programs/conclave" "$1" \
        > "$programs/$(basename "$1")-$(basename "$2").log" 2>&1
}
declare -A running
start_transcript() { # as above
    run_transcript "$@" &
    running["$(basename "$1") with the library of $(basename "$2")"]=$!
}
finish_transcripts() {
    local name failed=0
    for name in "${!running[@]}"; do
        if wait "${running[$name]}"; then say "same results: $name"; else failed=1 && say "DIFFERENT RESULTS: $name"; fi
    done
    running=()
    [ $failed = 0 ] || die "$(tail -n 40 "$programs"/*.log)"
}

for name in lock queue lease shared force; do start_transcript "$programs/$name.txt" "$OLD"; done
finish_transcripts
for name in elect keys txn watch; do start_transcript "$programs/$name.txt" "$OLD"; done
start_transcript "$programs/groups.txt" "$OLD"
finish_transcripts
for library in "$OLD" "$NEW"; do start_transcript "$source/docs/recipes.md" "$library"; done
finish_transcripts
say "passed"
