#!/usr/bin/env bash
# All subcommands of `consul kv`. With "secure", the client has TLS, and a token that allows only the keys under app/.
#
#   kv.sh BUILD [secure]
. "$(dirname "$0")/lib.sh"
. tests/clients/etcdctl_checks.sh # for `says` and its relatives

kv() { consul kv "$@"; }
field() { kv get -detailed "$1" | awk -v name="$2" '$1 == name { print $2 }'; } # KEY NAME
request() { # PATH [OPTION of curl...]
    curl --silent --fail -X PUT ${CONSUL_CACERT:+--cacert "$CONSUL_CACERT"} -H "X-Consul-Token: ${CONSUL_HTTP_TOKEN:-}" \
        "$CONSUL_HTTP_ADDR/v1/$1" "${@:2}"
}

check_put_and_get() {
    says 'Success! Data written to: app/a' kv put -flags 18446744073709551615 app/a one
    says 'Success.*' kv put -base64 'app/dir/b ü?' dHdv
    says 'Success.*' kv put app/dir/empty
    says one kv get app/a
    says b25l kv get -base64 -stale app/a
    says 'CreateIndex +[0-9]+ Flags +18446744073709551615 Key +app/a LockIndex +0 ModifyIndex +[0-9]+ Session +- Value +one' \
        kv get -detailed app/a
    says 'app/a:one app/dir/b ü\?:two app/dir/empty:' kv get -recurse app/
    says 'app/a app/dir/' kv get -keys app/
    says 'app/a app/dir/b ü\? app/dir/empty' kv get -keys -separator '' app/
    says 'Error! No key exists at: app/missing' kv get app/missing
    uses_consul || says one conclave get consul/app/a
}

check_cas() {
    local index
    index=$(field app/a ModifyIndex)
    says 'Success.*' kv put -cas -modify-index "$index" app/a two
    says 'Error! Did not write to app/a: CAS failed' kv put -cas -modify-index "$index" app/a three
    says 'Error! Did not delete key app/a: CAS failed' kv delete -cas -modify-index "$index" app/a
    says two kv get app/a
    says 'Success! Deleted key: app/a' kv delete -cas -modify-index "$(field app/a ModifyIndex)" app/a
}

check_sessions() {
    local first second
    first=$(request session/create | jq -r .ID) second=$(request session/create | jq -r .ID)
    says 'Success! Lock acquired on: app/lock' kv put -acquire -session "$first" app/lock
    says 'Error! Did not acquire lock' kv put -acquire -session "$second" app/lock
    says 'Error! Did not release lock' kv put -release -session "$second" app/lock
    says "$first" field app/lock Session
    says 'Success! Lock released on: app/lock' kv put -release -session "$first" app/lock
    says - field app/lock Session
}

check_delete() {
    says 'Success! Deleted key: app/lock' kv delete app/lock
    says 'Success! Deleted keys with prefix: app/dir/' kv delete -recurse app/dir/
    says '' kv get -keys app/
}

old_kv() { env -u CONSUL_HTTP_TOKEN CONSUL_HTTP_ADDR=127.0.0.1:5500 consul kv "$@"; }

# The largest value that Consul takes comes along.
check_import() {
    local file=$CLUSTER_DIR/exported.json
    real_server_start 5500
    head -c $((512 * 1024)) /dev/urandom | says 'Success.*' old_kv put app/large -
    jq -n '[range(200) | {key: "app/many/\(.) %+#é", flags: ., value: ("x" * . // "" | @base64)}]' |
        says '(Imported: [^ ]+ [^ ]+ ?){200}' old_kv import -
    old_kv export > "$file"
    expect 0 kv import "@$file"
    kv export app/ | cmp - "$file" || die "the imported keys differ from the exported ones"
    head -c $((512 * 1024 + 1)) /dev/zero | says '.*response code: 413.*' kv put app/large -
}

check_refusals() {
    says '.*response code: 403.*' kv put other/key value
    says '.*response code: 403.*' kv get other/key
    says app/ kv get -keys ''
    CONSUL_HTTP_TOKEN=wrong says '.*response code: 403.*' kv get app/large
    CONSUL_HTTP_TOKEN='' says '.*response code: 403.*' kv get app/large
    says held consul lock app/job echo held
}

secure_gateway_start() {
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
    CONSUL_HTTP_TOKEN=$(grep -v ^- "$CLUSTER_DIR/app.key" | tr -d '\n')
    sed -i '/^\[tls\]/a client_certificates = optional' "$KEYS/gateway-1/gateway.ini"
    printf '\n[consul]\nlisten = %s\n' "$CONSUL_HTTP_ADDR" >> "$KEYS/gateway-1/gateway.ini"
    "$BIN/gateway/program/conclave-gateway" --config "$KEYS/gateway-1/gateway.ini" 2> "$CLUSTER_DIR/gateway.log" &
    eventually "the gateway to start" grep -qs 'ready for Consul' "$CLUSTER_DIR/gateway.log"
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
    if uses_consul; then secure_server_start; else secure_gateway_start; fi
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
clients_end
