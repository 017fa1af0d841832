# Secure clusters that `conclave cluster new` has made, and their users; a part of lib.sh.
# shellcheck shell=bash disable=SC2034 # cluster_init reads the variables

# Creates the files, and changes to their directory. Node N has its keys in keys/node-N, and its data in dataN.
keys_prepare() { # BUILD PORT [OPTION of cluster new...]
    local node
    CLUSTER_SEGMENT=${CLUSTER_SEGMENT:-4MiB} CLUSTER_LOG=${CLUSTER_LOG:-1MiB}
    umask 077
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
keys_add_secret() { # VALUE of pre_shared
    cluster_make_secret
    sed -i "/^secret = /d; s/^pre_shared = .*/secret = cluster.secret\npre_shared = $1/" keys/node-*/node.ini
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
        cluster_config "$1" "$nodes" | sed '/^open = on$/d'
        printf '[security]\ncredentials = node.pem\npre_shared = off\nadministrators = admin\n'
    } > "keys/node-$1/node.ini"
}
forget_endpoint() { CONCLAVE_ENDPOINTS=$(tr , '\n' <<< "$CONCLAVE_ENDPOINTS" | grep -vxF "$(endpoint "$1")" | paste -sd,); } # NODE

certificate() { sed -n '/BEGIN CERTIFICATE/,/END CERTIFICATE/p' "$1/authority/authority.pem"; } # DIRECTORY
as() { CONCLAVE_CREDENTIALS=$CLUSTER_DIR/$1 conclave "${@:2}"; } # FILE COMMAND...
as_client() { as "keys/$1.pem" "${@:2}"; }                          # NAME COMMAND...
is_refused() { # FILE TEXT
    ends_with 8 "$2" as "$1" get started || die "$1 is not refused with '$2': $(cat said)"
}
pre_shared() { in_bft || echo --pre-shared; } # that mode has only certificates
add_voters() { ! in_bft || cat "$CLUSTER_DIR/keys/voters.pem" >> "$1"; } # CREDENTIALS of another authority

# NAME.pem gets a certificate, and NAME.key a pre-shared key.
make_credentials() { # NAME
    conclave credentials new "$1" --authority keys/authority > /dev/null
    conclave credentials new "$1" --authority keys/authority --pre-shared --out "$1.key" > /dev/null 2>&1
}
make_user() { # NAME RULE...
    conclave role set "$@" > /dev/null
    conclave identity set "$1" "$1" > /dev/null
    make_credentials "$1"
}
password_of() { grep -v '^-' "$1.key" | tr -d '\n'; } # NAME
