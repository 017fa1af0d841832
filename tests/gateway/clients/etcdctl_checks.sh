# What any version of etcdctl must be able to do; sourced by etcdctl.sh and dev.sh, which set ETCDCTL.
# shellcheck shell=bash

ctl() { "$ETCDCTL" --command-timeout 60s --dial-timeout 60s "$@"; }
# Like `ctl ARGUMENT... > FILE &`, but $! is the process of etcdctl itself.
ctl_start() { # FILE ARGUMENT...
    : > "$CLUSTER_DIR/$1"
    "$ETCDCTL" --command-timeout 60s --dial-timeout 60s "${@:2}" >> "$CLUSTER_DIR/$1" 2>&1 &
}

revision() { ctl get any -w json | grep -oP '"revision":\K[0-9]+'; } # jq would round it

check_keys() {
    local before
    must_match OK ctl put k/a 1
    must_match OK ctl put k/b 2
    before=$(revision)
    must_match 'OK k/a 1' ctl put k/a 3 --prev-kv
    must_match 'k/a 3 k/b 2' ctl get k/ --prefix
    must_match 'k/a 1' ctl get k/a --rev "$before"
    must_match 'k/b' ctl get k/a k/z --sort-by MODIFY --order ASCEND --limit 1 --keys-only
    must_match '' ctl get missing --consistency s
    must_match "compacted revision [0-9]+" ctl compaction "$(revision)"
    must_match '.*Error: etcdserver: mvcc: required revision has been compacted' ctl get k/a --rev "$before"
    must_match '2 k/a 3 k/b 2' ctl del k/ --prefix --prev-kv
    must_match 0 ctl del k/a
}

check_large_value() {
    head -c 1100000 /dev/urandom | base64 -w 0 > "$CLUSTER_DIR/large"
    must_match OK ctl put large < "$CLUSTER_DIR/large"
    cmp <(ctl get large --print-value-only | tr -d '\n') "$CLUSTER_DIR/large" || die "a large value has changed"
    must_match 1 ctl del large
}

check_txn() {
    local txn=$'create("t") = "0"\n\nput t first\nput u second\n\nget t\n\n'
    must_match 'SUCCESS OK OK' ctl txn <<< "$txn"
    must_match 'FAILURE t first' ctl txn <<< "$txn"
    must_match 'SUCCESS 1' ctl txn <<< $'value("t") = "first"\nversion("u") > "0"\n\ndel u\n\n\n'
}

check_watch() {
    local from
    from=$(($(revision) + 1))
    must_match OK ctl put w/a 1
    ctl_start watch watch w/ --prefix --prev-kv --rev "$from"
    must_match OK ctl put w/a 2
    must_match 1 ctl del w/a
    file_gets watch 'PUT w/a 1 PUT w/a 1 w/a 2 DELETE w/a 2 w/a'
    stop_process $!
}

check_lease() {
    local id
    must_match 'lease [0-9a-f]{16} granted with TTL\(600s\)' ctl lease grant 600
    id=${SAID:6:16}
    must_match OK ctl put leased 1 --lease "$id"
    must_match "lease $id granted with TTL\(600s\), remaining\([0-9]+s\), attached keys\(\[leased\]\)" ctl lease timetolive "$id" --keys
    must_match "lease $id keepalived with TTL\(600\)" ctl lease keep-alive --once "$id"
    must_match "found [0-9]+ leases.* $id.*" ctl lease list
    must_match "lease $id revoked" ctl lease revoke "$id"
    must_match '' ctl get leased
    must_match "lease $id already expired" ctl lease timetolive "$id"
}

check_lock() {
    local holder
    ctl_start holder lock l --ttl 600
    holder=$!
    file_gets holder 'l/[0-9a-f]+.*'
    ctl_start waiter lock l --ttl 600 echo mine
    eventually "the waiter's key" output_matches 'l/[0-9a-f]+ l/[0-9a-f]+' ctl get l/ --prefix --keys-only
    must_match '' cat "$CLUSTER_DIR/waiter"
    stop_process $holder
    wait $!
    must_match mine cat "$CLUSTER_DIR/waiter"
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
    must_match "$ETCDCTL_ENDPOINTS is healthy: .*" ctl endpoint health
    must_match "$ETCDCTL_ENDPOINTS, [0-9a-f]+, 3\.[0-9.]+, .*" ctl endpoint status
    must_match "[0-9a-f]+, started, .*http://$ETCDCTL_ENDPOINTS, false" ctl member list
    must_match "http://$ETCDCTL_ENDPOINTS is healthy: .*" ctl endpoint health --cluster
    must_match "$ETCDCTL_ENDPOINTS, [0-9]+.*" ctl endpoint hashkv
    must_match '' ctl alarm list
}
