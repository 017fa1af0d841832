"""revoke_on_exit with real processes. Leases last an hour, so a lock that moves was revoked."""
import os
import re
import shutil
import subprocess
import time
import unittest
import uuid
from contextlib import suppress
from pathlib import Path
from signal import SIGHUP, SIGINT, SIGKILL, SIGSTOP, SIGTERM, SIGUSR1

from harness.cluster import Cluster
from harness.faults import paused
from harness.processes import Process
from harness.programs import program
from harness.waiting import TIMEOUT_S, eventually

HOLDER, SHARED_HOLDER = "tests/client/holder", "tests/client/shared_holder"
NEW_PIDS = ["unshare", "--map-root-user", "--pid", "--kill-child", "--mount-proc"]
needs_namespaces = unittest.skipIf(subprocess.run([*NEW_PIDS, "true"]).returncode, "it needs a namespace of processes")
ROUND_S = 1.3  # the revoker looks at its table every second


def of_process(pid, name):
    with suppress(FileNotFoundError, ProcessLookupError):
        return Path(f"/proc/{pid}/{name}").read_text()
    return ""


class Killable:
    """A process that is no child of the test."""

    def __init__(self, pid):
        self.pid = int(pid)

    def runs(self):
        return of_process(self.pid, "stat").rpartition(") ")[2][:1] not in ("", "Z", "X")

    def kill(self):
        if self.runs():
            with suppress(ProcessLookupError):
                os.kill(self.pid, SIGKILL)
        self.await_end()

    def await_end(self):
        eventually(lambda: not self.runs(), f"the end of process {self.pid}")


class Revoker(Killable):
    """That of the process with this value of MARK in its environment."""

    def __init__(self, mark, besides=None):
        pids = [entry.name for entry in Path("/proc").glob("[0-9]*") if not besides or entry.name != str(besides.pid)]
        pids = [pid for pid in pids if of_process(pid, "comm") == "lease-revoker\n"]
        (pid,) = [pid for pid in pids if f"\0MARK={mark}\0" in of_process(pid, "environ")]
        super().__init__(pid)
        self.table = os.stat(f"/proc/{pid}/fd/0").st_ino

    def await_blocking(self):
        """Until it has seen the end of the holder, and waits for the children."""
        eventually(lambda: re.search(rf"-> OFDLCK .*:{self.table} ", Path("/proc/locks").read_text()), "its wait")


class Scene(unittest.TestCase):
    def setUp(self):
        self.name = self.id().rpartition(".")[2]

    def start(self, *command, env=None):
        mark = uuid.uuid4().hex
        process = Process(*command, env=self.cluster.variables() | (env or {}) | {"MARK": mark})
        process.mark = mark
        self.addCleanup(process.kill)
        return process

    def revoker_of(self, process, besides=None):
        revoker = Revoker(process.mark, besides)
        self.addCleanup(revoker.kill)
        return revoker

    def holder(self, steps, before=(), env=None, path=HOLDER):
        """`open` and `lock` use the test's name. The result has its revoker, its last process, and that one's lease."""
        words = re.sub(r"(?<!\S)(open|lock)(?!\S)", rf"\1={self.name}", steps)
        words = re.sub(r"(open=\S+)", r"\1 wait", words).split()
        holder = self.start(*before, program(path), *words, env=env)
        holder.await_text("^waits")
        holder.revoker = self.revoker_of(holder)
        holder.send_signal(SIGUSR1)
        pid, holder.lease = holder.await_text(r"^ready (\d+) (\d+)").groups()
        holder.last = Killable(pid)
        if holder.last.pid != holder.pid:
            self.addCleanup(holder.last.kill)
        return holder

    def assert_outlasts(self, holder, name=None):
        holder.kill()
        holder.revoker.await_end()
        self.assert_held(name)

    def assert_held(self, name=None):
        done = self.cluster.run("lock", name or self.name, "--try", "--", "true")
        self.assertEqual(done.returncode, 3, done.stderr)

    def assert_needs_init(self, *command):
        process = self.start(*NEW_PIDS, *command)
        self.assertNotEqual(process.wait(), 0)
        self.assertIn("give the container an init process", process.output() + process.log())

    def assert_moves(self, name=None):
        self.cluster.conclave("lock", name or self.name, "--wait", f"{TIMEOUT_S}s", "--", "true")


class Groups(Scene):
    def test_all_leases_end_with_their_holder(self):
        self.cluster = self.enterContext(Cluster(1, "[limits]\nlocks = 256\nclaims = 256", groups=2))
        names = "{a}/", "{b}/", "{c}/", "{d}/"
        holders = [self.holder(f"open={name} " + " ".join(f"lock={name}{i}" for i in range(40))) for name in names]
        for group in 0, 1:
            self.assertIn("ttl", self.cluster.conclave("lease", "list", "--group", group))
        for holder in holders:
            holder.kill()
            holder.revoker.await_end()
        self.assertEqual(self.cluster.conclave("locks"), "")


class OneNode(Scene):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster())


class Library(OneNode):
    def test_holders_that_live_keep_their_locks(self):
        """One is stopped, one has closed its descriptors, and one is another program by now."""
        steps = {"stopped": "", "closed": "close-all", "replaced": "close-all exec"}
        holders = {name: self.holder(f"open={name} lock={name} {steps[name]}") for name in steps}
        with paused(holders["stopped"]):
            time.sleep(ROUND_S)
            for name in holders:
                self.assert_held(name)
        for name, holder in holders.items():
            holder.kill()
            self.assert_moves(name)

    def test_a_child_keeps_the_lock(self):
        for steps in "fork", "fork exec", "fork close-all", "fork close":
            with self.subTest(steps):
                parent = self.holder("open lock " + steps)
                parent.kill()
                parent.revoker.await_blocking()
                self.assert_held()
                parent.last.kill()
                self.assert_moves()

    def test_a_child_has_its_own_revoker(self):
        parent = self.holder("open lock fork lock=child")
        revoker = self.revoker_of(parent, besides=parent.revoker)
        parent.last.kill()
        self.assert_moves("child")
        revoker.await_end()
        self.assert_held()
        parent.kill()
        self.assert_moves()

    def test_a_lease_that_is_given_away_stays(self):
        for step in "forget", "close":
            with self.subTest(step):
                self.assert_outlasts(self.holder(f"open={step} lock={step} {step}"), step)

    def test_an_adopted_lease_stays(self):
        opener = self.holder("open lock")
        self.assert_outlasts(self.holder(f"open adopt={opener.lease}"))

    def test_a_lease_that_others_have_renewed_since_stays(self):
        """The revoker is so late that only another program's renewals can have kept the lease."""
        holder = self.holder("ttl=3000 open lock")
        with paused(holder.revoker):
            self.start(*self.cluster.command("lease", "keepalive", holder.lease))
            holder.kill()
            time.sleep(3)
        holder.revoker.await_end()
        self.assert_held()

    def test_a_shared_library_whose_file_is_gone(self):
        """Java keeps it open. Otherwise the program is told."""
        copy, env = self.cluster.folder / "libconclave.so.0", {"LD_LIBRARY_PATH": self.cluster.folder}
        shutil.copy(program("client/libconclave.so.0"), copy)
        self.holder(f"keep-code delete={copy} open lock", env=env, path=SHARED_HOLDER).kill()
        self.assert_moves()
        shutil.copy(program("client/libconclave.so.0"), copy)
        refused = self.start(program(SHARED_HOLDER), f"delete={copy}", "open=any", env=env)
        self.assertEqual(refused.wait(), 1)
        self.assertIn("Cannot start the process for revoke_on_exit: No such file", refused.output())

    def test_the_revoker_ends_with_the_handle(self):
        self.holder("open close").revoker.await_end()

    def test_without_the_revoker_the_ttl_applies(self):
        holder = self.holder("open lock")
        holder.revoker.kill()
        self.assert_outlasts(holder)
        holder = self.holder("ttl=2000 open=short lock=short")
        holder.revoker.kill()
        holder.kill()
        self.assert_moves("short")

    def test_the_lock_delay_applies(self):
        self.assert_outlasts(holder := self.holder("delay=60000 open lock"))
        self.assertNotIn(holder.lease, self.cluster.conclave("lease", "list").split())

    def test_the_revoker_has_nothing_of_the_program(self):
        inherited = ["sh", "-c", 'exec 3< "$0" 4< "$0" 7< "$0" "$@"', self.cluster.config(1)]
        holder = self.holder("subreaper grow open lock", before=["setsid", *inherited])
        files = {os.readlink(link) for link in Path(f"/proc/{holder.revoker.pid}/fd").iterdir()}
        own = re.compile(rf"/memfd:lease-revoker|/dev/null|socket:|anon_inode:|{program(HOLDER)}")
        self.assertEqual([file for file in files if not own.match(file)], [])
        self.assertLess(int(re.search(r"RssAnon:\s*(\d+)", of_process(holder.revoker.pid, "status"))[1]), 32 << 10)
        for number in SIGINT, SIGHUP, SIGTERM:  # systemd sends the last one to all processes of a service
            os.kill(holder.revoker.pid, number)
        os.killpg(holder.pid, SIGKILL)
        holder.wait()
        self.assert_moves()

    def test_the_holder_cannot_change_the_revokers_settings(self):
        self.holder("open overwrite lock").kill()
        self.assert_moves()

    def test_other_processes_cannot_change_the_table(self):
        with open(f"/proc/{self.holder('open').revoker.pid}/fd/0", "r+b", buffering=0) as table:
            self.assertRaises(PermissionError, table.write, b"lease")
            self.assertRaises(PermissionError, table.truncate, 0)

    @needs_namespaces
    def test_a_reused_process_id_is_not_the_holder(self):
        """The shell is process 1. It gives the holder's id to a process that stays."""
        script = """"$@" & holder=$!
            until [ -e "$GO" ]; do sleep 0.02; done
            kill -KILL $holder; wait $holder; echo $((holder - 1)) > /proc/sys/kernel/ns_last_pid
            sleep 600 & echo "ids $holder $!"; wait"""
        go, words = self.cluster.folder / "go", [f"open={self.name}", f"lock={self.name}"]
        shell = self.start(*NEW_PIDS, "sh", "-c", script, "sh", program(HOLDER), *words, env={"GO": go})
        shell.await_text("^ready")
        with paused(self.revoker_of(shell)):
            go.touch()
            self.assertEqual(*shell.await_text(r"^ids (\d+) (\d+)").groups())
        self.assert_moves()

    @needs_namespaces
    def test_process_1_is_told_that_it_needs_an_init(self):
        self.assert_needs_init(program(HOLDER), "open=any")


class CommandLine(OneNode):
    @needs_namespaces
    def test_process_1_is_told_that_it_needs_an_init(self):
        self.assert_needs_init(*self.cluster.command("lock", self.name, "--revoke-on-exit", "--", "true"))

    def test_without_a_command(self):
        for subcommand, *value in ["lock"], ["elect", "value"]:
            words = [subcommand, self.name, *value]
            holder = self.start(*self.cluster.command(*words, "--ttl", "1h", "--revoke-on-exit"))
            holder.await_text(r"^\d+")
            self.revoker_of(holder)
            holder.kill()
            self.cluster.conclave(*words, "--wait", f"{TIMEOUT_S}s", "--", "true")

    def start_command(self, *words):
        """Its service leaves the session, and has no descriptor of conclave's. Returns conclave and three below it."""
        service = "import os; os.closerange(3, 1024); os.setsid(); print('ids', os.getpid(), flush=True); "
        service += "os.execvp('sleep', ['sleep', '600'])"
        command = ["sh", "-c", 'echo guard $PPID; python3 -Sc "$0" & wait', service]
        conclave = self.start(*self.cluster.command(*words, "--ttl", "1h", "--revoke-on-exit"), "--", *command)
        service = Killable(conclave.await_text(r"^ids (\d+)")[1])
        self.addCleanup(service.kill)
        guard = Killable(conclave.await_text(r"^guard (\d+)")[1])
        return conclave, Killable(re.search(r"PPid:\s*(\d+)", of_process(guard.pid, "status"))[1]), guard, service

    def test_a_command_has_ended_when_its_lock_moves(self):
        for victims in ["conclave"], ["guard"], ["reaper"], ["conclave", "guard"]:
            words = ["lock", self.name] if len(victims) == 1 else ["elect", self.name, "value"]
            with self.subTest(victims):
                conclave, reaper, guard, service = self.start_command(*words)
                ends = ["--", "sh", "-c", f"! test -e /proc/{service.pid}"]
                successor = self.start(*self.cluster.command(*words), *ends)
                for victim in victims:
                    os.kill(dict(conclave=conclave, reaper=reaper, guard=guard)[victim].pid, SIGKILL)
                self.assertEqual(successor.wait(), 0)
                conclave.wait()

    def test_a_command_that_keeps_running_keeps_its_lock(self):
        conclave, reaper, guard, service = self.start_command("lock", self.name)
        os.kill(reaper.pid, SIGSTOP)  # so that neither of the two sees the end of the other
        guard.kill()
        reaper.kill()
        conclave.wait()
        self.assertTrue(service.runs())
        self.assert_held()


class Secure(Scene):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3, secure=True))
        cls.cluster.conclave("role", "set", "locker", "lock:test_")
        cls.cluster.conclave("identity", "set", "app", "locker")

    def new_credentials(self, name, identity="app"):
        path, authority = self.cluster.folder / name, self.cluster.folder / "cluster/authority"
        self.cluster.conclave("credentials", "new", identity, "--authority", authority, "--out", path)
        return path

    def test_after_new_credentials_and_a_new_leader(self):
        path, old = self.new_credentials("app.pem"), self.cluster.folder / "old.pem"
        holder = self.holder("open lock", env={"CONCLAVE_CREDENTIALS": path})
        shutil.copy(path, old)
        self.new_credentials("new.pem").rename(path)
        self.cluster.conclave("identity", "revoke", "app", "--file", old)
        self.cluster.kill(leader := self.cluster.leader())
        self.addCleanup(self.cluster.start, leader)
        holder.kill()
        self.assert_moves()

    def test_a_crash_loop_uses_up_no_quota_of_sessions(self):
        self.cluster.conclave("identity", "set", "frugal", "locker", "--quota", "sessions=1")
        env = {"CONCLAVE_CREDENTIALS": self.new_credentials("quota.pem", "frugal")}
        for _ in range(2):
            holder = self.holder("open lock", env=env)
            holder.kill()
            self.assert_moves()
            holder.revoker.await_end()

    def test_only_a_dead_revoker_counts_as_silent(self):
        env = {"CONCLAVE_CREDENTIALS": self.new_credentials("silent.pem")}
        older, newer = [self.holder(f"ttl=3000 open lock=test_{i} report-silence", env=env) for i in (1, 2)]
        newer.revoker.kill()
        newer.await_text("^silent")
        self.assertNotIn("silent", older.output())

    def test_with_credentials_from_a_pipe(self):
        os.mkfifo(pipe := self.cluster.folder / "pipe")
        writer = self.start("cp", path := self.new_credentials("piped.pem"), pipe)
        holder = self.holder("open lock", env={"CONCLAVE_CREDENTIALS": pipe})
        for file in Path(f"/proc/{holder.revoker.pid}/fd").iterdir():
            self.assertFalse(file.is_file() and path.read_bytes() in file.read_bytes(), f"{file} has the key")
        holder.kill()
        self.assertEqual(writer.wait(), 0)
        self.assert_moves()
