# Requests of users with etcdctl and the JSON form of etcd's API; sourced by the tests of gateways in a secure cluster.
# shellcheck shell=bash
. "$(dirname "${BASH_SOURCE[0]}")/../../harness/lib.sh"

WAY=certificate # or password: how `etcd_as` and `post` log in
AT=1            # the gateway that they use

# Sets $ETCDCTL to the command for this user. "-" has no credentials.
choose_user() { # NAME
    ETCDCTL=(etcdctl --endpoints "${GATEWAY_URL[$AT]}" --cacert listener.crt --dial-timeout "${CLUSTER_PATIENCE}s"
        --command-timeout "${CLUSTER_PATIENCE}s")
    [ "$1" != - ] || return 0
    if [ $WAY = password ]; then ETCDCTL+=(--user "$1:$(password_of "$1")"); else ETCDCTL+=(--cert "$1.pem" --key "$1.pem"); fi
}
etcd_as() { # NAME ARGUMENT...
    choose_user "$1"
    "${ETCDCTL[@]}" "${@:2}"
}
start_as() { # FILE NAME ARGUMENT...: the file gets all output
    choose_user "$2"
    "${ETCDCTL[@]}" "${@:3}" > "$1" 2>&1 &
    BACKGROUND+=($!)
}

post() { # NAME PATH JSON [OPTION of curl...]. In the JSON, <TEXT> stands for that text in base64
    local json=$3 login=(--cert "$1.pem")
    while [[ $json =~ \<([^>]*)\> ]]; do
        json=${json/"${BASH_REMATCH[0]}"/\"$(printf %b "${BASH_REMATCH[1]}" | base64 -w 0)\"}
    done
    if [ "$1" = - ]; then login=(); elif [ $WAY = password ]; then login=(-H "Authorization: $(password_of "$1")"); fi
    web "${login[@]}" "${@:4}" --data "$json" "${GATEWAY_URL[$AT]}/v3/$2"
}

is_denied() { says 'etcdserver: permission denied' "$@"; } # COMMAND...
