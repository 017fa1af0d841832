"""delay.py DEVICE DEVICE MS: creates two network devices, and carries packets between them. A round trip takes MS more.

Many kernels lack netem."""
import collections
import fcntl
import os
import select
import struct
import sys
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000


def create(name):
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
    return device


def main():
    first, second, delay_s = create(sys.argv[1]), create(sys.argv[2]), int(sys.argv[3]) / 2000
    line = collections.deque()
    while True:
        wait_s = max(0, line[0][0] - time.monotonic()) if line else None
        for device in select.select([first, second], [], [], wait_s)[0]:
            line.append((time.monotonic() + delay_s, second if device == first else first, os.read(device, 1 << 16)))
        while line and line[0][0] <= time.monotonic():
            try:
                os.write(*line.popleft()[1:])
            except OSError:
                pass  # the other device is not up yet


main()
