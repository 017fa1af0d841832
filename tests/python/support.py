"""What the tests share. Importing it starts one node with two groups, which ends with this process."""
import atexit
import contextlib
import os
import random
import signal
import subprocess
import sys
import textwrap
import time

CLI = os.environ["CONCLAVE_CLI"]


def start_cluster():
    for _ in range(20):  # the ports may be in use
        port = str(random.randrange(20000, 32000))
        command = [CLI, *"dev --nodes 1 --groups 2 --durability memory --etcd-port 0 --base-port".split(), port]
        process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], stdout=subprocess.PIPE, text=True)
        for line in process.stdout:
            if "export" in line:
                os.environ["CONCLAVE_ENDPOINTS"] = line.strip().split("=")[1]
                return process
    raise RuntimeError("the cluster did not start")


cluster = start_cluster()


@atexit.register
def stop_cluster():
    cluster.terminate()
    cluster.communicate()


@contextlib.contextmanager
def frozen_cluster():
    cluster.send_signal(signal.SIGSTOP)
    os.waitpid(cluster.pid, os.WUNTRACED)
    try:
        yield
    finally:
        cluster.send_signal(signal.SIGCONT)


def cli(*words):
    return subprocess.run([CLI, *words], capture_output=True, text=True, check=False)


def soon(condition):
    end = time.monotonic() + 30
    while not condition() and time.monotonic() < end:
        time.sleep(0.02)
    return condition()


def run_program(*parts):
    """Returns its output. It must end without an error or a warning."""
    source = "\n".join(map(textwrap.dedent, parts))
    command = [sys.executable, "-W", "ignore::DeprecationWarning", "-c", source]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60)
    if done.returncode != 0 or done.stderr:
        raise AssertionError(f"status {done.returncode}:\n{done.stderr}")
    return done.stdout
