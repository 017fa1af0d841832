"""The measurements of ./scripts/bench etcd: the same clients with etcd, with a gateway, and with a server that answers
at once. Native clients use a second cluster, which has no gateway."""
import argparse
import json
import re
import subprocess
import time
from collections import defaultdict
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

from etcd_report import report
from local_cluster import PATIENCE_S, Failure
from programs import free_address, measuring, new_cluster, output, running

MANY = "--conns 10 --clients 100"
KEYS = "--key-space-size 10000 --val-size 256"
# Arguments of etcd's benchmark tool.
RATES = {
    "put": f"put {MANY} {KEYS}",
    "range": f"range latency {MANY}",
    "txn-put": f"txn-put {MANY} {KEYS} --txn-ops 4",
    "stm": "stm --conns 10 --clients 20 --keys 100 --keys-per-txn 2",
    "lease-keepalive": f"lease-keepalive {MANY}",
}
INSTANT_RATES = ("put", "range", "txn-put")  # the others need replies with a meaning
WARM_UP_REQUESTS = 2000
STEADY_RATE = 5000  # of the native puts beside large values


def count_keys(address):
    """Waits until the gateway serves."""
    deadline = time.monotonic() + PATIENCE_S
    everything = b'{"key": "AA==", "range_end": "AA==", "count_only": true}'
    while time.monotonic() < deadline:
        with suppress(OSError):
            with build_opener(ProxyHandler({})).open(f"http://{address}/v3/kv/range", everything, PATIENCE_S) as reply:
                return int(json.load(reply).get("count", 0))
        time.sleep(0.01)
    raise Failure(f"the gateway did not answer within {PATIENCE_S} s")


@contextmanager
def new_gateway(cluster):
    address = free_address()
    program = cluster.build / "gateway/program/conclave-gateway"
    with running(program, "--endpoints", cluster.endpoints, "--listen", address, stderr=subprocess.DEVNULL):
        yield address


class Measurements:
    def __init__(self, options, addresses, native):
        self.options, self.addresses, self.native = options, addresses, native
        self.figures = defaultdict(list)  # for each row and system, one in each round
        self.totals = {}

    def tool(self, system, arguments):
        program = self.options.tools / "benchmark"
        return output(program, "--endpoints", self.addresses[system], "--precise", *arguments.split())

    def rate(self, row, system):
        """The tool takes a number of requests, so a first run finds out how many fit into the time."""

        def run(total):
            return float(re.findall(r"Requests/sec:\s*([\d.]+)", self.tool(system, f"{RATES[row]} --total {total}"))[0])

        if (row, system) not in self.totals:
            self.totals[row, system] = max(100, int(run(WARM_UP_REQUESTS) * self.options.seconds))
        return run(self.totals[row, system])

    def watch_latency(self, _, system):
        """The tool counts from the reply to a put, and counts an earlier event as 0. So add the put itself."""
        text = self.tool(system, f"watch-latency --put-rate 100 --put-total {100 + int(100 * self.options.seconds)}")
        return sum(map(float, re.findall(r"Average:\s*([\d.e-]+)", text))) * 1e6

    def latency(self, row, system):
        program = self.options.tools / "latency"
        return float(output(program, self.addresses[system], row.split()[1], f"{self.options.seconds}s"))

    def load(self, *arguments):
        program = self.options.build / "bench/load"
        times = ("--warm", 0.2, "--seconds", self.options.seconds)
        return json.loads(output(program, "-d", "conclave", "-e", self.native, "-w", "json", *times, *arguments))

    def native_p99(self, _, system):
        with ExitStack() as stack:
            if system == "beside large values":
                program = self.options.build / "bench/large"
                stack.enter_context(running(program, self.native, stdout=subprocess.PIPE)).stdout.readline()
            return self.load("-m", "put", "-c", 256, "-r", STEADY_RATE)["first"]["p99_us"]

    def take_round(self, number):
        def take(row, measure, *systems):
            for system in systems[:: -1 if number % 2 else 1]:
                self.figures[row, system].append(measure(row, system))

        floor = output(self.options.build / "bench/floor_disk", self.options.build, "-n", 500, "-w", "json")
        self.figures["synced write", "disk"].append(json.loads(floor)["three_writers"]["p50_us"])
        take("one put", self.latency, "etcd", "gateway", "instant")
        take("one put", lambda *_: self.load("-m", "put")["first"]["p50_us"], "native")
        take("one lock", self.latency, "etcd", "gateway")
        take("one lock", lambda *_: self.load("-m", "lock")["first"]["p50_us"], "native")
        take("put", lambda *_: self.load("-m", "put", "-c", 100)["achieved"], "native")
        for row in RATES:
            take(row, self.rate, "etcd", "gateway", *["instant"] * (row in INSTANT_RATES))
        take("watch-latency", self.watch_latency, "etcd", "gateway")
        take("native p99", self.native_p99, "alone", "beside large values")


def compare(options):
    with ExitStack() as stack:
        gateway = stack.enter_context(new_gateway(stack.enter_context(new_cluster(options, {}))))
        addresses = {"etcd": options.etcd, "gateway": gateway, "instant": free_address()}
        stack.enter_context(running(options.tools / "instant", addresses["instant"]))
        measurements = Measurements(options, addresses, stack.enter_context(new_cluster(options, {})).endpoints)
        count_keys(gateway)
        for number in range(options.rounds):
            print(f"  round {number + 1} of {options.rounds}", flush=True)
            measurements.take_round(number)
        return measurements.figures


def seconds_to_load(options):
    with new_cluster(options, {"keys": options.keys + 1000, "pieces": options.keys + 1000}) as cluster:
        output(options.build / "bench/growth_client", cluster.endpoints, "keys", options.keys)
        started = time.monotonic()
        with new_gateway(cluster) as gateway:
            if count_keys(gateway) < options.keys:
                raise Failure("the gateway has answered before it had all keys")
            return time.monotonic() - started


def main():
    parser = argparse.ArgumentParser(prog="./scripts/bench etcd")
    parser.add_argument("--etcd")
    parser.add_argument("--tools", type=Path)
    parser.add_argument("--build", type=Path)
    parser.add_argument("--only", default="disk")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=1)
    parser.add_argument("--keys", type=int, default=1_000_000)
    options = parser.parse_args()
    with measuring():
        report(compare(options), options.only)
        print(f"  A gateway loads {options.keys:,} keys in {seconds_to_load(options):.1f} s (target: 10 s for a million).")


if __name__ == "__main__":
    main()
