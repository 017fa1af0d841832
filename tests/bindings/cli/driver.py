"""The driver of `conclave lock` and `conclave elect`. tests/bindings/README.md has the protocol.

A lock is held while its command runs. The end of that command, without a release, is the notice of a loss."""
import ctypes
import fcntl
import json
import os
import select
import subprocess
import sys
import threading
from subprocess import DEVNULL, PIPE

COMMAND = "echo $$ $CONCLAVE_TOKEN; read -r line"
ERRORS = {  # by exit status
    3: ("busy", "would_block"),
    4: ("busy", "wait_timeout"),
    5: ("lock_lost", ""),
    7: ("unavailable", "timeout"),
    8: ("mismatch", "mismatch"),
    128 + 15: ("cancelled", ""),
}
STALE, ABSENT = 5, 10
known = {}  # clients and holds, by the id of their command
writing = threading.Lock()


class Refused(Exception):
    """Its argument is an exit status."""


def write(**fields):
    with writing:
        os.write(1, json.dumps(fields).encode() + b"\n")


def flags(fields, **names):
    """The options for those of these fields that the command has."""
    for field in fields.keys() & names:
        yield f"--{names[field]}={fields[field]}{'ms' if field.endswith('_ms') else ''}"


class Client:
    def __init__(self, fields):
        self.start = [sys.argv[1], *flags(fields, endpoints="endpoints", credentials="credentials")]
        self.unread, self.errors = os.pipe()  # the standard error of its holders
        self.holds = []

    def run(self, *words, otherwise=None):
        """False: it has ended with the status `otherwise`."""
        status = subprocess.run([*self.start, *words], stdin=DEVNULL, stdout=DEVNULL).returncode
        if status not in (0, otherwise):
            raise Refused(status)
        return status == 0

    def block(self, _):
        """From now on, each message blocks the process that writes it."""
        os.write(self.errors, bytes(fcntl.fcntl(self.errors, fcntl.F_GETPIPE_SZ)))

    def close(self, _):
        for hold in self.holds:
            hold.process.kill()

    def lock(self, fields):
        return Hold(self, fields, "lock", *fields["names"], *["--shared"] * fields.get("shared", False)).acquire()

    def elect(self, fields):
        return Hold(self, fields, "elect", fields["name"], bytes.fromhex(fields["value"])).acquire()

    def held(self, fields):
        return dict(held=not known[fields["hold"]].has_ended(0))

    def release(self, fields):
        known[fields["hold"]].release()

    def cancel(self, fields):
        known[fields["call"]].process.terminate()

    def check(self, fields):
        return dict(valid=self.run("check-token", fields["name"], str(fields["token"]), otherwise=STALE))

    def get(self, fields):
        return dict(found=self.run("get", bytes.fromhex(fields["key"]), otherwise=ABSENT))

    def put(self, fields):
        hold = known[fields["fence"]]
        self.run("put", *(bytes.fromhex(fields[name]) for name in ("key", "value")), f"--if-lock={hold.fence}")


class Hold:
    def __init__(self, client, fields, subcommand, name, *words):
        self._id, self._name, self._is_released = fields["id"], name, False
        options = list(flags(fields, ttl_ms="ttl", margin_ms="grace", delay_ms="delay", note="note", permits="permits"))
        options += ["--try"] if fields.get("wait_ms") == 0 else flags(fields, wait_ms="wait")
        script = "trap '' TERM; " * (fields.get("on_lost") == "slow") + COMMAND
        command = [*client.start, subcommand, name, *words, *options, "--", "sh", "-c", script]
        known[self._id] = self
        self.process = subprocess.Popen(command, stdin=PIPE, stdout=PIPE, stderr=client.errors)
        client.holds.append(self)

    def acquire(self):
        if not (line := self.process.stdout.readline()):
            raise Refused(self.process.wait())
        process, token = map(int, line.split())
        # A Python that was built with old headers lacks os.pidfd_open().
        self._command, self.fence = ctypes.CDLL(None).pidfd_open(process, 0), f"{self._name}={token}"
        assert self._command >= 0
        threading.Thread(target=self._report_loss, daemon=True).start()
        return dict(token=token)

    def has_ended(self, wait_s):
        return bool(select.select([self._command], [], [], wait_s)[0])

    def _report_loss(self):
        if self.has_ended(None) and not self._is_released:
            write(notice="lost", hold=self._id, status="")

    def release(self):
        self._is_released = True
        self.process.communicate(b"\n")
        if self.process.returncode != 0:
            raise Refused(self.process.returncode)


def answer(fields):
    result = None
    try:
        if fields["op"] == "open":
            known[fields["id"]] = Client(fields)
        else:
            result = getattr(known[fields["client"]], fields["op"])(fields)
    except Exception as error:
        kind, status = ERRORS.get(error.args[0] if isinstance(error, Refused) else None, ("other", ""))
        result = dict(error=kind, status=status, message=repr(error))
    write(id=fields["id"], **result or {})


for line in sys.stdin.buffer:
    threading.Thread(target=answer, args=[json.loads(line)], daemon=True).start()
for each in list(known.values()):
    if isinstance(each, Client):
        each.close(None)
