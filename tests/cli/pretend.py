#!/usr/bin/env python3
"""Fake nodes that only answer `conclave status`, with the data that they are given. They show
contradictions that a real cluster never has.

    pretend.py CLUSTER,NODE,ROLE,LEADER,TERM,APPLIED,HASH[,WAIT,SILENT] ...

With WAIT (enum wire_wait) the node is recovering. SILENT is a node that it has no contact with, or 0.

Prints the addresses of the nodes, one per line, and answers until it is stopped. The layouts are those
of protocol/wire/conclave_wire.h.
"""
import select
import socket
import struct
import sys

ROLES = {"follower": 0, "precandidate": 1, "candidate": 2, "leader": 3}
REQUEST, REPLY = 32, 33
STATUS, REPORT, WAITS = 96, 104, 105
BAD_REQUEST = 13
RELEASE = struct.pack("<BBBBHH", 0, 8, 0, 0, 14, 14)
RECOVERING = 2


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def answer(request, said):
    """The frame that answers a status request, or refuses a report; None for anything else."""
    if len(request) < 80:  # such as a probe
        return None
    head, _, _, session, sequence, op = struct.unpack_from("<HHIQQH", request, 48)
    if head != REQUEST or op not in (STATUS, REPORT, WAITS):
        return None
    cluster, node, role, leader, term, applied, state, *waits = said
    status = struct.pack(
        "<QHHBBHQQQQQQQQIIIIIIQ",
        cluster,
        node,
        leader,
        role,
        RECOVERING if waits else 0,
        3,
        0,
        term,
        applied,
        applied,
        applied,
        1,
        0,
        60000,
        0,
        0,
        0,
        0,
        0,
        0,
        state,
    )
    if waits:
        status += struct.pack("<22xHH38x", *waits)
    code, status = (0, status) if op == STATUS else (BAD_REQUEST, b"")
    reply = struct.pack(
        "<HHIQQHHHHQ8sQ", REPLY, 56 + len(status), 0, session, sequence, op, code, len(status), 0, 0, RELEASE, 0
    )
    start = struct.pack("<IBBHQIHHQ", 0x4C434E43, 1, 0, 48 + len(reply) + len(status), cluster, 0, node, 0, 0)
    crc = crc32c(start + bytes(16) + reply + status)
    return start + struct.pack("<I", crc) + bytes(12) + reply + status


def main():
    nodes = {}
    for text in sys.argv[1:]:
        words = text.split(",")
        words[2] = ROLES[words[2]]
        node = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        node.bind(("127.0.0.1", 0))
        nodes[node] = [int(word, 0) if isinstance(word, str) else word for word in words]
        print("127.0.0.1:%d" % node.getsockname()[1], flush=True)
    while True:
        for node in select.select(list(nodes), [], [])[0]:
            request, sender = node.recvfrom(2048)
            frame = answer(request, nodes[node])
            if frame:
                node.sendto(frame, sender)


if __name__ == "__main__":
    main()
