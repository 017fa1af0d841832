"""Where tests keep the data of their nodes."""

import subprocess
import tempfile
from contextlib import contextmanager
from functools import cache
from unittest import SkipTest


@cache
def temporary_disk():
    """The usual directory for temporary files, unless that is in memory, where a durable node refuses to start."""
    usual = tempfile.gettempdir()
    kind = subprocess.check_output(["stat", "--file-system", "--format=%T", usual], text=True).strip()
    return "/var/tmp" if kind in ("tmpfs", "ramfs") else usual


@contextmanager
def own_disk(folder, size="1G"):
    """Mounts a disk with ext4 there. Its blocks are in memory, so the writes to other disks cannot delay it."""
    folder.mkdir()
    with tempfile.NamedTemporaryFile(dir="/dev/shm") as image:
        subprocess.run(["mkfs.ext4", "-q", "-F", image.name, size], check=True, capture_output=True)
        if subprocess.run(["mount", "-o", "loop", image.name, folder]).returncode != 0:
            raise SkipTest("it needs the permission to mount a loop device")
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", folder], check=True)
