#!/usr/bin/env bash
# released.sh BUILD [c|cpp|rust|java|go|python]...: programs that were written for the released
# commit compile with these clients, and behave as before. Its examples, its guides' programs and
# its conformance drivers stand for them. They may cause no warnings.
set -euo pipefail
BUILD=$(realpath "$1")
cd "$(dirname "$0")/../.."
. scripts/lib.sh
. tests/harness/releases.sh
skip() { echo "SKIPPED: $*" && exit 77; }
ROOT=$PWD old=$BUILD/released/$RELEASED.languages
export PYTHONDONTWRITEBYTECODE=1
# Together they use nearly all calls, and none waits for a TTL.
cases=(exclusive_lock shared_locks permits several_names conversions wanted_lock election
    lock_under_a_lease cancelled_waits fenced_writes versions conditions commits decisions
    watch_of_keys watches_of_other_spaces holder_is_forced_out close_reports_losses bad_arguments)

# Writes the guide's programs to guide1.ENDING and so on, in the present folder.
extract_guide() { # LANGUAGE ENDING
    awk -v fence="\`\`\`$1" -v ending="$2" '/^```/ { inside = $0 == fence && ++count; next }
        inside { print > ("guide" count "." ending) }' "$old/docs/guides/$1.md"
}

start_cluster() {
    local port=$((20000 + RANDOM % 12000)) # in case the network is shared
    "$BUILD/client/conclave" dev --nodes 1 --durability memory --base-port $port --status-port 0 \
        --etcd-port 0 > "$work/dev.log" 2>&1 &
    # shellcheck disable=SC2064 # it names this process
    trap "kill $! && wait $! || true" EXIT
    export CONCLAVE_ENDPOINTS=127.0.0.1:$port CONCLAVE_CREDENTIALS=
    "$BUILD/client/conclave" put ready yes --timeout 90s > /dev/null
}
example() { timeout 120 "$@" | tee -a "$work/said"; } # COMMAND...
have_printed() {                                      # PATTERN...
    local line
    for line in 'saving part 2 with token [1-9]' "$@"; do
        grep -q "^$line" "$work/said" || die "no example has printed: $line"
    done
}

# The guides' programs on elections never end. This runs one until it has printed the pattern.
endless_example() { # PATTERN COMMAND...
    local program limit=$((SECONDS + 120))
    "${@:2}" > "$work/endless" 2>&1 &
    program=$!
    until grep -qs "$1" "$work/endless"; do
        [ $SECONDS -lt $limit ] || { kill $program; die "'$1' is missing in: $(cat "$work/endless")"; }
        sleep 0.05
    done
    kill $program
}

# The released runner takes the command of a driver from this script.
use_driver() { # COMMAND...
    printf '#!/bin/bash\necho %q\n' "$(printf '%q ' "$@")" > "$released/driver.sh"
}

try_c() {
    local file name
    make_polled -i "$old/examples/paused_holder.c"
    for file in "$old"/examples/*.c; do
        [[ $file != */dpdk_* ]] || continue # it needs a port of DPDK
        cc -D_GNU_SOURCE -Wall -Werror -I include -o "$work/$(basename "$file" .c)" "$file" \
            -pthread -L "$BUILD/client" -Wl,-rpath,"$BUILD/client" -lconclave
    done
    for name in guides/c guides/recipes reference/recipes; do
        PATH=$work:$PATH TRANSCRIPT_PROGRAMS=$work tests/cli/run.py "$BUILD/client/conclave" \
            "$old/docs/$name.md"
    done
}

try_cpp() {
    local guide gateways=$old/examples/order_gateways
    . tests/bindings/cpp/lib.sh
    prepare "$BUILD" "$(quickest_variant)"
    OUT=$work VARIANT=(-std=c++17)
    cd "$work"
    join_guide "$old/docs/guides/cpp.md" > guide.cpp
    program guide guide.cpp
    program gateway "$gateways/gateway.cpp"
    program venue "$gateways/venue.cpp"
    program driver "$released/driver.cpp" -ljansson
    BUILD=$BUILD PROGRAMS=$work TTL_MS=2000 "$gateways/run" kill
    start_cluster
    for guide in 1 3 4 5; do example ./guide $guide; done
    endless_example 'the leader is ann' ./guide 2 ann
    have_printed '{shop}/apples is 9' 'the second wait was cancelled' 'the mode is blue'
    use_driver "$work/driver"
}

try_rust() {
    local guide
    . tests/bindings/rust/lib.sh
    prepare "$BUILD"
    cd "$work"
    # The folder of results is that of the other tests, so these programs need other names.
    cat > Cargo.toml <<- TOML
		package = { name = "released", version = "0.0.0", edition = "2024" }
		workspace = {}
		bin = [{ name = "released_driver", path = "$released/driver/main.rs" }]
		profile.dev = { debug = false, incremental = false }
		lints.rust = { warnings = "deny" }
		[dependencies]
		conclave-client = { path = "$ROOT/bindings/rust", features = ["stream"] }
		jzon = "=0.12.5"
		[dev-dependencies]
		futures-lite = { version = "=2.7.0", default-features = false, features = ["std"] }
	TOML
    extract_guide rust rs
    mkdir examples
    for guide in guide*.rs; do mv "$guide" "examples/released_$guide"; done
    cargo build --quiet --offline --bins --examples
    start_cluster
    for guide in 1 3 4; do example "${RUN[@]}" "$PROGRAMS/debug/examples/released_guide$guide"; done
    endless_example 'leader with token [1-9]' "${RUN[@]}" "$PROGRAMS/debug/examples/released_guide2"
    have_printed 'trading with token [1-9]'
    use_driver "${RUN[@]}" "$PROGRAMS/debug/released_driver"
}

try_java() {
    local guide gson path
    . tests/bindings/java/lib.sh
    gson=$(find_jar gson google-gson/gson) || skip "Gson is not installed"
    use_build "$BUILD"
    end_building
    cd "$old"
    extract_examples "$work/guide"
    # The driver's method race() tests a deprecated call. None of the cases above needs it.
    sed -i '/@SuppressWarnings("deprecation")/,/^  }/c Map<String, ?> race(long n) { throw new Error(); }' \
        "$released/driver/Command.java"
    path=$CLIENT:$gson:$work
    "$JDK/bin/javac" "${QUICK[@]/#/-J}" --release 25 -encoding UTF-8 -proc:none -Werror \
        -Xlint:all,-path,-try -cp "$path" -d "$work" \
        "$released"/driver/*.java "$work"/guide/*.java
    start_cluster
    for guide in Backup Report Visits Orders; do
        example "${JAVA[@]}" "${QUICK[@]}" -cp "$path" $guide
    done
    endless_example leading "${JAVA[@]}" "${QUICK[@]}" -cp "$path" Database first
    have_printed 'progress: done' 'visits: 1$' 'polled token [1-9]'
    use_driver "${JAVA[@]}" "${QUICK[@]}" -cp "$path" Driver
}

try_go() {
    local guide
    . tests/bindings/go/lib.sh
    use_build "$BUILD"
    (cd "$work" && extract_guide go go)
    go_alone build -o "$work/driver" "$released"/driver/*.go
    for guide in "$work"/guide*.go; do go_alone build -o "${guide%.go}" "$guide"; done
    start_cluster
    example "$work/guide1"
    endless_example 'leader .* with token [1-9]' "$work/guide2"
    have_printed
    use_driver "$work/driver"
}

try_python() {
    local guide python=(env "PYTHONPATH=$BUILD/bindings/python/driver" python3)
    tests/bindings/python/driver.sh "$BUILD" > /dev/null # puts the package together
    cd "$work"
    extract_guide python py
    start_cluster
    for guide in guide*.py; do example "${python[@]}" "$guide"; done
    have_printed 'left: 7' "put {config}/mode b'green'"
    use_driver "${python[@]}" "$released/driver.py"
}

# Each language runs in a process of its own, because their scripts use the same names.
if [ -n "${ONE_LANGUAGE:-}" ]; then
    work=$old/$2 released=$old/tests/bindings/$2
    mkdir "$work"
    "try_$2"
    exit
fi

needs_released_commit
rm -rf "$old" && mkdir -p "$old"
git archive "$RELEASED" examples docs/guides docs/reference tests/{bindings,harness,gateway/trial} |
    tar x -C "$old"
printf '#!/bin/bash\nexec %q "$@"\n' "$ROOT/tests/bindings/cluster.sh" \
    > "$old/tests/bindings/cluster.sh"

shift
[ $# != 0 ] || set -- c cpp rust java go python
# The languages run without a network, so Cargo must fetch its crates here.
[[ " $* " != *' rust '* ]] || (. tests/bindings/rust/lib.sh && prepare "$BUILD") || [ $? = 77 ]
declare -A jobs
for language; do
    ONE_LANGUAGE=1 tests/harness/own_network.sh tests/bindings/released.sh "$BUILD" "$language" \
        > "$old/$language.log" 2>&1 &
    jobs[$language]=$!
done
drivers=() failed=()
for language; do
    wait "${jobs[$language]}" && status=0 || status=$?
    case $status in
        0) say "$language: the examples have passed" && [ "$language" = c ] || drivers+=("$language") ;;
        77) grep SKIPPED "$old/$language.log" ;;
        *) failed+=("$language") && tail -n 40 "$old/$language.log" ;;
    esac
done
[ ${#failed[@]} = 0 ] || die "programs of $RELEASED have failed in: ${failed[*]}"
[ ${#drivers[@]} = 0 ] ||
    "$old/tests/bindings/run.py" "$BUILD" "${drivers[@]}" "${cases[@]/#/--only=}"
say "passed"
