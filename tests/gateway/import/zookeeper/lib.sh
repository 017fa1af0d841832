# Functions for the tests of `conclave import zookeeper`; sourced by each of them.
# shellcheck shell=bash disable=SC2034
IMPORTED_SYSTEM=zookeeper
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"

OLD=4181 NEW_PORT=2181 # of ZooKeeper, and of the first gateway
SOURCE=127.0.0.1:$OLD
SUPER_DIGEST=super:D/InIHSb7yEEbrWz8b9l71RjZJU= # its password is "test"
unset ZOOKEEPER_USER ZOOKEEPER_PASSWORD

znodes() { python3 tests/gateway/import/zookeeper/znodes.py "$@"; }
old() { znodes ask $OLD "$@"; }      # REQUEST...
new() { znodes ask $NEW_PORT "$@"; } # REQUEST...

zookeeper_gateway_start() { # NUMBER PORT MIRROR-PREFIX ZOOKEEPER-PREFIX [OPTION...]
    local file=$CLUSTER_DIR/gateway$1.ini
    printf '[zookeeper]\nlisten = 127.0.0.1:%s\nprefix = %s\nmax_timeout = 600s\nsuper_user = digest:%s\n' \
        "$2" "$4" $SUPER_DIGEST > "$file"
    open_gateway_start "$1" --config "$file" ${3:+--prefix "$3"} "${@:5}"
}

scripted_start() { # OPTION...: replaces the one that runs
    [ -z "${SCRIPTED:-}" ] || kill_process "$SCRIPTED"
    rm -f "$CLUSTER_DIR/scripted.log"
    python3 tests/gateway/import/zookeeper/scripted.py $OLD "$@" > "$CLUSTER_DIR/scripted.log" 2>&1 &
    SCRIPTED=$!
    eventually "the scripted server" grep -qs listening "$CLUSTER_DIR/scripted.log"
}

make_certificates() { # ca, server and reader, in $KEYS
    local name
    needs_programs openssl
    KEYS=$CLUSTER_DIR/tls
    mkdir "$KEYS"
    # Python verifies strictly: a CA needs a key usage, and `openssl req` makes a CA by default.
    make_certificate ca -addext keyUsage=keyCertSign
    for name in server reader; do
        make_certificate $name -CA "$KEYS/ca.crt" -CAkey "$KEYS/ca.key" -addext subjectAltName=IP:127.0.0.1 \
            -addext basicConstraints=CA:FALSE
    done
    cat "$KEYS"/server.{key,crt} > "$KEYS/server.pem"
    TLS=(--zookeeper-cacert "$KEYS/ca.crt" --zookeeper-cert "$KEYS/reader.crt" --zookeeper-key "$KEYS/reader.key")
}
