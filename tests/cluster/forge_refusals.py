"""Forges "port unreachable" for the knocks of a test cluster: forge_refusals.py 127.0.0.1:PORT,... SECONDS

It sends only to loopback, and belongs in the network namespace of a test.
"""
import socket
import struct
import subprocess
import sys
import time

LOOPBACK = "127.0.0.1"
UNREACHABLE, PORT = 3, 3  # ICMP's type and code


def checksum(data: bytes) -> int:
    return -sum(struct.unpack(f"!{len(data) // 2}H", data)) % 0xFFFF


def refusal(source: int, destination: int) -> bytes:
    """The error quotes the IP and UDP headers of an empty datagram between these ports."""
    address = socket.inet_aton(LOOPBACK)
    quote = struct.pack("!BxH4xBB2x4s4sHHH2x", 0x45, 28, 64, socket.IPPROTO_UDP, address, address, source, destination, 8)
    kind = bytes([UNREACHABLE, PORT])
    return kind + struct.pack("!H4x", checksum(kind + quote)) + quote


def connected_ports(endpoints: list[str]) -> list[tuple[int, int]]:
    sockets = (line.split()[-2:] for line in subprocess.check_output(["ss", "-Hun4"], text=True).splitlines())
    return [(int(own.split(":")[1]), int(peer.split(":")[1])) for own, peer in sockets if peer in endpoints]


def main() -> None:
    packets = [refusal(*ports) for ports in connected_ports(sys.argv[1].split(","))]
    deadline = time.monotonic() + float(sys.argv[2])
    with socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP) as raw:
        print("forging", flush=True)
        while time.monotonic() < deadline:
            for packet in packets:
                raw.sendto(packet, (LOOPBACK, 0))
            time.sleep(0.001)


if __name__ == "__main__":
    main()
