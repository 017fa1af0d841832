#!/usr/bin/env python3
"""Runs a transcript: commands with the output that they must print, and prose between them.

    run.py CONCLAVE FILE.txt

A transcript looks like a session in a terminal. The beginning of a line says what it is:

    # text          a comment
    needs a cluster starts `conclave dev` on free ports of loopback and sets CONCLAVE_ENDPOINTS
    needs a terminal  starts a shell with job control in a terminal that echoes nothing
    needs namespaces  skips the transcript if this user may not create PID namespaces
    needs root      skips the transcript for other users, or if root may not change its user and capabilities
    > text          is typed into that terminal, ^C and ^Z as control characters; continues when the
                    expected output has arrived
    $ command       is run by sh in an empty directory; `conclave` is the program under test
    [exit N]        after the output: the expected exit status, if it is not 0
    ? a > b         compares two numbers or words: > >= < <= == != and, for text, contains
    anything else   expected output of the command above, stdout and stderr together; blank lines
                    before the next command are ignored

In expected output, a line `...` matches any lines, and placeholders match text that varies:

    <name:N>  a number       <name:T>  a duration, 12.3s     <name:H>  a hash, 0x9f...
    <name:W>  one word       <name:S>  spaces, or none       <name:*>  anything in the line
    <:L>      the time in a line of a node's log
    <:R>      at the start of a line: any lines before it in which `conclave dev` reports new roles

After its first match, a name always stands for the same text, and `<name>` repeats it. <:N> has no
name. In commands and comparisons, <name> is replaced by its text. These names exist from the start:
<node1> <node2> ... are the addresses of the nodes, and <took> is the duration of the last command in
milliseconds.

`$ command & name` starts a command in the background, and continues when its expected output has
arrived. Output that follows it belongs to the next step for this command. Then you can use:

    $ signal SIGNAL name    sends it a signal; `cluster` is the cluster
    $ read from name        continues when the output that follows here has arrived
    $ wait for name         waits until it ends; its further output and exit status follow here

A step fails if it takes over 40 seconds. So a TTL of an hour shows that a command does not wait for it, and a loop can
wait for a condition without a limit of its own. Each transcript has its own network where that is permitted. Elsewhere,
fixed ports must be between 27000 and 28000, and differ from those of other transcripts.

run.py also tests the ```console blocks of a page, FILE.md, in order, with a cluster. In their output,
any number, duration or hash matches any other, any node can be the leader, and columns can be wider.
Exit statuses are not compared. A command that ends with & becomes a job, with the number that a shell
would give it: one more than the highest number in use. `kill %1 %2` ends jobs, and `wait` shows the
remaining output of the last one. `etcdctl` and `redis-cli` reach a gateway of that cluster. The programs in the
folder TRANSCRIPT_PROGRAMS can be run as ./NAME, as if the reader had just built them.
"""
import fcntl
import operator
import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import termios
import threading
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))  # it is also run by hand
from harness.folders import temporary_disk
from harness.network import free_ports
from harness.waiting import TimedOut, eventually

KINDS = {
    "N": r"[0-9]+",
    "T": r"[0-9]+(?:\.[0-9])?(?:ms|s|m(?:[0-9]+s)?|h(?:[0-9]+m)?|d(?:[0-9]+h)?)",
    "H": r"0x[0-9a-f]+",
    "W": r"\S+",
    "S": r" *",
    "*": r".*",
    "R": r"(?:node [0-9]+: (?:leader|follows node [0-9]+|knows no leader), term .*\n)*",
    "L": r"[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:]{8}\.[0-9]{3}[+-][0-9]{2}:[0-9]{2}",
}
PLACEHOLDER = re.compile(r"<(\w*)(?::([A-Z*]))?>")
TIMEOUT_S = 40.0 * float(os.environ.get("TRANSCRIPT_TIMEOUT", "1"))


# What a page shows as an example: spaces of a table, hashes, durations, numbers, who leads.
ANY = (r" {2,}|0x[0-9a-f]+|\b[0-9]+(?:\.[0-9])?(?:ms|s|m[0-9]*s?|h[0-9]*m?|d[0-9]*h?)\b|[0-9]+"
       r"|\b(?:leader|follower)\b",
       lambda m: "<:S>" if m[0][0] == " " else "<:H>" if m[0][:2] == "0x" else "<:N>" if m[0].isdigit()
       else "<:T>" if m[0][0].isdigit() else "<:W>")


class Mismatch(Exception):
    pass


class Process:
    """A command whose output is collected as it comes."""

    def __init__(self, command, shell_dir, env):
        self.started = time.monotonic()
        self.begin(subprocess.Popen(["sh", "-c", command], cwd=shell_dir, env=env,
                                    stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                    stderr=subprocess.STDOUT))
        self.collect(self.process.stdout.fileno())

    def begin(self, process):
        self.process = process
        self.unread = b""
        self.changed = threading.Condition()
        self.closed = self.may_end = False

    def collect(self, fd):
        threading.Thread(target=self._collect, args=[fd], daemon=True).start()

    def _collect(self, fd):
        while True:
            try:
                some = os.read(fd, 65536)
            except OSError:  # a terminal without a process
                some = b""
            with self.changed:
                self.unread += some
                self.closed = not some
                self.changed.notify_all()
            if not some:
                return

    def text(self):
        return self.unread.decode("utf-8", "replace")

    def until(self, satisfied):
        """Waits until satisfied(text) or the output has ended; False: neither in time."""
        end = time.monotonic() + TIMEOUT_S
        with self.changed:
            while not satisfied(self.text()):
                if self.closed or time.monotonic() > end:
                    return self.closed
                self.changed.wait(0.1)
            return True

    def take(self, beginning=None):
        """All output so far, or only the part that the pattern `beginning` matches."""
        with self.changed:
            match = beginning.match(self.text()) if beginning else None
            length = len(match[0].encode()) if match else len(self.unread)
            taken, self.unread = self.unread[:length], self.unread[length:]
            return taken.decode("utf-8", "replace")

    def until_idle(self):
        """Waits until the process waits for something, or has ended."""
        stat = Path("/proc/%d/stat" % self.process.pid)
        eventually(lambda: stat.read_text().rsplit(")", 1)[1].split()[0] not in "RD", "the job to be idle", TIMEOUT_S)

    def end(self):
        if not self.until(lambda text: self.closed):
            raise Mismatch("it does not end; so far it printed\n" + indent(self.text()))
        return self.process.wait()

    def stop(self):
        for name in (signal.SIGCONT, signal.SIGTERM):
            if self.process.poll() is None:
                self.process.send_signal(name)
        try:
            self.process.wait(3)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()


class Terminal(Process):
    """A shell with job control in a terminal of its own."""

    def __init__(self, shell_dir, env):
        self.master, slave = os.openpty()
        modes = termios.tcgetattr(slave)
        modes[1] &= ~termios.ONLCR
        modes[3] &= ~termios.ECHO
        termios.tcsetattr(slave, termios.TCSANOW, modes)
        env = dict(env, PS1="", PS2="", TERM="dumb")
        self.started = time.monotonic()
        self.begin(subprocess.Popen(
            ["bash", "--norc", "--noediting", "-i"], cwd=shell_dir, env=env, stdin=slave,
            stdout=slave, stderr=slave, start_new_session=True,
            preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0)))
        os.close(slave)
        self.collect(self.master)

    def type(self, text):
        control = re.fullmatch(r"\^([A-Z])", text)
        text = chr(ord(control[1]) - 64) if control else text + "\n"
        os.write(self.master, text.encode())
        if control:
            # Each control character ends or stops the job in the foreground. Until then, that job could read the next line.
            time.sleep(0.3)
            eventually(lambda: os.tcgetpgrp(self.master) == self.process.pid, "the shell's prompt", TIMEOUT_S)

    def stop(self):
        os.close(self.master)  # hangs up: SIGHUP to all in it
        self.process.kill()
        self.process.wait()


def indent(text):
    return "".join("    | %s\n" % line for line in text.splitlines()) or "    | (nothing)\n"


class Transcript:
    def __init__(self, conclave, path, work_dir):
        self.path, self.work_dir = path, work_dir
        self.names, self.background = {}, {}
        self.env = {k: v for k, v in os.environ.items() if not k.startswith(("CONCLAVE_", "ETCDCTL_", "REDISCLI_"))}
        ours = [os.path.dirname(os.path.abspath(path)) for path in (conclave, __file__)]
        self.env["PATH"] = ":".join(ours + [self.env["PATH"]])
        self.env["NO_COLOR"] = ""
        self.commands = 0
        self.needs_gateway = False
        if "TRANSCRIPT_PROGRAMS" in os.environ:
            for program in Path(os.environ["TRANSCRIPT_PROGRAMS"]).resolve().iterdir():
                Path(work_dir, program.name).symlink_to(program)

    # ---- reading

    def page_steps(self):
        """As steps(), of a page."""
        steps, inside = [(0, "needs", "needs a cluster", [])], False
        with open(self.path, encoding="utf-8") as file:
            for number, line in enumerate(file, 1):
                line = line.rstrip("\n")
                if line.startswith("```"):
                    inside = line == "```console"
                elif inside and line.startswith("$ "):
                    self.needs_gateway |= line.startswith(("$ etcdctl ", "$ redis-cli "))
                    steps.append((number, "page", line[2:].replace("redis-cli ", "redis-cli -p <redis_port> "), []))
                elif inside:
                    steps[-1][3].append(re.sub(*ANY, line))
        return steps

    def steps(self):
        """(line number, kind, text, expected lines)"""
        steps = []
        with open(self.path, encoding="utf-8") as file:
            for number, line in enumerate(file, 1):
                line = line.rstrip("\n")
                if line.startswith("# ") or line == "#":
                    steps.append((number, "prose", line, []))
                elif line[:2] in ("$ ", "? ", "> "):
                    steps.append((number, line[0], line[2:], []))
                elif line in ("needs a cluster", "needs a terminal", "needs namespaces", "needs root"):
                    steps.append((number, "needs", line, []))
                elif steps and steps[-1][1] in "$>":
                    steps[-1][3].append(line)
                elif line:
                    raise Mismatch("line %d: output without a command: %s" % (number, line))
        return steps

    # ---- matching

    def replaced(self, text):
        return PLACEHOLDER.sub(lambda m: self.names.get(m[1], m[0]) if not m[2] else m[0], text)

    def pattern(self, lines, regex=""):
        seen = set()

        def one(match):
            name, kind = match[1], match[2]
            if name and name in self.names:
                return re.escape(self.names[name])
            if name in seen:
                return "(?P=%s)" % name
            if kind not in KINDS:
                raise Mismatch("<%s> stands for nothing yet" % name)
            if not name:
                return KINDS[kind]
            seen.add(name)
            return "(?P<%s>%s)" % (name, KINDS[kind])

        for line in lines:
            if line.strip() == "...":
                regex += r"(?:.*\n)*?"
                continue
            at = 0
            for match in PLACEHOLDER.finditer(line):
                if match[2] or match[1] in self.names or match[1] in seen:
                    regex += re.escape(line[at:match.start()]) + one(match)
                    at = match.end()
            regex += re.escape(line[at:]) + r"\n"
        return re.compile(regex + r"\n*\Z")

    def expect(self, pattern, lines, got):
        match = pattern.match(got if got.endswith("\n") or not got else got + "\n")
        if not match:
            raise Mismatch("expected\n" + indent("\n".join(lines)) + "  got\n" + indent(got))
        self.names.update(match.groupdict())

    def expect_soon(self, process, lines):
        lines, _ = self.split_exit(lines)
        # The shell's newline after a control character can arrive after that step has ended.
        pattern = self.pattern(lines, r"\n*" if isinstance(process, Terminal) else "")
        beginning = re.compile(pattern.pattern.removesuffix(r"\Z"))
        process.until(beginning.match)
        whole = pattern.match(process.text())
        self.expect(pattern, lines, process.take(re.compile(re.escape(whole[0])) if whole else beginning))

    @staticmethod
    def split_exit(lines):
        while lines and not lines[-1]:
            lines = lines[:-1]
        match = re.fullmatch(r"\[exit (\d+)\]", lines[-1]) if lines else None
        return (lines[:-1], int(match[1])) if match else (lines, 0)

    # ---- steps

    def finish(self, process, lines):
        lines, status = self.split_exit(lines)
        returned = process.end()
        self.names["took"] = str(int((time.monotonic() - process.started) * 1000))
        if returned < 0:
            returned = 128 - returned
        got = process.take()
        self.expect(self.pattern(lines), lines, got)
        if returned != status and not self.path.endswith(".md"):
            raise Mismatch("expected exit %d, got %d, with\n%s" % (status, returned, indent(got)))

    def command(self, text, lines):
        self.commands += 1
        words = self.replaced(text)
        if re.match(r"signal \w+ \w+$", words):
            _, name, target = words.split()
            process = self.background[target].process
            self.background[target].may_end |= name not in ("STOP", "CONT")
            process.send_signal(getattr(signal, "SIG" + name))
            if name == "STOP" and process.returncode is None:  # its threads stop some time later
                os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        elif re.match(r"read from \w+$", words):
            self.expect_soon(self.background[words.split()[2]], lines)
        elif re.match(r"wait for \w+$", words):
            self.finish(self.background.pop(words.split()[2]), lines)
        elif re.search(r"\s& \w+$", words):
            command, name = words.rsplit("&", 1)
            process = Process("exec " + command, self.work_dir, self.env)
            self.background[name.strip()] = process
            self.expect_soon(process, lines)
        else:
            self.finish(Process(words, self.work_dir, self.env), lines)

    def page_command(self, text, lines):
        jobs = [int(name[3:]) for name in self.background if name.startswith("job")]
        if text.endswith(" &"):
            name = "job%d" % (max(jobs, default=0) + 1)
            self.command(text + " " + name, lines)
            self.background[name].until_idle()  # a reader is slower than the request that follows a job's output
        elif text == "wait" and len(jobs) == 1:
            self.command("wait for job%d" % jobs[0], lines)
        elif re.fullmatch(r"kill( %\d+)+", text):
            for number in re.findall(r"\d+", text):
                if int(number) not in jobs:
                    raise Mismatch("there is no job %" + number)
                job = self.background.pop("job" + number)
                job.process.terminate()
                job.end()
        else:
            self.command(text, lines)

    def compare(self, text):
        left, name, right = shlex.split(self.replaced(text))
        compare = {">": operator.gt, ">=": operator.ge, "<": operator.lt, "<=": operator.le,
                   "==": operator.eq, "!=": operator.ne, "contains": operator.contains}[name]
        if re.fullmatch(r"\d+", left) and re.fullmatch(r"\d+", right) and name != "contains":
            left, right = int(left), int(right)
        if not compare(left, right):
            raise Mismatch("%s does not hold: %s %s %s" % (text, left, name, right))

    def cluster(self):
        if "TRANSCRIPT_ENDPOINTS" in os.environ:  # the caller has one
            self.env["CONCLAVE_ENDPOINTS"] = self.names["endpoints"] = os.environ["TRANSCRIPT_ENDPOINTS"]
            self.env["CONCLAVE_CREDENTIALS"] = os.environ["TRANSCRIPT_CREDENTIALS"]
            return
        for _ in range(20):  # another may take a port between the look and the start
            base = free_ports(3)
            gateway = f"--etcd-port {base + 1} --redis-port {base + 2}" if self.needs_gateway else "--etcd-port 0"
            process = Process(f"exec conclave dev --durability memory {gateway} --base-port {base}",
                              self.work_dir, self.env)
            process.until(lambda text: re.search("^ready", text, re.M))
            if re.search("^ready", process.text(), re.M):
                break
            process.stop()
            if "cannot bind" not in process.text():
                raise Mismatch("the cluster did not start:\n" + indent(process.text()))
        else:
            raise Mismatch("the cluster has found no free ports")
        nodes = ["127.0.0.1:%d" % (base + i) for i in range(3)]
        self.env["CONCLAVE_ENDPOINTS"] = self.names["endpoints"] = ",".join(nodes)
        for number, node in enumerate(nodes, 1):
            self.names["node%d" % number] = node
        if self.needs_gateway:
            self.env["ETCDCTL_ENDPOINTS"], self.names["redis_port"] = f"127.0.0.1:{base + 1}", str(base + 2)
        self.background["cluster"] = process

    def check_cluster(self):
        cluster = self.background.get("cluster")
        if cluster and not cluster.may_end and cluster.process.poll() is not None:
            raise Mismatch("the cluster has ended by itself, with status %d" % cluster.process.returncode)

    def run(self):
        steps = self.page_steps() if self.path.endswith(".md") else self.steps()
        for number, kind, text, lines in steps:
            try:
                if kind == "needs" and text == "needs a cluster":
                    self.cluster()
                elif kind == "needs" and text == "needs namespaces":
                    if subprocess.run(["unshare", "-Urpf", "--mount-proc", "true"], check=False).returncode != 0:
                        sys.exit(77)
                elif kind == "needs" and text == "needs root":
                    probe = ["setpriv", "--bounding-set", "-kill", "--reuid", "64002", "true"]
                    if subprocess.run(probe, check=False).returncode != 0:
                        sys.exit(77)
                elif kind == "needs":
                    self.background["terminal"] = Terminal(self.work_dir, self.env)
                elif kind == ">":
                    self.commands += 1
                    self.background["terminal"].type(self.replaced(text))
                    self.expect_soon(self.background["terminal"], lines)
                elif kind == "$":
                    self.command(text, lines)
                elif kind == "page":
                    self.page_command(text, lines)
                elif kind == "?":
                    self.compare(text)
                self.check_cluster()
            except (Mismatch, TimedOut) as mismatch:
                said = indent(self.background["cluster"].text()) if "cluster" in self.background else ""
                raise Mismatch("%s:%d: %s\n  %s%s" % (self.path, number, text, mismatch,
                               "\n  the cluster said\n" + said if said else "")) from None

    def stop(self):
        for name in sorted(self.background, key=lambda name: name == "cluster"):
            self.background[name].stop()


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    if "OWN_NETWORK" not in os.environ:
        wrapper = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "harness", "own_network.sh")
        os.execv(wrapper, [wrapper, sys.executable, *sys.argv])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with tempfile.TemporaryDirectory(prefix="transcript.", dir=temporary_disk()) as work_dir:
        transcript = Transcript(sys.argv[1], sys.argv[2], work_dir)
        try:
            transcript.run()
        except Mismatch as mismatch:
            sys.exit(str(mismatch))
        finally:
            transcript.stop()
    if transcript.commands == 0:
        sys.exit("%s has no commands: nothing was tested" % sys.argv[2])
    print("%d commands as expected" % transcript.commands)


main()
