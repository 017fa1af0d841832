#!/usr/bin/env python3
"""Takes the place of redis-server for test suites that start their own servers.

It starts $GATEWAY with a new prefix, so the server is empty and independent of others. The suites connect to a Unix
socket. The gateway has none, so this program relays the bytes. It reads the settings `port` and `unixsocket`, from
options or from standard input, and ignores all others.
"""
import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import threading
import time


def read_settings():
    if sys.argv[1:] == ["-"]:
        return dict(line.split(maxsplit=1) for line in sys.stdin.read().splitlines())
    return {name.lstrip("-"): value for name, value in zip(sys.argv[1::2], sys.argv[2::2])}


def in_background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def end_with_the_test():
    """A suite that has timed out does not end its servers. This command's link goes with the test's directory."""
    while os.path.lexists(sys.argv[0]):
        time.sleep(1)
    os.kill(os.getpid(), signal.SIGTERM)


def wait_for_port(gateway):
    log = ""
    for line in gateway.stderr:
        log += line
        if ready := re.search(r"ready for Redis clients at \S*:(\d+)", line):
            in_background(gateway.stderr.read)
            return int(ready[1])
    sys.exit(f"the gateway has ended:\n{log}")


def copy(source, target):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def relay(client, port):
    with client, socket.create_connection(("127.0.0.1", port)) as server:
        server.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        in_background(copy, client, server)
        copy(server, client)


def serve(path, port):
    with contextlib.suppress(FileNotFoundError):
        os.unlink(path)
    listener = socket.create_server(path, family=socket.AF_UNIX, backlog=511)
    print("Ready to accept connections", flush=True)
    while True:
        in_background(relay, listener.accept()[0], port)


def main():
    settings = read_settings()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    in_background(end_with_the_test)
    # With setpriv, the gateway also ends if a suite kills this program.
    command = ["setpriv", "--pdeathsig", "TERM", os.environ["GATEWAY"], "--prefix", os.urandom(8).hex() + "/"]
    command += ["--listen", "off", "--redis-listen", f"127.0.0.1:{settings['port']}", "--redis-flush", "on"]
    gateway = subprocess.Popen(command, stderr=subprocess.PIPE, text=True)
    serve(settings["unixsocket"], wait_for_port(gateway))


if __name__ == "__main__":
    main()
