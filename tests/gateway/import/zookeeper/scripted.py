"""A ZooKeeper that only answers reads, for trees and accidents that a real one is slow or unable to give.

Its tree has /app, with the children n0, n1 and so on, and the ephemeral znode /app/held. Each
session after the first one sees the --changes.
"""

import argparse
import socket
import ssl
import struct
import subprocess

from harness.clients.zookeeper import OPEN, Stat, encode

EXISTS, GET_DATA, GET_ACL, GET_CHILDREN, SYNC, CLOSE = 3, 4, 6, 8, 9, -11
NO_NODE = -101
TIME_MS = 1_700_000_000_000

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("port", type=int)
parser.add_argument("--children", type=int, default=10, help="of /app")
parser.add_argument("--leaves", type=int, default=0, help="so many more znodes, in groups of 1,000")
parser.add_argument("--depth", type=int, default=0, help="of a chain below /app")
parser.add_argument("--label", help="of another child of /app")
parser.add_argument("--bytes", type=int, default=64, help="of the data of /app/n1")
parser.add_argument("--scheme", help="of an entry in the ACL of /app/n1")
parser.add_argument("--zxid", type=int, default=0x300000007, help="of the last change of /app/n1")
parser.add_argument("--cversion", type=int, help="of /app")
parser.add_argument("--error", type=int, help="for each read of /app/n1")
parser.add_argument("--changes", action="store_true")
parser.add_argument("--drop", type=int, help="end each connection after so many replies")
parser.add_argument("--meddle", help="a command to run before the data of /app/n1 is sent")
parser.add_argument("--tls", help="a folder with server.pem and ca.crt")
options = parser.parse_args()

children = {"/": ["zookeeper", "app"], "/zookeeper": ["config", "quota"]}
children["/app"] = [f"n{number}" for number in range(options.children)] + ["held", "gone"]
children["/app"] += [options.label] if options.label else []
for first in range(0, options.leaves, 1000):
    children[f"/app/n{first // 1000}"] = [f"partition-{number}" for number in range(min(1000, options.leaves - first))]
for depth in range(options.depth):
    children.setdefault("/app" + "/d" * depth, []).append("d")
missing = {"/app/gone"}  # it is deleted just after its parent was read
fields = {"/app/held": {"owner": 77}, "/app/n1": {"mzxid": options.zxid, "length": options.bytes}}
fields["/app"] = {} if options.cversion is None else {"cversion": options.cversion}
for built_in, count in ("/", 1), ("/zookeeper", 2):
    fields[built_in] = dict.fromkeys(Stat._fields[:5], 0) | {
        "length": 0,
        "cversion": len(children[built_in]) - 2 * count,
    }


def change():
    fields["/app/n2"] = {"mzxid": 0x400000000}
    fields["/app/n3"] = {"aversion": 1}
    fields["/app/n4"] = {"cversion": 1, "children": 1}
    fields["/app/n5"] = {"czxid": 0x400000001}
    missing.update(("/app/n6", "/app/held"))
    count = len(children["/app"])
    fields["/app"] = {"children": count - 3, "cversion": count + 3, "pzxid": 0x400000002}


def stat_of(path):
    count = len(children.get(path, ()))
    stat = Stat(0x200000005, 0x200000009, TIME_MS, TIME_MS + 1, 1, count, 0, 0, 64, count, 0x200000005)
    return stat._replace(**fields[path]) if path in fields else stat


def body_for(kind, path, open_acl=encode("a", OPEN)):
    if kind == GET_CHILDREN:
        return encode("v", children[path])
    stat = stat_of(path)
    packed = struct.pack(">qqqqiiiqiiq", *stat)
    if kind == GET_DATA and path == "/app/n1" and options.meddle:
        subprocess.run(options.meddle, shell=True, check=True)
    if kind == GET_DATA:
        return stat.length.to_bytes(4, "big") + b"v" * stat.length + packed
    if kind == GET_ACL and path == "/app/n1" and options.scheme:
        return encode("a", [(31, options.scheme, "kafka")]) + packed
    return open_acl + packed if kind == GET_ACL else packed


def answer(request):
    xid, kind = struct.unpack_from(">ii", request)
    error, body = 0, b""
    if kind in (EXISTS, GET_DATA, GET_ACL, GET_CHILDREN):
        path = request[12 : 12 + int.from_bytes(request[8:12], "big")].decode()
        is_missing = path in missing or not (path == "/" or path.startswith(("/app", "/zookeeper")))
        error = NO_NODE if is_missing else options.error or 0 if path == "/app/n1" else 0
        body = b"" if error else body_for(kind, path)
    elif kind == SYNC:
        body = encode("s", "/")
    return struct.pack(">iiqi", 16 + len(body), xid, options.zxid, error) + body


def serve(connection):
    incoming, replies = b"", 0
    while more := connection.recv(1 << 16):
        incoming, at, out = incoming + more, 0, []
        while (end := at + 4 + int.from_bytes(incoming[at : at + 4], "big")) <= len(incoming):
            welcome = not replies and encode("b", encode("iiqb?", 0, 30000, 5, bytes(16), False))
            out.append(welcome or answer(incoming[at + 4 : end]))
            at, replies = end, replies + 1
            if replies == options.drop:
                connection.sendall(b"".join(out)[:-3])
                connection.shutdown(socket.SHUT_WR)
                while connection.recv(1 << 16):  # a reset would discard the replies
                    pass
                return
        incoming = incoming[at:]
        connection.sendall(b"".join(out))


def secure(connection):
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=f"{options.tls}/ca.crt")
    context.load_cert_chain(f"{options.tls}/server.pem")
    context.verify_mode = ssl.CERT_REQUIRED
    return context.wrap_socket(connection, server_side=True)


server = socket.create_server(("127.0.0.1", options.port))
print("listening", flush=True)
while True:
    accepted = server.accept()[0]
    accepted.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    try:
        with secure(accepted) if options.tls else accepted as client:
            serve(client)
    except OSError as trouble:
        print(trouble, flush=True)
    if options.changes:
        change()
