# Clients that work during a test, and check what they get; a part of lib.sh.
# shellcheck shell=bash disable=SC2034 # cluster_test_clean reads BACKGROUND

LEDGER=''     # the processes of ledgers and canaries
BACKGROUND=() # other processes that are killed at the end

put_values() { # COUNT: different keys, with 1,000 bytes that cannot be compressed
    head -c $(($1 * 750)) /dev/urandom | base64 -w 1000 | awk '{ print "put value/" NR, $0 }' | conclave shell --fail-at-end
}

# Leaves a holder and a waiter behind, whose leases last ten minutes.
hold_with_waiter() { # NAME
    local waiter
    cluster_hold "$1"
    start_in_net "$BIN/client/conclave" lock "$1" --ttl 10m > /dev/null 2>&1
    waiter=$!
    eventually "a waiter" ends_with 0 lease conclave queue "$1"
    kill_process $waiter
}

# Starts a client that acquires and releases locks until ledger_stop, and checks every reply against all earlier
# ones (ledger.c). With several groups, each can have one.
# It has no credentials, so canary.c takes its place in the Byzantine mode.
ledger_start() { # [GROUP]
    local group=${1:-0}
    if in_bft; then
        start_in_net "$BIN/tests/cluster/canary" "$ENDPOINTS" "{canary}" > /dev/null 2> "$CLUSTER_DIR/ledger0.json"
    else
        start_in_net "$BIN/tests/cluster/ledger" "$ENDPOINTS" 3600 "$group" \
            > "$CLUSTER_DIR/ledger$group.json" 2> "$CLUSTER_DIR/ledger$group.log"
    fi
    LEDGER="$LEDGER $!"
    BIN=${NEW:-$BIN} wait_commits 200 "$group"
}
ledger_stop() {
    local status=0 one
    # shellcheck disable=SC2086
    kill -TERM $LEDGER || die "no ledger runs: $(cat "$CLUSTER_DIR"/ledger*.json)"
    for one in $LEDGER; do wait "$one" || status=$?; done
    LEDGER=''
    sed 's/^/  ledger: /' "$CLUSTER_DIR"/ledger*.json
    [ $status = 0 ] || die "the cluster has forgotten or repeated something: see ledger.log below"
}

# Starts canary.c, which holds a lock, writes and watches. Its credentials are a copy, canary.pem.
canary_start() { # [FILE]
    cp "${1:-$CONCLAVE_CREDENTIALS}" canary.pem
    rm -f canary.out
    CONCLAVE_CREDENTIALS=$CLUSTER_DIR/canary.pem start_in_net "$BIN/tests/cluster/canary" "$CONCLAVE_ENDPOINTS" "{canary}" \
        > canary.out 2> canary.log
    LEDGER=$!
    canary_works
}
canary_has_passed() { # BYTES
    kill -0 "$LEDGER" 2> /dev/null || die "the canary has ended: $(cat canary.log)"
    has_grown canary.out "$1"
}
canary_works() { eventually "the canary to write" canary_has_passed $(($(size_of canary.out) + 4096)); }
canary_stop() {
    canary_works
    kill -TERM "$LEDGER"
    wait "$LEDGER" || die "the canary: $(cat canary.log)"
    LEDGER=''
    say "canary: $(cat canary.log)"
}

on_each() { # COMMAND...: runs it for each node, with its number as the last argument, and restarts that node
    local node
    for node in 1 2 3; do
        "$@" $node
        restart $node
        canary_works
    done
}

# Starts a client that keeps its ticket between commands. Its credentials are a copy, shell.pem.
shell_start() { # FILE
    cp "$1" shell.pem
    rm -f lines && mkfifo lines
    exec {SHELL_INPUT}<> lines
    CONCLAVE_CREDENTIALS=$CLUSTER_DIR/shell.pem start_in_net sh -c 'exec "$0" --timeout 10s shell --fail-at-end < lines' "$BIN/client/conclave" > shell.log 2>&1
    shell_writes || die "the shell: $(cat shell.log)"
}
shell_writes() {
    local before
    before=$(size_of shell.log)
    echo "add shell 1" >&"$SHELL_INPUT"
    eventually "the shell to answer" has_grown shell.log "$before"
    tail -n 1 shell.log | grep -qx '[0-9]*'
}
