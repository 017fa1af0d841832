#!/usr/bin/env bash
# auth.sh BUILD GROUPS: etcdctl manages users and roles, and saves a backup.
export CLUSTER_NODES=1 CLUSTER_GROUPS=$2
. "$(dirname "$0")/lib.sh"

users_prepare "$1"
users_start
make_user root admin,read,write:
make_credentials alice
PREFIX=''
[ "$CLUSTER_GROUPS" = 1 ] || PREFIX='{etcd}/'
secure_gateway_start 1 "${PREFIX:+[mirror]\nprefix = $PREFIX}"
root() { etcd_as root "$@"; }
each_group() { # PATTERN COMMAND...
    local group
    for group in $(seq 0 $((CLUSTER_GROUPS - 1))); do says "$1" conclave "${@:2}" --group "$group"; done
}

headline "adding and granting"
says '"enabled":true' post - auth/status '{}'
expect 0 root auth enable
expect 0 root role add team-a
expect 0 root role grant-permission team-a read --prefix team-a/
expect 0 root user add alice --no-password
is_denied etcd_as alice get team-a/one
expect 0 root user grant-role alice team-a
expect 0 root user grant-role alice team-a
expect 0 etcd_as alice get team-a/one
is_denied etcd_as alice put team-a/one 1
expect 0 root role grant-permission team-a readwrite --prefix team-a/
expect 0 etcd_as alice put team-a/one 1
each_group "team-a permissions=read,write prefix=${PREFIX}team-a/" role list
each_group 'alice.*team-a' identity list
any_logs 'audit: "root" at .* set the role "team-a"'

headline "reading"
prints 'alice\ngateway\nroot' root user list
prints 'gateway\nroot\nteam-a' root role list
prints 'User: alice\nRoles: team-a' root user get alice
says '\[team-a/, team-a0) (prefix team-a/)' root role get team-a
says '"perm":\[{"key":"AA==","range_end":"AA=="}\]' post root auth/role/get '{"role": "gateway"}'

headline "etcd's errors"
says 'etcdserver: role name already exists' root role add team-a
says 'etcdserver: user name already exists' root user add alice --no-password
says 'etcdserver: user name not found' root user get alic
says 'etcdserver: user name not found' root user delete bob
says 'etcdserver: role name not found' root user grant-role alice team
says 'etcdserver: role name not found' root role delete team-b
says 'etcdserver: role is not granted to the user' root user revoke-role alice root
says 'etcdserver: permission is not granted to the role' root role revoke-permission team-a --prefix team-b/
says 'etcdserver: role name is empty' post root auth/role/add '{}'
says 'etcdserver: user name is empty' post root auth/user/add '{}'
says 'etcdserver: permission not given' post root auth/role/grant '{"name": "team-a"}'

headline "what has no meaning here"
says 'conclave credentials new' root user add bob:secret
says 'conclave credentials new' post root auth/user/changepw '{"name": "alice", "password": "new"}'
says 'conclave role set' root role grant-permission team-a read team-b/one
says 'conclave role set' root role grant-permission team-a read a c
says '56 bytes' root role add "$(printf 'x%.0s' {1..57})"
says 'no room' root role grant-permission team-a read --prefix "$(printf 'x%.0s' {1..256})"
says '\[users\] identity' root auth disable

headline "changes keep what etcd does not know, and each other"
conclave role set team-a "read,write,lock:${PREFIX}team-a/" > /dev/null
conclave identity set alice team-a --quota keys=77 > /dev/null
for number in 1 2 3 4; do
    post root auth/role/grant "{\"name\": \"team-a\", \"perm\": {\"key\": <$number/>, \"range_end\": <${number}0>}}" > /dev/null &
    granters+=($!)
done
wait "${granters[@]}"
prints 5 jq '.perm | length' <(post root auth/role/get '{"role": "team-a"}')
expect 0 root role revoke-permission team-a --prefix team-a/
is_denied etcd_as alice get team-a/one
each_group "permissions=lock prefix=${PREFIX}team-a/" role list

headline "a role that is deleted and added again has no users"
expect 0 root role delete team-a
expect 0 root role add team-a
prints 'User: alice\nRoles:' root user get alice
each_group 77 identity list -w json
expect 0 root user delete alice
each_group 'alice revoked_before' identity revocations
prints 'gateway\nroot' root user list

headline "a backup"
put_values 300 > /dev/null
make_user saver backup:
expect 0 etcd_as saver snapshot save saved.db
[ "$(head -c -32 saved.db | sha256sum | cut -c-64)" = "$(tail -c 32 saved.db | od -An -v -tx1 | tr -d ' \n')" ] ||
    die "the file does not end with its SHA-256"
expect 0 conclave snapshot inspect saved.db
gateway_stop 1
value=$(conclave get value/300)
cluster_stop 1
rm -r data1
expect 0 conclave snapshot restore saved.db --config keys/node-1/node.ini --lock-delay 0s --keep-credentials
cluster_start 1
prints "$value" conclave get value/300
users_end
