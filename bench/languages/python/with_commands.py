"""The driver for command lines: with_commands.py conclave|etcdctl|redis-cli PROGRAM. See bench/languages/README.md.

Each call is a new process, as in a script."""

import json
import os
import subprocess
import sys
import time
from functools import cache
from subprocess import PIPE

from request import LISTED_KEYS, SMALL, Request, answer, expect, serve_all

KIND, PROGRAM = sys.argv[1:]
AT = os.environ["CONCLAVE_ENDPOINTS"]
COMMAND = [PROGRAM, *{"conclave": [], "etcdctl": ["--endpoints", AT], "redis-cli": ["-e", "-u", f"redis://{AT}"]}[KIND]]
TEXT = SMALL.decode()


def run(words: str, given: str = "") -> str:
    return subprocess.run([*COMMAND, *words.split()], input=given, stdout=PIPE, text=True, check=True).stdout


def puts(subcommand: str, prefix: str, count: int) -> str:
    return "".join(f"{subcommand} {prefix}/{i} {TEXT}\n" for i in range(count))


def list_keys(request: Request, lines_per_key: int) -> None:
    expect(run(f"get {request.prefix} --prefix").count("\n") == lines_per_key * LISTED_KEYS, "all keys")


@cache
def lease(ttl: str, word: int) -> str:
    return run(f"lease grant {ttl}").split()[word]


# ---------------------------------------------------------------- conclave


@cache
def fence(number: int) -> str:
    return f"--if-exclusive detached/{number}={run(f'lock detached/{number} --detach')}"


def conclave_hold() -> int:
    with subprocess.Popen([*COMMAND, "lock", "held"], stdout=PIPE, stderr=PIPE) as holder:
        expect(bool(holder.stdout.readline()), "a token")
        answer(0)
        expect(b"was lost" in holder.stderr.readline(), "a loss")
        return time.time_ns()


def with_conclave(request: Request) -> int:
    value, size = "v" * request.size, request.size
    if request.operation == "hold":
        return conclave_hold()
    step = {
        "lock": lambda: run("lock lock -- true"),
        "put": lambda: run("put key -", value),
        "get": lambda: run("get key"),
        "cas": lambda: run(f"put key - --if-revision {run('get key --with-revision').split()[0]}", value),
        "fence": lambda: run(f"put key {TEXT} {' '.join(map(fence, range(size)))}"),
        "txn": lambda: run("txn", puts("put", "txn", size)),
        "list": lambda: list_keys(request, 1),
        "delete": lambda: run(f"del {request.prefix} --prefix"),
        "renew": lambda: run(f"lease keepalive {lease('1h', 0)} --once"),
        "script": lambda: run("shell", puts("put", "script", size)),
        "bulk": lambda: run("shell --fail-at-end", puts("put", "script", size)),
    }.get(request.operation)
    return request.median(step) if step else -1


# ---------------------------------------------------------------- etcdctl and redis-cli


def etcd_commit(conditions: list[str], actions: str) -> None:
    text = "".join(f"{line}\n" for line in conditions) + f"\n{actions}\n\n"
    expect(run("txn", text).startswith("SUCCESS"), "true conditions")


def etcd_swap(value: str) -> None:
    revision = json.loads(run("get key -w json"))["kvs"][0]["mod_revision"]
    etcd_commit([f'mod("key") = "{revision}"'], f"put key {value}\n")


def with_etcdctl(request: Request) -> int:
    value, size = "v" * request.size, request.size
    step = {
        "lock": lambda: run("lock lock -- true"),
        "put": lambda: run("put key", value),
        "get": lambda: run("get key"),
        "cas": lambda: etcd_swap(value),
        "fence": lambda: etcd_commit([f'create("list/16/{i}") > "0"' for i in range(size)], f"put key {TEXT}\n"),
        "txn": lambda: etcd_commit([], puts("put", "txn", size)),
        "list": lambda: list_keys(request, 2),
        "delete": lambda: run(f"del {request.prefix} --prefix"),
        "renew": lambda: run(f"lease keep-alive {lease('3600', 1)} --once"),
    }.get(request.operation)
    return request.median(step) if step else -1


def with_redis_cli(request: Request) -> int:
    value, size = "v" * request.size, request.size
    step = {
        "put": lambda: run("-x SET string", value),
        "get": lambda: run("GET string"),
        "script": lambda: run("", puts("SET", "script", size)),
        "bulk": lambda: run("--pipe", puts("SET", "script", size)),
    }.get(request.operation)
    return request.median(step) if step else -1


serve_all({"conclave": with_conclave, "etcdctl": with_etcdctl, "redis-cli": with_redis_cli}[KIND])
