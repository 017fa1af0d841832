"""scripted.py PORT ANSWER...

Answers the gRPC calls of one connection, in their order. An ANSWER is STATUS:MESSAGE, with the message in
hexadecimal digits, or only STATUS."""

import socket
import sys

DATA, HEADERS, SETTINGS = 0, 1, 4
END_STREAM, END_HEADERS = 1, 4
STATUS_200 = b"\x88"

port, *answers = sys.argv[1:]
server = socket.create_server(("127.0.0.1", int(port)))
print("listening", flush=True)
client = server.accept()[0]
incoming = client.makefile("rb")


def send(kind, flags, stream, payload):
    client.sendall(len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream + payload)


incoming.read(24)  # the preface
send(SETTINGS, 0, bytes(4), b"")
while head := incoming.read(9):
    incoming.read(int.from_bytes(head[:3], "big"))
    if head[3] != DATA or not head[4] & END_STREAM:
        continue
    status, has_message, digits = answers.pop(0).partition(":")
    send(HEADERS, END_HEADERS, head[5:], STATUS_200)
    if has_message:
        send(DATA, 0, head[5:], (len(digits) // 2).to_bytes(5, "big") + bytes.fromhex(digits))
    trailer = b"\x00\x0bgrpc-status" + bytes([len(status)]) + status.encode()
    send(HEADERS, END_HEADERS | END_STREAM, head[5:], trailer)
