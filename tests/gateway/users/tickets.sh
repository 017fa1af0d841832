#!/usr/bin/env bash
# tickets.sh BUILD: the nodes stop serving a gateway's tickets when that gateway is shut out, also old tickets on
# open channels. The clients themselves are not affected.
export CLUSTER_NODES=1
. "$(dirname "$0")/lib.sh"

users_prepare "$1"
users_start
make_user alice read,write:team-a/
openssl x509 -in alice.pem -outform der -out alice.der

act_with() { # CREDENTIALS: starts put_for, which keeps its ticket
    rm -f lines && mkfifo lines
    exec {INPUT}<> lines
    : > answers
    "$BIN/tests/gateway/users/put_for" "$ENDPOINTS" "$1" alice.der < lines > answers &
    BACKGROUND+=($!)
}
put_ends() { # PATTERN of the status
    local before
    before=$(size_of answers)
    echo >&"$INPUT"
    eventually "put_for to answer" has_grown answers "$before"
    [[ $(tail -n 1 answers) =~ ^($1)\  ]] || die "the put has not ended with '$1': $(tail -n 1 answers)"
    expect 0 as alice.pem put team-a/own 1
}
# The first put is sent again on a new channel. Its client cannot know whether the node has got it before the restart.
put_is_denied_after_restart() {
    local count
    count=$(conclave get team-a/count)
    put_ends 'unknown|denied'
    put_ends denied
    [ "$(conclave get team-a/count)" = "$count" ] || die "a put was executed"
}
restart_with() { # KEY VALUE
    set_key 1 "$1" "$2"
    restart 1
}

headline "the gateway's identity is removed, and only new credentials get its successor's rights"
act_with gateway.pem
put_ends ok
conclave identity remove gateway > /dev/null
put_ends denied
conclave identity set gateway > /dev/null
put_ends denied
rm gateway.pem gateway.key
make_credentials gateway
act_with gateway.pem
put_ends ok

headline "it is taken out of [security] gateways, or its client becomes an administrator"
restart_with gateways other
put_is_denied_after_restart
restart_with gateways other,gateway
put_ends ok
restart_with administrators admin,alice
put_is_denied_after_restart
restart_with administrators admin
put_ends ok

headline "its credentials are revoked by their fingerprint, and by their date"
conclave identity revoke gateway --file gateway.pem > /dev/null
put_ends denied
act_with gateway.pem
put_ends denied
act_with gateway.key
put_ends ok
conclave identity revoke gateway > /dev/null
put_ends denied
users_end
