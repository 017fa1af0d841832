# What any version of etcdctl must be able to do; sourced by etcdctl.sh and dev.sh, which set ETCDCTL.
# shellcheck shell=bash

ctl() { "$ETCDCTL" --command-timeout 60s --dial-timeout 60s "$@"; }
# Like `ctl ARGUMENT... > FILE &`, but $! is the process of etcdctl itself.
ctl_start() { # FILE ARGUMENT...
    : > "$CLUSTER_DIR/$1"
    "$ETCDCTL" --command-timeout 60s --dial-timeout 60s "${@:2}" >> "$CLUSTER_DIR/$1" 2>&1 &
}
stop_process() { kill "$1" && { wait "$1" || true; }; }

# prints PATTERN COMMAND...: true if the whole output matches, with its lines joined by single spaces.
prints() {
    SAID=$("${@:2}" 2>&1 | tr -s '\n' ' ') || true
    [[ ${SAID% } =~ ^($1)$ ]]
}
says() { prints "$@" || die "${*:2}: expected '$1', but it printed '${SAID:0:1000}'"; }
file_gets() { eventually "'$2' in $1" prints "$2" cat "$CLUSTER_DIR/$1"; } # FILE PATTERN
revision() { ctl get any -w json | grep -oP '"revision":\K[0-9]+'; } # jq would round it

check_keys() {
    local before
    says OK ctl put k/a 1
    says OK ctl put k/b 2
    before=$(revision)
    says 'OK k/a 1' ctl put k/a 3 --prev-kv
    says 'k/a 3 k/b 2' ctl get k/ --prefix
    says 'k/a 1' ctl get k/a --rev "$before"
    says 'k/b' ctl get k/a k/z --sort-by MODIFY --order ASCEND --limit 1 --keys-only
    says '' ctl get missing --consistency s
    says "compacted revision [0-9]+" ctl compaction "$(revision)"
    says '.*Error: etcdserver: mvcc: required revision has been compacted' ctl get k/a --rev "$before"
    says '2 k/a 3 k/b 2' ctl del k/ --prefix --prev-kv
    says 0 ctl del k/a
}

check_large_value() {
    head -c 1100000 /dev/urandom | base64 -w 0 > "$CLUSTER_DIR/large"
    says OK ctl put large < "$CLUSTER_DIR/large"
    cmp <(ctl get large --print-value-only | tr -d '\n') "$CLUSTER_DIR/large" || die "a large value has changed"
    says 1 ctl del large
}

check_txn() {
    local txn=$'create("t") = "0"\n\nput t first\nput u second\n\nget t\n\n'
    says 'SUCCESS OK OK' ctl txn <<< "$txn"
    says 'FAILURE t first' ctl txn <<< "$txn"
    says 'SUCCESS 1' ctl txn <<< $'value("t") = "first"\nversion("u") > "0"\n\ndel u\n\n\n'
}

check_watch() {
    local from
    from=$(($(revision) + 1))
    says OK ctl put w/a 1
    ctl_start watch watch w/ --prefix --prev-kv --rev "$from"
    says OK ctl put w/a 2
    says 1 ctl del w/a
    file_gets watch 'PUT w/a 1 PUT w/a 1 w/a 2 DELETE w/a 2 w/a'
    stop_process $!
}

check_lease() {
    local id
    says 'lease [0-9a-f]{16} granted with TTL\(600s\)' ctl lease grant 600
    id=${SAID:6:16}
    says OK ctl put leased 1 --lease "$id"
    says "lease $id granted with TTL\(600s\), remaining\([0-9]+s\), attached keys\(\[leased\]\)" ctl lease timetolive "$id" --keys
    says "lease $id keepalived with TTL\(600\)" ctl lease keep-alive --once "$id"
    says "found [0-9]+ leases.* $id.*" ctl lease list
    says "lease $id revoked" ctl lease revoke "$id"
    says '' ctl get leased
    says "lease $id already expired" ctl lease timetolive "$id"
}

check_lock() {
    local holder
    ctl_start holder lock l --ttl 600
    holder=$!
    file_gets holder 'l/[0-9a-f]+.*'
    ctl_start waiter lock l --ttl 600 echo mine
    eventually "the waiter's key" prints 'l/[0-9a-f]+ l/[0-9a-f]+' ctl get l/ --prefix --keys-only
    says '' cat "$CLUSTER_DIR/waiter"
    stop_process $holder
    wait $!
    says mine cat "$CLUSTER_DIR/waiter"
}

check_election() {
    local first second
    ctl_start first elect e one
    first=$!
    file_gets first 'e/[0-9a-f]+ one'
    ctl_start second elect e two
    second=$!
    ctl_start listener elect --listen e
    file_gets listener 'e/[0-9a-f]+ one'
    stop_process $first
    file_gets listener 'e/[0-9a-f]+ one e/[0-9a-f]+ two'
    stop_process $!
    stop_process $second
}

check_cluster() {
    says "$ETCDCTL_ENDPOINTS is healthy: .*" ctl endpoint health
    says "$ETCDCTL_ENDPOINTS, [0-9a-f]+, 3\.[0-9.]+, .*" ctl endpoint status
    says "[0-9a-f]+, started, .*http://$ETCDCTL_ENDPOINTS, false" ctl member list
    says "http://$ETCDCTL_ENDPOINTS is healthy: .*" ctl endpoint health --cluster
    says "$ETCDCTL_ENDPOINTS, [0-9]+.*" ctl endpoint hashkv
    says '' ctl alarm list
}
