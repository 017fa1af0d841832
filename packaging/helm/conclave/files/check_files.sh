#!/bin/sh
# Lets the new image check the new files, in a pod that has them where the servers do.
#
#   check_files.sh CLUSTER-ID NODE-IDS POD-PREFIX
#
# --check also reads the keys. The upgrade may be about to create or repair the real ones, so this
# makes others, in the layouts of all modes. No running node trusts them.
set -eu
cluster=$1 ids=$2 prefix=$3
cd /etc/conclave/keys

lay_out() { # FILE FOLDER
    mkdir -p "$2"
    cp "$1" "$2"
    sed -n '/BEGIN PRIVATE/,/END PRIVATE/p' "$1" > "$2/tls.key"
    sed -n '/BEGIN CERT/,/END CERT/p; /END CERT/q' "$1" > "$2/tls.crt"
    cp new/authority.crt "$2/ca.crt"
}

umask 077
nodes=$(for id in $ids; do printf '%s@node-%s.invalid:7100,' "$id" "$id"; done)
conclave cluster new --dir new --id "$cluster" --nodes "${nodes%,}" --gateways 1@gateway.invalid > made 2>&1 ||
    { cat made; exit 1; }
lay_out new/gateway-1/gateway.pem gateway
lay_out new/gateway-1/listener.pem listener
cp new/gateway-1/listener.pem new/gateway-1/clients.crt gateway

status=0
for id in $ids; do
    lay_out "new/node-$id/node.pem" node
    (cd ../settings && POD_NAME=$prefix-$id conclaved --config node.ini --check > /dev/null) || { status=1; break; }
done
cd ../settings
if [ -e gateway.ini ]; then
    POD_NAME=$prefix-gateway-1 conclave-gateway --config gateway.ini --check > /dev/null || status=1
fi
if [ $status != 0 ] && grep -qx 'open = on' node.ini && conclaved --version | grep -q ' 0\.8\.'; then
    echo "With security.mode=open, this chart needs an image of 0.9.0 or later. Set image.tag in the same upgrade."
fi
[ $status = 0 ] || echo "Nothing was changed. Correct nodes.settings or gateways.settings, and try again."
exit $status
