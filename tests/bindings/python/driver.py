"""The driver of the Python package. tests/bindings/README.md has the protocol.

Calls block their threads. Only asyncio can cancel a wait, so acquires that may wait are tasks of one event loop."""
import asyncio
import concurrent.futures
import itertools
import json
import math
import operator
import os
import random
import resource
import signal
import sys
import threading
import time
from typing import Any, NamedTuple

import conclave
from conclave import txn

KINDS = {
    conclave.Busy: "busy",
    conclave.LockLost: "lock_lost",
    conclave.Unavailable: "unavailable",
    conclave.UnknownOutcome: "unknown_outcome",
    conclave.Conflict: "conflict",
    conclave.NotFound: "not_found",
    conclave.Mismatch: "mismatch",
    conclave.Full: "full",
    conclave.Compacted: "compacted",
    conclave.Denied: "denied",
    ValueError: "invalid_argument",  # InvalidArgument, and UnicodeEncodeError
    concurrent.futures.CancelledError: "cancelled",
}
# The package has no classes for a closed client and a second release. Programs look at the status.
KINDS_OF_STATUSES = {"closed": "closed", "not_holder": "lock_lost"}
RELATIONS = {"==": operator.eq, "!=": operator.ne, "<": operator.lt, ">": operator.gt}

known = {}  # clients, holds and watches, by the id of their command
twins = {}  # for each client, one for asyncio. It connects only if it is used
waits = {}  # the futures of calls that can be cancelled
loop = asyncio.new_event_loop()
output, writing = open(1, "wb", buffering=0, closefd=False), threading.Lock()


class Held(NamedTuple):
    hold: conclave.Hold
    taken: Any  # a Token or a Lease
    name: str


def write(**fields):
    line = memoryview(json.dumps(fields, default=bytes.hex).encode() + b"\n")
    with writing:
        while line:
            written = output.write(line)
            line = line[written:]


# ---------------------------------------------------------------- arguments


def decoded(fields):
    for name in fields.keys() & {"key", "end", "value", "prefix"}:
        fields[name] = bytes.fromhex(fields[name])
    return fields


def options(command, *names):
    """Those of these fields that the command has, as keyword arguments of the package."""
    found = {}
    for name in command.keys() & set(names):
        value = command[name]
        if name.endswith("_ms"):
            name, value = name.removesuffix("_ms"), math.inf if value == -1 else value / 1000
        elif name in ("fence", "lease"):
            name, value = name.replace("fence", "if_token"), known[value].taken
        found[name] = value
    return found


def terms(command):
    def on_lost(error):
        while True:
            try:
                write(notice="lost", hold=command["id"], status=error.status)
                break
            except MemoryError:
                time.sleep(0.01)
        if command.get("on_lost") == "slow":
            time.sleep(command["sleep_ms"] / 1000)
        if command.get("on_lost") == "throw":
            raise RuntimeError("the callback fails on purpose")

    return dict(options(command, "wait_ms", "ttl_ms", "margin_ms", "delay_ms", "note"), on_lost=on_lost)


def step(fields):
    kind, key = fields["kind"], fields.get("key")
    if kind in ("version", "revision", "value"):
        return RELATIONS[fields["relation"]](getattr(txn, kind)(key), fields["value" if kind == "value" else "number"])
    if kind == "unchanged":
        return txn.unchanged(key, fields["end"], count=fields["count"], revision=fields["number"])
    if kind == "delete_all":
        return txn.delete_all()
    if kind == "held":
        return known[fields["fence"]].taken
    arguments = [fields[name] for name in ("key", "name", "token", "end", "value", "addend") if name in fields]
    return getattr(txn, kind)(*arguments, **options(fields, "lease", "ttl_ms"))


def steps(command, *names):
    return [[step(fields) for fields in command[name]] for name in names]


# ---------------------------------------------------------------- results


def entry(key):
    return dict(key=key.raw_name, value=key.value, version=key.version, created=key.created, modified=key.revision)


def listing(keys):
    return dict(entries=[entry(key) for key in keys], revision=keys.revision)


def error_fields(error):
    status = getattr(error, "status", "")
    kind = next((KINDS[each] for each in KINDS if isinstance(error, each)), "other")
    kind = kind if kind == "lock_lost" else KINDS_OF_STATUSES.get(status, kind)
    return dict(error=kind, status=status, message=str(error) or repr(error))


# ---------------------------------------------------------------- commands


def as_task(command, coroutine):
    waiting = waits[command["id"]] = asyncio.run_coroutine_threadsafe(coroutine, loop)
    return waiting.result()


def acquire(command, hold):
    if command.get("wait_ms") == 0:
        token = hold.acquire()
    else:
        token = as_task(command, hold.__aenter__())
    known[command["id"]] = Held(hold, token, command.get("name") or command["names"][0])
    return dict(token=token)


async def race(client, name, count):
    async def use():
        async with client.lock(name):
            entered.append(True)

    entered, began = [], time.monotonic()
    await use()
    use_s = time.monotonic() - began
    entered.clear()
    chance = random.Random(1)
    for _ in range(count):
        task, end = asyncio.ensure_future(use()), time.monotonic() + chance.uniform(0, use_s)
        while time.monotonic() < end:  # the loop's timers count whole milliseconds
            await asyncio.sleep(0)
        task.cancel()
        await asyncio.wait([task])
        if not task.cancelled():
            task.result()
    return dict(granted=len(entered), cancelled=count - len(entered))


def free_memory_after_loss(client, name, token, sleep_s):
    """Returns the id of a process that lifts this one's limit. Without memory, this one cannot see the loss."""
    parent, limit = os.getpid(), resource.getrlimit(resource.RLIMIT_DATA)
    if child := os.fork():
        return child
    try:
        signal.alarm(300)
        while client.check_token(name, int(token)):
            time.sleep(0.02)
        time.sleep(sleep_s)
    finally:
        resource.prlimit(parent, resource.RLIMIT_DATA, limit)
        os._exit(0)


def fill_heap(line, child):
    """Uses up the free blocks of all sizes, and keeps them until the child has ended."""
    ballast = [None] * 1_000_000
    del ballast[500_001:]  # the list keeps its capacity
    sizes = 65536, 4096, *range(1024, 1, -16)
    fillers = iter([map(ballast.append, map(bytes, itertools.repeat(size))) for size in sizes])
    resource.setrlimit(resource.RLIMIT_DATA, (4096, resource.getrlimit(resource.RLIMIT_DATA)[1]))
    for filler in fillers:
        try:
            any(filler)
        except MemoryError:
            pass
    os.write(1, line)
    os.waitpid(child, 0)


class Command:
    """Each `op` is a method."""

    def __init__(self, fields):
        self.fields, self.client = fields, known.get(fields.get("client"))
        self.key, self.name, self.value = map(fields.get, ("key", "name", "value"))
        self.hold, self.taken, self.held_name = known.get(fields.get("hold"), (None, None, None))

    def options(self, *names):
        return options(self.fields, *names)

    def open(self):
        settings = self.options("endpoints", "credentials", "timeout_ms", "revoke_on_exit", "watchdog_ms")
        client = conclave.Client(**settings)
        twins[client] = conclave.aio.Client(**settings)
        client.counters()  # the first call connects
        known[self.fields["id"]] = client

    def close(self):
        self.client.close()

    def alive(self):
        self.client.alive()

    def block(self):
        """The package runs no callback for a get."""

    def fill_heap(self):
        child = free_memory_after_loss(self.client, self.held_name, self.taken, self.fields["sleep_ms"] / 1000)
        fill_heap(json.dumps(dict(notice="full", hold=self.fields["hold"])).encode() + b"\n", child)

    def lock(self):
        more = self.options("shared", "permits", "keep_ms")
        if self.fields.get("tell_wanted"):
            more["on_wanted"] = lambda _: write(notice="wanted", hold=self.fields["id"])
        return acquire(self.fields, self.client.lock(self.fields["names"], **more, **terms(self.fields)))

    def elect(self):
        hold = self.client.elect(self.name, self.value, **self.options("policy", "priority"), **terms(self.fields))
        return acquire(self.fields, hold)

    def lease(self):
        hold = self.client.lease(self.name, **terms(self.fields))
        known[self.fields["id"]] = Held(hold, hold.acquire(), self.name)

    def held(self):
        return dict(held=self.taken.held if isinstance(self.taken, conclave.Token) else self.taken.alive)

    def release(self):
        self.hold.release()

    def downgrade(self):
        self.client.downgrade(self.taken)

    def give_back(self):
        self.taken.give_back()

    def upgrade(self):
        return dict(token=self.client.upgrade(self.taken, **self.options("wait_ms")))

    def proclaim(self):
        self.client.proclaim(self.held_name, self.taken, self.value)

    def leader(self):
        leader = self.client.leader(self.name)
        return dict(found=True, token=leader.token, value=leader.value) if leader else dict(found=False)

    def check(self):
        return dict(valid=self.client.check_token(self.name, **self.options("token", "election")))

    def get(self):
        key = self.client.get(self.key)
        return dict(entry(key), found=True) if key else dict(found=False)

    def keys(self):
        return listing(self.client.keys(self.fields["prefix"]))

    def scan(self):
        return listing(self.client.scan(self.key, self.fields["end"]))

    def put(self):
        more = self.options("fence", "if_revision", "if_version", "lease", "ttl_ms")
        if self.fields.get("cancellable"):
            return as_task(self.fields, twins[self.client].put(self.key, self.value, **more))._asdict()
        if not self.fields.get("sequential"):
            return self.client.put(self.key, self.value, **more)._asdict()
        name = self.client.put_sequential(self.key, self.value, **more)
        return dict(key=name.encode(errors="surrogateescape"), revision=int(name[-20:]), version=1)

    def delete(self):
        return dict(found=self.client.delete(self.key, **self.options("fence", "if_revision", "if_version")))

    def add(self):
        return dict(sum=self.client.add(self.key, self.fields["addend"], **self.options("fence")))

    def transaction(self):
        outcome = self.client.transaction(*steps(self.fields, "conditions", "success", "failure"))
        results = [dict(found=r.found, value=r.value or b"", version=r.version, sum=r.sum) for r in outcome.results]
        failed = -1 if outcome.failed is None else outcome.failed
        return dict(vars(outcome), failed=failed, results=results)

    def commit(self):
        return dict(revision=self.client.commit(*steps(self.fields, "conditions", "success")).revision)

    def decide(self):
        decision = self.client.decide(self.name, self.value)
        return dict(value=decision, ours=decision.ours)

    def decided(self):
        decision = self.client.decided(self.name)
        return dict(found=decision is not None, value=decision or b"")

    def watch(self):
        more = self.options("space", "present", "start", "require_quorum")
        known[self.fields["id"]] = self.client.watch(self.key, prefix=self.fields.get("is_prefix", False), **more)

    def observe(self):
        known[self.fields["id"]] = self.client.observe(self.name, **self.options("require_quorum"))

    def next(self):
        try:
            event = (watch := known[self.fields["watch"]]).next(self.fields["wait_ms"] / 1000)
        except conclave.Busy:
            return dict(found=False)
        if isinstance(watch, conclave.Observer):
            return dict((event or conclave.Leader(b"", 0))._asdict(), found=True, known=watch.known)
        return dict(event._asdict(), found=True, key=event.raw_name) if event else dict(found=False)

    def unwatch(self):
        known[self.fields["watch"]].close()

    def cancel(self):
        waits[self.fields["call"]].cancel()

    def race(self):
        return asyncio.run(race(self.client, self.name, self.fields["count"]))

    def invalid_text(self):
        self.client.lock("\ud800").acquire()  # U+DC80 to U+DCFF would stand for bytes, as in the names of files


def answer(fields):
    try:
        result = getattr(Command(fields), fields["op"])() or {}
    except Exception as error:
        result = error_fields(error)
    write(id=fields["id"], **result)


threading.Thread(target=loop.run_forever, daemon=True).start()
for command in sys.stdin.buffer:
    threading.Thread(target=answer, args=[json.loads(command, object_hook=decoded)], daemon=True).start()
