"""One channel of grpcio with both addresses. The messages are those of the package etcd3."""
import threading
import time
from pathlib import Path

import grpc
from etcd3 import etcdrpc as etcd
from holder import ADDRESSES, TTL, hold, retry, say

files = [Path("app", name).read_bytes() for name in ("ca.crt", "tls.key", "tls.crt")]
channel = grpc.secure_channel(
    f"ipv4:{ADDRESSES}", grpc.ssl_channel_credentials(*files), [("grpc.default_authority", "etcd.example")]
)
keys, leases = etcd.KVStub(channel), etcd.LeaseStub(channel)
lease = leases.LeaseGrant(etcd.LeaseGrantRequest(TTL=TTL)).ID
next_revision = keys.Range(etcd.RangeRequest(key=b"lock")).header.revision + 1
expired = threading.Event()


def renewals():
    while True:
        yield etcd.LeaseKeepAliveRequest(ID=lease)
        time.sleep(1)


def renew():
    if any(response.TTL <= 0 for response in leases.LeaseKeepAlive(renewals())):
        expired.set()


def watch():
    global next_revision
    create = etcd.WatchCreateRequest(key=b"data/", range_end=b"data0", start_revision=next_revision)
    for response in etcd.WatchStub(channel).Watch(iter([etcd.WatchRequest(create_request=create)])):
        for event in response.events:
            say("saw", event.kv.key.decode())
            next_revision = event.kv.mod_revision + 1


def try_lock():
    free = etcd.Compare(key=b"lock", target=etcd.Compare.CREATE, result=etcd.Compare.EQUAL, create_revision=0)
    take = etcd.RequestOp(request_put=etcd.PutRequest(key=b"lock", lease=lease))
    return keys.Txn(etcd.TxnRequest(compare=[free], success=[take])).succeeded


for stream in renew, watch:  # grpcio chooses another address, but the program must open its streams again
    threading.Thread(target=retry, args=(stream, grpc.RpcError), daemon=True).start()
say("waiting")
while not retry(try_lock, grpc.RpcError):
    time.sleep(0.1)
hold(lambda key: keys.Put(etcd.PutRequest(key=key.encode())), grpc.RpcError, expired.is_set)
leases.LeaseRevoke(etcd.LeaseRevokeRequest(ID=lease))
