"""Where tests keep the data of their nodes."""

import subprocess
import tempfile
from functools import cache


@cache
def temporary_disk():
    """The usual directory for temporary files, unless that is in memory, where a durable node refuses to start."""
    usual = tempfile.gettempdir()
    kind = subprocess.check_output(["stat", "--file-system", "--format=%T", usual], text=True).strip()
    return "/var/tmp" if kind in ("tmpfs", "ramfs") else usual
