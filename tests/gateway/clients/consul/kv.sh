#!/usr/bin/env bash
# All subcommands of `consul kv`. With "secure", the client has TLS, and a token that allows only the keys under app/.
#
#   kv.sh BUILD [secure]
. "$(dirname "$0")/lib.sh"

kv() { consul kv "$@"; }
field() { kv get -detailed "$1" | awk -v name="$2" '$1 == name { print $2 }'; } # KEY NAME
request() { # PATH [OPTION of curl...]
    curl --silent --fail -X PUT ${CONSUL_CACERT:+--cacert "$CONSUL_CACERT"} -H "X-Consul-Token: ${CONSUL_HTTP_TOKEN:-}" \
        "$CONSUL_HTTP_ADDR/v1/$1" "${@:2}"
}

check_put_and_get() {
    must_match 'Success! Data written to: app/a' kv put -flags 18446744073709551615 app/a one
    must_match 'Success.*' kv put -base64 'app/dir/b ü?' dHdv
    must_match 'Success.*' kv put app/dir/empty
    must_match one kv get app/a
    must_match b25l kv get -base64 -stale app/a
    must_match 'CreateIndex +[0-9]+ Flags +18446744073709551615 Key +app/a LockIndex +0 ModifyIndex +[0-9]+ Session +- Value +one' \
        kv get -detailed app/a
    must_match 'app/a:one app/dir/b ü\?:two app/dir/empty:' kv get -recurse app/
    must_match 'app/a app/dir/' kv get -keys app/
    must_match 'app/a app/dir/b ü\? app/dir/empty' kv get -keys -separator '' app/
    must_match 'Error! No key exists at: app/missing' kv get app/missing
    uses_consul || must_match one conclave get consul/app/a
}

check_cas() {
    local index
    index=$(field app/a ModifyIndex)
    must_match 'Success.*' kv put -cas -modify-index "$index" app/a two
    must_match 'Error! Did not write to app/a: CAS failed' kv put -cas -modify-index "$index" app/a three
    must_match 'Error! Did not delete key app/a: CAS failed' kv delete -cas -modify-index "$index" app/a
    must_match two kv get app/a
    must_match 'Success! Deleted key: app/a' kv delete -cas -modify-index "$(field app/a ModifyIndex)" app/a
}

check_sessions() {
    local first second
    first=$(request session/create | jq -r .ID) second=$(request session/create | jq -r .ID)
    must_match 'Success! Lock acquired on: app/lock' kv put -acquire -session "$first" app/lock
    must_match 'Error! Did not acquire lock' kv put -acquire -session "$second" app/lock
    must_match 'Error! Did not release lock' kv put -release -session "$second" app/lock
    must_match "$first" field app/lock Session
    must_match 'Success! Lock released on: app/lock' kv put -release -session "$first" app/lock
    must_match - field app/lock Session
}

check_delete() {
    must_match 'Success! Deleted key: app/lock' kv delete app/lock
    must_match 'Success! Deleted keys with prefix: app/dir/' kv delete -recurse app/dir/
    must_match '' kv get -keys app/
}

old_kv() { env -u CONSUL_HTTP_TOKEN CONSUL_HTTP_ADDR=127.0.0.1:5500 consul kv "$@"; }

# The largest value that Consul takes comes along.
check_import() {
    local file=$CLUSTER_DIR/exported.json
    real_server_start 5500
    head -c $((512 * 1024)) /dev/urandom | must_match 'Success.*' old_kv put app/large -
    jq -n '[range(200) | {key: "app/many/\(.) %+#é", flags: ., value: ("x" * . // "" | @base64)}]' |
        must_match '(Imported: [^ ]+ [^ ]+ ?){200}' old_kv import -
    old_kv export > "$file"
    expect 0 kv import "@$file"
    kv export app/ | cmp - "$file" || die "the imported keys differ from the exported ones"
    head -c $((512 * 1024 + 1)) /dev/zero | must_match '.*response code: 413.*' kv put app/large -
}

check_refusals() {
    must_match '.*response code: 403.*' kv put other/key value
    must_match '.*response code: 403.*' kv get other/key
    must_match app/ kv get -keys ''
    CONSUL_HTTP_TOKEN=wrong must_match '.*response code: 403.*' kv get app/large
    CONSUL_HTTP_TOKEN='' must_match '.*response code: 403.*' kv get app/large
    must_match held consul lock app/job echo held
}

secure_cluster_start() {
    cluster_start "${ALL_NODES[@]}"
    cluster_wait_leader
    {
        conclave role set gateway read: write:consul/
        conclave identity set conclave://gateway gateway
        conclave role set app read,write:consul/app/
        conclave identity set app app
        conclave put consul/other/key value
        conclave credentials new app --pre-shared --authority "$KEYS/authority" --out "$CLUSTER_DIR/app.key"
    } > /dev/null
    CONSUL_HTTP_TOKEN=$(password_of "$CLUSTER_DIR/app")
    sed -i '/^\[tls\]/a client_certificates = optional' "$KEYS/gateway-1/gateway.ini"
    printf '\n[consul]\nlisten = %s\n' "$CONSUL_HTTP_ADDR" >> "$KEYS/gateway-1/gateway.ini"
    gateway_start 1 --config "$KEYS/gateway-1/gateway.ini"
}

secure_server_start() {
    local pem=$KEYS/gateway-1/listener.pem rules='key_prefix "app/" { policy = "write" }
        session_prefix "" { policy = "write" } agent_prefix "" { policy = "read" }'
    CONSUL_HTTP_TOKEN=root
    real_server_start "$REAL_PORT" -hcl "ports { https = 8501 }, cert_file = \"$pem\", key_file = \"$pem\",
        acl { enabled = true, default_policy = \"deny\", tokens { master = \"root\", agent = \"root\" } }"
    expect 0 kv put other/key value
    expect 0 consul acl policy create -name app -rules "$rules"
    CONSUL_HTTP_TOKEN=$(request acl/token -d '{"Policies": [{"Name": "app"}]}' | jq -r .SecretID)
}

secure_begin() { # BUILD
    needs_root "ports that no other server has"
    CLUSTER_SEALED=1 cluster_test_prepare "$1" udp
    KEYS=$CLUSTER_DIR/keys
    conclave cluster gateway 1@127.0.0.1 --dir "$KEYS" > /dev/null
    export CONSUL_HTTP_ADDR=https://127.0.0.1:8501 CONSUL_CACERT=$KEYS/listeners.crt CONSUL_HTTP_TOKEN
    if uses_consul; then secure_server_start; else secure_cluster_start; fi
}

needs_programs consul jq
checks=(put_and_get cas sessions delete import)
if [ "${2:-}" = secure ]; then
    secure_begin "$1"
    checks+=(refusals)
else
    clients_begin "$1"
fi
for check in "${checks[@]}"; do
    say "$check"
    "check_$check"
done
cluster_test_end
