#!/usr/bin/env bash
# burst.sh BUILD: a user that has just logged in sends many more changes than its handle has places.
export CLUSTER_NODES=1
. "$(dirname "$0")/lib.sh"

users_prepare "$1"
users_start
make_user alice read,write:team-a/
secure_gateway_start 1 '[users]\noperations = 64'

python3 - "${GATEWAY_URL[1]##*:}" << 'END'
import collections, sys
from gateway.serve.support import tls_client
from harness.clients.etcd import Address, field, framed

tls = tls_client("listener.crt", "alice.pem")
tls.check_hostname = False
client = Address(int(sys.argv[1]), tls=tls).http2()
puts = [field(1, b"team-a/%d" % i) + field(2, bytes(5000 if i % 10 == 0 else 5)) for i in range(3000)]
numbers = [client.start("/etcdserverpb.KV/Put", framed(put)) for put in puts]
results = collections.Counter(client.finish(number).status() for number in numbers)
assert set(results) == {(0, "")}, results
END
users_end
