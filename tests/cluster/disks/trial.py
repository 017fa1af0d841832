"""One trial: files of one node are damaged while another node is down.

Node C is down while A and B acknowledge writes and grant a lock. Then A and B are killed, and files of B are damaged.
B and C start without A, so the damaged node B decides who leads. Finally, A starts too. In a third of the trials,
files of C are damaged instead, and B has all data.

Rules: No acknowledged key may be missing or old. No other client may get the lock. Tokens and revisions must rise. No
message may give advice that destroys data. When all nodes run again, the cluster must answer, and the damaged node must
recover or report what is wrong.
"""
import json
import os
import random
import re
import shutil
import time
from contextlib import suppress

from disks.damage import VISIBLE, damage
from harness.cluster import NO_ANSWER, Cluster
from harness.processes import Process
from harness.waiting import TimedOut, eventually

NODES = (1, 2, 3)
SETTINGS = """[raft]
log_entries = 1024
log_size = 64KiB
[wal]
segment_size = 1MiB
[limits]
sessions = 4096
leases = 1024
locks = 1024
claims = 2048
pieces = 65536
"""
HELD = 3  # an exit status
LOOK_SECONDS = 1.5   # ten election timeouts: enough for a wrong leader to appear
REPAIR_SECONDS = 90  # usually one or two, but the machine may be busy
# Advice that destroys data if somebody follows it while another node is down, and statements that are wrong here.
DANGEROUS = re.compile(r"(?<!not )(?<!never )(remove|delete|empty|wipe) (it\b|its|the|this|that) ?(whole )?"
                       r"(data )?(directory|,)|use an empty directory", re.I)
WRONG = re.compile(r"segments? .*(changed|differ)|cannot be (changed|lowered) once", re.I)
# Words with which a node reports that something is wrong with its directory.
TOLD = re.compile(r"wal-\d\d|snapshot-[ab]|hard-state|members|damage|missing|lost|truncat|empty|emptied|"
                  r"not whole|checksum|incomplete|copy|copied|restored|moved|belongs to|older|replaced|"
                  r"recovering|lacks? data", re.I)
# The message of a node that does not start until this file is moved away.
FOREIGN = re.compile(r"(\S+) is a file of node \d+ ")


class Acknowledged:
    """Everything that the cluster has acknowledged."""

    def __init__(self):
        self.keys = {}
        self.highest = 0
        self.token = None

    def write(self, nodes, names, size):
        """Writes these keys, and remembers those that were acknowledged."""
        values = {name: f"{self.highest}-{name}".ljust(size, ".") for name in names}
        lines = "".join(f"put {name} {value}\n" for name, value in values.items())
        done = nodes.run("shell", "--fail-at-end", input=lines)
        answers = re.findall(r"^(\S+) version=\d+ revision=(\d+)", done.stdout, re.M)
        for name, revision in answers:
            self.keys[name] = values[name]
            self.highest = max(self.highest, int(revision))
        if len(answers) != len(names):
            raise RuntimeError(f"only {len(answers)} of {len(names)} writes were acknowledged: {done.stderr[:300]}")

    def lock(self, nodes):
        """Acquires a lock with a lease of ten minutes. Its client dies at once."""
        client = Process(*nodes.command("lock", "vault", "--ttl", "10m"), env=nodes.variables())
        self.token = int(client.await_text(r"^(\d+)\s")[1])
        client.kill()
        self.highest = max(self.highest, self.token)

    def audit(self, nodes, timeout):
        """Compares the cluster with what it has acknowledged. Returns a list of errors, or None without an answer."""
        done = nodes.run("get", "t/", "--prefix", "--timeout", timeout, "-w", "json")
        if code := done.returncode:
            return None if code in NO_ANSWER else [f"reading failed with {code}: {done.stderr[:200]}"]
        found = {key["name"]: key["value"] for key in json.loads(done.stdout)["keys"]}
        wrong = []
        missing = [name for name in self.keys if name not in found]
        old = [name for name in self.keys if name in found and found[name] != self.keys[name]]
        if missing:
            wrong.append(f"{len(missing)} of {len(self.keys)} acknowledged keys are missing")
        if old:
            wrong.append(f"{len(old)} of {len(self.keys)} acknowledged keys have an old value")
        return self._audit_tokens(nodes, timeout, wrong)

    def _audit_tokens(self, nodes, timeout, wrong):
        """The audit counts only if the held lock is refused, and another one is granted."""
        statuses = []
        for name in ("vault", "probe"):
            done = nodes.run("lock", name, "--try", "--ttl", "10s", "--timeout", timeout, "--", "printenv", "CONCLAVE_TOKEN")
            statuses.append(done.returncode)
            if not done.stdout:
                continue
            token = int(done.stdout)
            if name == "vault":
                wrong.append(f"the lock was granted twice, with tokens {self.token} and {token}")
            if token <= self.highest:
                wrong.append(f"token {token} was issued after {self.highest}")
            self.highest = max(self.highest, token)
        return wrong if wrong or statuses == [HELD, 0] else None


class Trial:
    def __init__(self, directory, seed, kind, how):
        self.rng = random.Random(f"{seed}/{kind}/{how}")
        self.nodes = Cluster(len(NODES), SETTINGS, folder=directory)
        self.acknowledged = Acknowledged()
        self.kind, self.how = kind, how
        # A, B and C above.
        self.other, self.victim, self.away = self.rng.sample(NODES, 3)
        self.mirrored = self.rng.random() < 0.33
        self.older = os.path.join(directory, "older")
        self.result = {"seed": seed, "kind": kind, "how": how, "mirrored": self.mirrored, "wrong": []}

    def run(self):
        try:
            with self.nodes:
                self._prepare()
                self._damage()
                self._look()
                self._repair()
        except (AssertionError, RuntimeError, OSError) as error:
            self.result["failed"] = str(error)
        self._read_logs()
        return self.result

    def _must_lead(self, when):
        eventually(self.nodes.find_leader, f"a leader {when}", REPAIR_SECONDS)

    def _has_refused(self):
        """Whether the damaged node has ended. A crash is no refusal."""
        process = self.nodes.nodes.get(self.victim)
        if process and process.exit_status() is not None:
            assert self.nodes.nodes.pop(self.victim).wait() > 0, f"node {self.victim} has status {process.exit_status()}"
        return self.victim not in self.nodes.nodes

    def _await_start(self):
        eventually(lambda: self._has_refused() or self.victim in self.nodes.status(), "an answer", REPAIR_SECONDS)

    @staticmethod
    def _look_for(condition):
        """It need not come."""
        with suppress(TimedOut):
            eventually(condition, seconds=LOOK_SECONDS)

    def _prepare(self):
        self._must_lead("at the first start")
        count = self.rng.choice((10, 60, 300) if "snapshot" not in self.kind else (150, 300))
        names = [f"t/{number}" for number in range(count)]
        for _ in range(self.rng.randint(1, 4) if "snapshot" in self.kind else 1):  # before, in or after a merge
            self.acknowledged.write(self.nodes, names, 400)
        target = self.away if self.mirrored else self.victim
        if self.how == "older":
            self.nodes.kill(target)
            shutil.copytree(self.nodes.data(target), self.older)
            self.nodes.start(target)
            self._must_lead("after a restart")
        self.nodes.kill(self.away)
        self._must_lead("with two of three nodes")
        self.acknowledged.lock(self.nodes)
        again = self.rng.sample(names, self.rng.choice((3, count // 2, count)))
        self.acknowledged.write(self.nodes, again + ["t/last"], 400)
        time.sleep(self.rng.choice((0, 0.3, 0.6)))  # ticks follow every 0.25 s

    def _damage(self):
        self.rng.choice((self.nodes.kill, self.nodes.stop))(self.other, self.victim)
        if self.mirrored:
            self.victim, self.away = self.away, self.victim
        sources = {"other": self.nodes.data(self.other), "older": self.older}
        self.log_start = len(self.nodes.log(self.victim))
        self.result["done"] = damage(self.nodes.data(self.victim), self.kind, self.how, sources, self.rng)

    def _look(self):
        """Two nodes run, one of them damaged. They must give right answers or none."""
        self.nodes.start(self.victim, self.away)
        self._await_start()
        self.nodes.nodes[self.away].await_that(lambda: self.away in self.nodes.status(), "an answer", REPAIR_SECONDS)
        self._look_for(self.nodes.find_leader)
        self._follow_advice()
        wrong = self.acknowledged.audit(self.nodes, "400ms")
        self.result["two"] = "waits" if wrong is None else "serves"
        # The node must explain why there is no leader. A slow answer on a busy machine needs no explanation.
        self.result["leaderless"] = wrong is None and self.nodes.find_leader() is None
        self._add(wrong or [], "with two nodes")
        if wrong == []:
            self.acknowledged.write(self.nodes, ["t/meanwhile"], 20)

    def _follow_advice(self):
        """If the node refuses to start because of another node's file, removes that file, as its message says."""
        while self._has_refused():
            self.result["refused"] = True
            said = self.nodes.log(self.victim)[self.log_start:].strip().splitlines()[-1]
            foreign = FOREIGN.search(said)
            if not foreign or not os.path.exists(os.path.join(self.nodes.data(self.victim), foreign[1])):
                return
            os.unlink(os.path.join(self.nodes.data(self.victim), foreign[1]))
            self.nodes.start(self.victim)
            self._await_start()
            self._look_for(lambda: self.nodes.find_leader() or self._has_refused())

    def _repair(self):
        self.nodes.start(self.other)
        start = time.monotonic()
        eventually(self._audit_all, "an answer with all nodes", REPAIR_SECONDS)
        self.result["seconds"] = round(time.monotonic() - start, 1)
        if self._has_refused():
            self.result["end"] = "refuses"
            return
        eventually(self._all_equal, f"node {self.victim} to recover", REPAIR_SECONDS)
        self.result["end"] = "repaired"

    def _audit_all(self):
        wrong = self.acknowledged.audit(self.nodes, "2s")
        self._add(wrong or [], "with all nodes")
        return wrong is not None

    def _all_equal(self):
        status = self.nodes.status().values()
        return (len(status) == len(NODES) and not any(node["recovering"] for node in status) and
                len({(node["applied"], node["state_hash"]) for node in status}) == 1)

    def _read_logs(self):
        log = self.nodes.log(self.victim)[getattr(self, "log_start", 0):]
        self.result["log"] = log.strip().splitlines()[-12:]
        said = re.sub(r"^ +(recovered +nothing|node|cluster|port|durability|topology) .*$", "", log, flags=re.M)
        self.result["told"] = bool(TOLD.search(said))
        must_tell = self.how in VISIBLE or self.result.get("leaderless") or self.result.get("end") == "refuses"
        if must_tell and not self.result["told"] and "failed" not in self.result:
            self._add(["the node's log does not mention the damage"], "in its log")
        for node in NODES:
            for line in self.nodes.log(node).splitlines():
                if DANGEROUS.search(line) or (WRONG.search(line) and self.how != "other"):
                    self._add([f"node {node} says: {line.strip()[:300]}"], "bad advice")

    def _add(self, sentences, when):
        self.result["wrong"] += [{"when": when, "what": sentence} for sentence in sentences]
