#!/usr/bin/env bash
# A name server that is silent or slow, in namespaces of its own. A lookup that gets no answer takes 150 s, so
# each command here that ends within 20 s has not waited for one.
#
#   tests/cluster/silent_names.sh BUILD
# shellcheck disable=SC2034 # read by cluster_config
CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB CLUSTER_SEALED=1
. "$(dirname "$0")/../harness/lib.sh"
needs_root "a name server of its own"
cluster_test_prepare "$1" udp

python3 tests/cluster/slow_name_server.py > "$CLUSTER_DIR/names.log" &
CLUSTER_PID[9]=$!
eventually "the name server" grep -q ready "$CLUSTER_DIR/names.log"
printf 'nameserver 127.0.0.1\noptions timeout:30 attempts:5\n' > "$CLUSTER_DIR/resolv.conf"
echo 'hosts: files dns' > "$CLUSTER_DIR/nsswitch.conf"
echo '127.0.0.1 own.test' > "$CLUSTER_DIR/hosts"
for file in resolv.conf nsswitch.conf hosts; do mount --bind "$CLUSTER_DIR/$file" /etc/$file; done
soon() { timeout -s KILL 20 "$BIN/client/conclave" "$@"; }
configure() { cluster_config "$1" "$2" > "$CLUSTER_DIR/node$1.ini"; } # NODE NODES

say "a node's own name counts against wait_for_address"
gives_up() { # HOST PATTERN
    configure 1 "1@$1:7101, 2@silent.test:7102, 3@silent.test:7103"
    printf '[node]\nwait_for_address = 1s\n' >> "$CLUSTER_DIR/node1.ini"
    ends_with 1 "cannot start: .*$2" timeout -s KILL 20 "$BIN/dataplane/conclaved" --config "$CLUSTER_DIR/node1.ini" ||
        die "node 1 as $1: $(cat "$CLUSTER_DIR/said")"
}
gives_up silent.test 'does not resolve: the name server has not answered'
gives_up own.test 'resolves to a loopback address'

say "nodes start, and use a slow name although another one is silent"
configure 1 "1@127.0.0.1:7101, 2@slow.test:7102, 3@silent.test:7103"
configure 2 "1@slow.test:7101, 2@127.0.0.1:7102, 3@silent.test:7103"
for i in 1 2; do
    start_in_net "$BIN/dataplane/conclaved" --config "$CLUSTER_DIR/node$i.ini" --first-start > "$CLUSTER_DIR/node$i.log" 2>&1
    CLUSTER_PID[i]=$!
done
export CONCLAVE_ENDPOINTS=silent.test:7103,127.0.0.1:7101,127.0.0.1:7102
expect 0 soon put a 1 --timeout 60s
lacks 'keep their capabilities' "$CLUSTER_DIR"/node?.log || die "the threads that wait for names are not hardened"

say "clients keep their deadlines"
expect 0 soon get a -e silent.test:7103,127.0.0.1:7109,slow.test:7101,slow.test:7102 --timeout 60s
expect 0 soon lock job --wait 60s -- true
ends_with 0 "'silent.test:7103' cannot be resolved" soon status --timeout 2s || die "status: $(cat "$CLUSTER_DIR/said")"
for command in "get a -e silent.test:7101" "lock job --wait 200ms -e silent.test:7101" "member add 4@silent.test:7104"; do
    # shellcheck disable=SC2086 # several words
    eventually "'$command' to give up" ends_with 2 'name server has not answered' soon $command --timeout 300ms
done

say "without a timeout, a client waits for the second name server"
python3 -c 'import socket, time; s = socket.socket(type=socket.SOCK_DGRAM); s.bind(("127.0.0.2", 53)); time.sleep(99)' &
CLUSTER_PID[8]=$!
printf 'nameserver 127.0.0.2\nnameserver 127.0.0.1\n' > "$CLUSTER_DIR/resolv.conf"
expect 0 soon get a -e slow.test:7101,slow.test:7102

say "cluster init waits for names that do not exist yet"
echo 'hosts: files' > "$CLUSTER_DIR/nsswitch.conf"
(sleep 1 && echo '127.0.0.1 late.test' >> "$CLUSTER_DIR/hosts") &
ends_with 8 'exists already' soon cluster init -e late.test:7101,late.test:7102 || die "cluster init: $(cat "$CLUSTER_DIR/said")"
ends_with 2 'cannot be resolved' soon cluster init -e never.test:7101 --wait 100ms || die "cluster init: $(cat "$CLUSTER_DIR/said")"
cluster_test_end
