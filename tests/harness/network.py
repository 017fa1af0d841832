"""Ports on loopback, and whether the test has them for itself (own_network.sh)."""
import os
import random
import socket
import threading
import unittest
from contextlib import ExitStack, suppress
from pathlib import Path

# Below the fixed ports of transcripts, and below those that the kernel gives to clients.
FIRST_PORT, END_PORT = 20000, 27000
_next_port, _choosing = random.SystemRandom().randrange(FIRST_PORT, END_PORT), threading.Lock()


def free_ports(count=1):
    """Returns the first of so many ports in a row, which are free for UDP and TCP. The next call gets others."""
    global _next_port
    with _choosing:
        for _ in range(END_PORT - FIRST_PORT):
            first = _next_port if _next_port + count <= END_PORT else FIRST_PORT
            _next_port = first + count
            with suppress(OSError), ExitStack() as probes:
                for port in range(first, first + count):
                    for kind in socket.SOCK_DGRAM, socket.SOCK_STREAM:
                        probes.enter_context(socket.socket(type=kind)).bind(("127.0.0.1", port))
                return first
    raise AssertionError("no port of 127.0.0.1 is free")


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def listening_ports():
    rows = map(str.split, Path("/proc/net/tcp").read_text().splitlines())
    return {int(row[1][-4:], 16) for row in rows if row[3] == "0A"}


def udp_ports_of(pid):
    sockets = set()
    for link in Path(f"/proc/{pid}/fd").iterdir():
        with suppress(FileNotFoundError):
            sockets.add(os.readlink(link))
    tables = [Path(f"/proc/{pid}/net/{name}") for name in ("udp", "udp6")]
    rows = [line.split() for table in tables if table.exists() for line in table.read_text().splitlines()[1:]]
    return [int(row[1][-4:], 16) for row in rows if f"socket:[{row[9]}]" in sockets]


def has_own_network(pid="self"):
    """Whether that process has another network than the one that has started this test."""
    try:
        return os.readlink(f"/proc/{pid}/ns/net") != os.readlink(f"/proc/{os.getppid()}/ns/net")
    except PermissionError:  # this is another user namespace
        return True


SHARED_NETWORK = "the usual ports may belong to others"
needs_own_network = unittest.skipUnless(has_own_network(), SHARED_NETWORK)
