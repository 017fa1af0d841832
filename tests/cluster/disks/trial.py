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
import signal
import time

from damage import VISIBLE, damage
from nodes import NODES, Nodes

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
        _, out, error = nodes.run_client("shell", "--timeout", "60s", lines=lines)
        answers = re.findall(r"^(\S+) version=\d+ revision=(\d+)", out, re.M)
        for name, revision in answers:
            self.keys[name] = values[name]
            self.highest = max(self.highest, int(revision))
        if len(answers) != len(names):
            raise RuntimeError(f"only {len(answers)} of {len(names)} writes were acknowledged: {error[:300]}")

    def lock(self, nodes):
        """Acquires a lock with a lease of ten minutes. Its client dies at once."""
        self.token = nodes.hold("vault")
        self.highest = max(self.highest, self.token)

    def audit(self, nodes, timeout):
        """Compares the cluster with what it has acknowledged. Returns a list of errors, or None without an answer."""
        code, out, error = nodes.run_client("get", "t/", "--prefix", "--timeout", timeout, "-w", "json")
        if code != 0:
            return None if code in (6, 7) else [f"reading failed with {code}: {error[:200]}"]
        found = {key["name"]: key["value"] for key in json.loads(out)["keys"]}
        wrong = []
        missing = [name for name in self.keys if name not in found]
        old = [name for name in self.keys if name in found and found[name] != self.keys[name]]
        if missing:
            wrong.append(f"{len(missing)} of {len(self.keys)} acknowledged keys are missing")
        if old:
            wrong.append(f"{len(old)} of {len(self.keys)} acknowledged keys have an old value")
        return wrong + self._audit_tokens(nodes, timeout)

    def _audit_tokens(self, nodes, timeout):
        wrong = []
        for name in ("vault", "probe"):
            code, out, _ = nodes.run_client("lock", name, "--try", "--ttl", "10s", "--timeout", timeout, "--",
                                     "printenv", "CONCLAVE_TOKEN")
            if code != 0 or not out.strip().isdigit():
                continue
            token = int(out)
            if name == "vault":
                wrong.append(f"the lock was granted twice, with tokens {self.token} and {token}")
            if token <= self.highest:
                wrong.append(f"token {token} was issued after {self.highest}")
            self.highest = max(self.highest, token)
        return wrong


class Trial:
    def __init__(self, build, directory, seed, kind, how):
        self.rng = random.Random(f"{seed}/{kind}/{how}")
        self.nodes = Nodes(build, directory)
        self.acknowledged = Acknowledged()
        self.kind, self.how = kind, how
        # A, B and C above.
        self.other, self.victim, self.away = self.rng.sample(NODES, 3)
        self.mirrored = self.rng.random() < 0.33
        self.older = os.path.join(directory, "older")
        self.result = {"seed": seed, "kind": kind, "how": how, "mirrored": self.mirrored, "wrong": []}

    def run(self):
        try:
            self.nodes.start(*NODES)
            self._prepare()
            self._damage()
            self._look()
            self._repair()
        except (RuntimeError, OSError) as error:
            self.result["failed"] = str(error)
        finally:
            self.nodes.close()
        self._read_logs()
        return self.result

    def _must_lead(self, what):
        if self.nodes.wait(REPAIR_SECONDS, self.nodes.leader) is None:
            raise RuntimeError(f"no leader {what}")

    def _await_start(self, *nodes: int) -> None:
        """Waits until each of these nodes answers, or has refused to start."""
        for node in nodes:
            self.nodes.wait(REPAIR_SECONDS, lambda: self.nodes.exited(node) is not None or node in self.nodes.status())

    def _prepare(self):
        self._must_lead("at the first start")
        count = self.rng.choice((10, 60, 300) if "snapshot" not in self.kind else (150, 300))
        names = [f"t/{number}" for number in range(count)]
        for _ in range(self.rng.randint(1, 4) if "snapshot" in self.kind else 1):  # before, in or after a merge
            self.acknowledged.write(self.nodes, names, 400)
        target = self.away if self.mirrored else self.victim
        if self.how == "older":
            self.nodes.stop(target)
            shutil.copytree(self.nodes.data(target), self.older)
            self.nodes.start(target)
            self._must_lead("after a restart")
        self.nodes.stop(self.away)
        self._must_lead("with two of three nodes")
        self.acknowledged.lock(self.nodes)
        again = self.rng.sample(names, self.rng.choice((3, count // 2, count)))
        self.acknowledged.write(self.nodes, again + ["t/last"], 400)
        time.sleep(self.rng.choice((0, 0.3, 0.6)))  # ticks follow every 0.25 s

    def _damage(self):
        self.nodes.stop(self.other, self.victim, how=self.rng.choice((signal.SIGKILL, signal.SIGTERM)))
        if self.mirrored:
            self.victim, self.away = self.away, self.victim
        sources = {"other": self.nodes.data(self.other), "older": self.older}
        self.log_start = len(self.nodes.log(self.victim))
        self.result["done"] = damage(self.nodes.data(self.victim), self.kind, self.how, sources, self.rng)

    def _look(self):
        """Two nodes run, one of them damaged. They must give right answers or none."""
        self.nodes.start(self.victim, self.away)
        self._await_start(self.victim, self.away)
        self.nodes.wait(LOOK_SECONDS, self.nodes.leader)
        self._follow_advice()
        wrong = self.acknowledged.audit(self.nodes, "400ms")
        self.result["two"] = "waits" if wrong is None else "serves"
        # The node must explain why there is no leader. A slow answer on a busy machine needs no explanation.
        self.result["leaderless"] = wrong is None and self.nodes.leader() is None
        self._add(wrong or [], "with two nodes")
        if wrong == []:
            self.acknowledged.write(self.nodes, ["t/meanwhile"], 20)

    def _follow_advice(self):
        """If the node refuses to start because of another node's file, removes that file, as its message says."""
        while self.nodes.exited(self.victim) is not None:
            self.result["refused"] = True
            said = self.nodes.log(self.victim, self.log_start).strip().splitlines()[-1]
            foreign = FOREIGN.search(said)
            if not foreign or not os.path.exists(os.path.join(self.nodes.data(self.victim), foreign[1])):
                return
            os.unlink(os.path.join(self.nodes.data(self.victim), foreign[1]))
            self.nodes.start(self.victim)
            self._await_start(self.victim)
            self.nodes.wait(LOOK_SECONDS, lambda: self.nodes.leader() or self.nodes.exited(self.victim) is not None)

    def _repair(self):
        self.nodes.start(self.other)
        start = time.monotonic()
        wrong = None
        while wrong is None and time.monotonic() - start < REPAIR_SECONDS:
            wrong = self.acknowledged.audit(self.nodes, "2s")
        self.result["seconds"] = round(time.monotonic() - start, 1)
        if wrong is None:
            wrong = [f"no answer within {REPAIR_SECONDS} s"]
        self._add(wrong, "with all nodes")
        if self.nodes.exited(self.victim) is not None:
            self.result["end"] = "refuses"
        elif self.nodes.wait(REPAIR_SECONDS, self._all_equal) is None:
            self.result["end"] = "stays behind"
            self._add([f"node {self.victim} has not recovered after {REPAIR_SECONDS} s"], "with all nodes")
        else:
            self.result["end"] = "repaired"
        for node in (self.other, self.away):
            if self.nodes.exited(node) is not None:
                self._add([f"node {node}, whose disk is not damaged, has stopped"], "at the end")

    def _all_equal(self):
        status = self.nodes.status().values()
        return (len(status) == len(NODES) and not any(node["recovering"] for node in status) and
                len({(node["applied"], node["state_hash"]) for node in status}) == 1)

    def _read_logs(self):
        log = self.nodes.log(self.victim, getattr(self, "log_start", 0))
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
