"""What the tests share. Importing it starts one node with two groups, which ends with the run."""
import os
import subprocess
import sys
import textwrap

from harness import runner
from harness.cluster import ONE_NODE, Dev

cluster = runner.whole_run.enter_context(Dev(*ONE_NODE, "--groups", 2))
os.environ.update(cluster.variables())


def finished(*parts):
    source = "\n".join(map(textwrap.dedent, parts))
    command = [sys.executable, "-W", "ignore::DeprecationWarning", "-c", source]
    return subprocess.run(command, capture_output=True, text=True, timeout=60)


def run_program(*parts, warnings=""):
    """Returns its output. It must end without an error, and with exactly these warnings."""
    done = finished(*parts)
    if done.returncode != 0 or done.stderr != warnings:
        raise AssertionError(f"status {done.returncode}:\n{done.stderr}")
    return done.stdout
