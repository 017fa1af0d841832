#!/usr/bin/env python3
"""The fault-injection trial: clients of each protocol take locks through three gateways, under faults from a seed, and
one checker evaluates what they have recorded. tests/gateway/trial/README.md describes it. It needs root.

Exit status: 0 passed, 1 failed, 2 a wrong command line, 77 it cannot run here."""
import argparse
import itertools
import json
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import checker
import report
from faults import FAULTS, LOADS, schedule
from workloads import BUILT_IN, WORKLOADS, PYTHON

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parents[1]))  # it is also run by hand
from bindings import driver  # noqa: E402
from harness.waiting import TimedOut, eventually  # noqa: E402

HOSTS = 1, 2, 3
START_S, TIMEOUT_S, TIMED_TIMEOUT_S = 240, 90, 20  # for progress before the faults, and after them
REST_S = 0.7  # after each step
SKIPPED = 77
LIES = "replies,equivocate,forge,report,commit,macs,chunks,uneven,hide,swap,late,abstain,next-view,clocks,claim,junk"


class ServersEnded(Exception):
    pass


class Servers:
    """Calls the functions of servers.sh."""

    def __init__(self, *arguments, lies=None):
        pipes = dict(stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        mode = dict(CLUSTER_BFT="1", LIES=lies) if lies else {}
        self.process = subprocess.Popen([HERE / "servers.sh", *arguments], env={**os.environ, **mode}, **pipes)

    def __call__(self, *words):
        try:
            self.process.stdin.write("\t".join(map(str, words)).encode() + b"\n")
        except BrokenPipeError:
            raise ServersEnded from None
        if not (answer := self.process.stdout.readline()):
            raise ServersEnded
        return answer.decode().strip()

    def close(self):
        """Ends all processes, and returns the script's exit status."""
        self.process.stdin.close()
        return self.process.wait()


class History:
    """The events in a folder: trial.events, and WORKLOAD.CLIENT.events. Each line is one in JSON."""

    def __init__(self, folder):
        self.folder, self.events, self.offsets = folder, [], {}

    def record(self, **event):
        event = dict(t=time.monotonic(), **event)
        with open(self.folder / "trial.events", "a") as file:
            print(json.dumps(event), file=file)
        return event

    def read(self):
        for path in self.folder.glob("*.events"):
            workload, _, client = path.stem.partition(".")
            with open(path, "rb") as file:
                file.seek(self.offsets.get(path, 0))
                lines = [line for line in file if line.endswith(b"\n")]
            self.offsets[path] = self.offsets.get(path, 0) + sum(map(len, lines))
            self.events += [
                dict(json.loads(line), **dict(workload=workload, client=int(client)) if client else {})
                for line in lines
            ]
        return self.events


class Trial:
    def __init__(self, options, servers, history):
        self.options, self.servers, self.history = options, servers, history
        self.places = dict(build=options.build, clients=HERE / "clients", cache=servers("clients_cache"))
        self.drivers = {}  # the command of each workload that has one

    def available_workloads(self):
        for name in self.options.workloads:
            workload = WORKLOADS[name]
            if workload.installed and not Path(workload.installed.format(**self.places)).exists():
                say(f"SKIPPED: the workload {name}: its client is missing; tests/gateway/clients/install installs it")
                continue
            try:
                if workload.language:
                    self.drivers[name] = driver.build(self.options.build, workload.language)
            except driver.Skipped as reason:
                say(f"SKIPPED: the workload {name}: {reason}")
                continue
            yield name

    def start_client(self, name, host, command):
        words = [word.format(**self.places) for word in command.split()]
        self.servers("client_start", name, host, *words, *self.drivers.get(name, []))

    def await_progress(self, timeout_s):
        calm = self.history.record(event="calm", timeout=timeout_s)
        try:
            return eventually(lambda: not checker.without_progress(self.history.read(), calm), "", timeout_s, 0.2)
        except TimedOut:
            return False  # the checker reports it

    def start_workloads(self, names):
        for name, host in itertools.product(names, HOSTS):
            workload = WORKLOADS[name]
            self.history.record(event="started", workload=name, client=host, goal=workload.goal, renews=workload.renews)
            self.start_client(name, host, workload.command)
        return self.await_progress(START_S)

    def take_step(self, step):
        host = step.number % 3 + 1  # the load's: not that of a gateway with a fault
        has_client = step.load not in ("certificates", "no_load")
        if has_client:
            self.start_client(step.load, host, f"{PYTHON}loads.py {step.load} {self.options.history}")
        fault = FAULTS[step.fault][0](self.servers, step.number)
        event, since = next(fault), time.monotonic()
        if step.load == "certificates":
            self.servers("renew_certificates")
        time.sleep(step.seconds)
        if event:
            self.history.record(**event, since=since)
        next(fault, None)
        self.servers("settle")
        time.sleep(REST_S)
        if has_client:
            self.servers("client_end", step.load, host)

    def run(self, workloads):
        options = self.options
        self.servers("set_up", options.history, options.nodes or options.build, *(options.gateways * 3)[:3])
        begin = time.monotonic()
        # While a dozen JVMs start, a small machine can't renew a lease in time.
        renewing = [name for name in workloads if WORKLOADS[name].renews]
        others_run = self.start_workloads(name for name in workloads if name not in renewing)
        if self.start_workloads(renewing) and others_run:
            for number, step in enumerate(schedule(options.seed, options.faults, options.seconds), 1):
                what = f"{step.fault} {step.number} for {step.seconds} s, with {step.load}"
                say(f"{time.monotonic() - begin:6.1f} s  step {number}: {what}")
                self.history.record(event="fault", step=number, **step._asdict())
                self.take_step(step)
            self.await_progress(TIMED_TIMEOUT_S if options.timed else TIMEOUT_S)
        for name in workloads:
            for host in HOSTS:
                self.servers("client_end", name, host)
        self.servers("servers_end")
        self.history.record(event="ended")


def say(text):
    print(f"  {text}", file=sys.stderr, flush=True)


def names_from(known, **groups):
    def names(text):
        chosen = [name for word in text.split(",") for name in groups.get(word, [word])]
        for name in chosen:
            if name not in known:
                raise argparse.ArgumentTypeError(f"{name!r} is none of {', '.join([*groups, *known])}")
        return list(dict.fromkeys(chosen))

    return names


def build_with(program):
    def build(text):
        if not Path(text, program).exists():
            raise argparse.ArgumentTypeError(f"{text} is not a build that has {program}")
        return Path(text).resolve()

    return build


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add, kinds, with_gateway = parser.add_argument, [*FAULTS, *LOADS], build_with("gateway/program/conclave-gateway")
    add(
        "build",
        type=build_with("tests/gateway/trial/workload_native"),
        help="it has the clients, and by default the servers",
    )
    add("--seed", type=int, default=1, help="chooses the faults, their victims and their lengths (default: 1)")
    add("--seconds", type=int, help="go on with faults for about this long (default: each kind once)")
    add(
        "--workloads",
        type=names_from(WORKLOADS, built_in=BUILT_IN),
        default=list(WORKLOADS),
        help=f"of {', '.join(WORKLOADS)}",
    )
    add("--faults", type=names_from(kinds), default=kinds, help=f"of {', '.join(kinds)}")
    add("--gateways", type=with_gateway, nargs="+", metavar="BUILD", help="of the gateways, or one for each in turn")
    add("--nodes", type=build_with("dataplane/conclaved"), metavar="BUILD", help="of the nodes")
    add("--history", type=int, choices=(4, 16, 64), default=64, help="MiB at each node; loads grow with it")
    add("--adversary", nargs="?", const=LIES, metavar="LIES", help="the Byzantine mode, where a fourth node lies")
    add("--timed", action="store_true", help="check speed too; for a machine that does nothing else")
    add("--strict", action="store_true", help="expect no failures")
    add("--json", action="store_true", help="print the result as JSON")
    add("--keep", action="store_true", help="keep events and logs, also of a trial that passes")
    add("--check", type=Path, metavar="FOLDER", help="only check the events that an earlier trial has kept")
    options = parser.parse_args()
    if options.seconds is not None and options.seconds < 0:
        parser.error("--seconds cannot be negative")
    if options.check and not (options.check / "trial.events").exists():
        parser.error(f"{options.check} has no trial.events")
    options.gateways = options.gateways or [options.build]
    return options


def evaluate(options, events):
    expected = [] if options.strict else report.expected_failures()
    result = report.summarize(events, checker.check(events, options.timed), expected, options.timed)
    print(json.dumps(result) if options.json else "\n".join(report.lines_of(result)), flush=True)
    return 0 if result["passed"] else 1


def conduct(options, history):
    """Returns 0 if the trial has run to its end."""
    servers = Servers(options.build, history.folder, lies=options.adversary)
    try:
        trial = Trial(options, servers, history)
        workloads = list(trial.available_workloads())
        if not workloads:
            say("SKIPPED: no workload is left")
            return SKIPPED
        trial.run(workloads)
        return 0
    except driver.Broken as error:
        say(error)
        return 1
    except (ServersEnded, KeyboardInterrupt):
        return SKIPPED if servers.close() == SKIPPED else 1
    finally:
        servers.close()


def main():
    options = parse_options()
    if options.check:
        return evaluate(options, History(options.check).read())
    history = History(Path(tempfile.mkdtemp(prefix="trial.", dir=options.build)))
    status = conduct(options, history)
    if history.read():
        status = evaluate(options, history.events) or status
    if status == 1 or options.keep:
        say(f"events and logs are in {history.folder}")
        say(f"the same faults again: {shlex.join(sys.argv)}")
    else:
        shutil.rmtree(history.folder)
    return status


if __name__ == "__main__":
    sys.exit(main())
