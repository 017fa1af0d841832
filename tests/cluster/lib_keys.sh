# Functions for the tests of secure clusters that `conclave cluster new` has made; sourced by them instead of lib.sh.
# shellcheck shell=bash
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
umask 077

# Creates the files, and changes to their directory. Node N has its keys in keys/node-N, and its data in dataN.
keys_prepare() { # BUILD PORT [OPTION of cluster new...]
    local node
    cluster_test_prepare "$1" "$2"
    cd "$CLUSTER_DIR" || exit
    if in_bft; then # `cluster new` sets these
        rm -r keys
        sed -i '/^\[security\]/,/^key =/d; /^log_size/d' node?.ini
    fi
    cluster_secure "$BIN" --id 0xc0c1 ${CLUSTER_BFT:+--protocol bft} "${@:3}"
    ! in_bft || for node in "${ALL_NODES[@]}"; do set_key "$node" log_size "$CLUSTER_LOG"; done
    for node in "${ALL_NODES[@]}"; do set_key "$node" data_dir "$CLUSTER_DIR/data$node"; done
}
set_key() { sed -i "s|^$2 = .*|$2 = $3|" "keys/node-$1/node.ini"; } # NODE KEY VALUE
start_all() {
    cluster_start "${ALL_NODES[@]}"
    conclave put started 1 > /dev/null
    eventually "all nodes to have the same log" logs_are_equal
}
restart() { # NODE
    cluster_stop "$1"
    cluster_start "$1"
    wait_caught_up "$1"
}

# Makes the files of a further node, as docs/operating/members.md says, and adds it to the endpoints.
make_node() { # NODE
    local first nodes address
    first=$(endpoint 1)
    address=127.0.0.1:$((${first##*:} + ($1 - 1) * CLUSTER_GROUPS))
    [ "$CLUSTER_PORT" = udp ] || address=10.77.0.$1:7100
    ENDPOINTS+=,$address CONCLAVE_ENDPOINTS+=,$address
    nodes=$(tr , '\n' <<< "$ENDPOINTS" | awk '{ print NR "@" $0 }' | paste -sd,)
    mkdir "keys/node-$1"
    conclave credentials node "$1" --authority keys/authority --out "keys/node-$1/node.pem" > /dev/null
    {
        cluster_config "$1" "$nodes"
        printf '[security]\ncredentials = node.pem\npre_shared = off\nadministrators = admin\n'
    } > "keys/node-$1/node.ini"
}
forget_endpoint() { CONCLAVE_ENDPOINTS=$(tr , '\n' <<< "$CONCLAVE_ENDPOINTS" | grep -vxF "$(endpoint "$1")" | paste -sd,); } # NODE

certificate() { sed -n '/BEGIN CERTIFICATE/,/END CERTIFICATE/p' "$1/authority/authority.pem"; } # DIRECTORY
as() { CONCLAVE_CREDENTIALS=$CLUSTER_DIR/$1 conclave "${@:2}"; } # FILE COMMAND...
is_refused() { # FILE TEXT
    ends_with 8 "$2" as "$1" get started || die "$1 is not refused with '$2': $(cat said)"
}
has_logged() { grep -q -- "$2" "node$1.log"; } # NODE TEXT
logs() { eventually "node $1 to log '$2'" has_logged "$1" "$2"; }
any_logs() { eventually "a node to log '$1'" grep -q -- "$1" node*.log; } # TEXT
counter_is() { [ "$(counter "$1" "$2")" = "$3" ]; } # NODE NAME NUMBER

# Starts witness.c, which holds a lock, writes and watches. Its credentials are a copy, witness.pem.
witness_start() { # [FILE]
    cp "${1:-$CONCLAVE_CREDENTIALS}" witness.pem
    rm -f witness.out
    CONCLAVE_CREDENTIALS=$CLUSTER_DIR/witness.pem start_in_net "$BIN/tests/cluster/witness" "$CONCLAVE_ENDPOINTS" "{witness}" \
        > witness.out 2> witness.log
    LEDGER=$!
    witness_works
}
witness_has_passed() { # BYTES
    kill -0 "$LEDGER" 2> /dev/null || die "the witness has ended: $(cat witness.log)"
    [ "$(size_of witness.out)" -gt "$1" ]
}
size_of() { stat -c %s "$1" 2> /dev/null || echo 0; }
witness_works() { eventually "the witness to write" witness_has_passed $(($(size_of witness.out) + 4096)); }
witness_stop() {
    witness_works
    kill -TERM "$LEDGER"
    wait "$LEDGER" || die "the witness: $(cat witness.log)"
    LEDGER=''
    say "witness: $(cat witness.log)"
}

on_each() { # COMMAND...: runs it for each node, with its number as the last argument, and restarts that node
    local node
    for node in 1 2 3; do
        "$@" $node
        restart $node
        witness_works
    done
}

# Starts a client that keeps its ticket between commands. Its credentials are a copy, shell.pem.
shell_start() { # FILE
    cp "$1" shell.pem
    rm -f lines && mkfifo lines
    exec {SHELL_INPUT}<> lines
    CONCLAVE_CREDENTIALS=$CLUSTER_DIR/shell.pem start_in_net sh -c 'exec "$0" --timeout 10s shell < lines' "$BIN/client/conclave" > shell.log 2>&1
    shell_writes || die "the shell: $(cat shell.log)"
}
shell_writes() {
    local before
    before=$(size_of shell.log)
    echo "add shell 1" >&"$SHELL_INPUT"
    eventually "the shell to answer" has_grown shell.log "$before"
    tail -n 1 shell.log | grep -qx '[0-9]*'
}
has_grown() { [ "$(size_of "$1")" -gt "$2" ]; } # FILE BYTES
