"""The measurements of ./scripts/bench redis: the same clients with one Redis that syncs each write, and with a gateway.
Native clients use a second cluster, which has no gateway. Idle nodes poll for a while, so those that are not
measured are frozen."""
import argparse
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from statistics import median
from typing import Any

from local_cluster import LocalCluster
from programs import first_answer, measuring, new_cluster, new_gateway, output, parse_options, running
from side_by_side import Figures, SideBySide, print_rows, print_targets, ratio

SYSTEMS = ("redis", "gateway", "native")
LOCK = ("-r", "2000000000", "SET", "lock:__rand_int__", "owner", "NX", "PX", "200")
SCRIPT = "redis.call('hincrby', KEYS[1], 'owner', 1) return redis.call('pexpire', KEYS[1], 30000)"
# Arguments of redis-benchmark, which has 50 connections. All but GET write each time.
RATES = {
    "SET NX PX": LOCK,
    "SET NX PX, pipelines of 16": ("-P", "16", *LOCK),
    "SET": ("-r", "10000", "-t", "set"),
    "INCR of one key": ("-t", "incr"),
    "a script that locks": ("-r", "10000", "EVAL", SCRIPT, "1", "hash:__rand_int__"),
    "GET": ("-r", "10000", "-t", "get"),
}
WARM_UP_REQUESTS = 10000
TARGET_US = 60


def address_options(address: str) -> tuple[str, ...]:
    host, port = address.split(":")
    return "-h", host, "-p", port


def wait_until_serving(address: str) -> None:
    first_answer(lambda: output("redis-cli", "-e", *address_options(address), "DBSIZE"))


class Measurements(SideBySide):
    def __init__(self, options: argparse.Namespace, addresses: dict[str, str], **clusters: LocalCluster) -> None:
        super().__init__(options, addresses)
        self.clusters = clusters

    def rate(self, row: str, system: str) -> float:
        def run(total: int) -> float:
            text = output(
                "redis-benchmark", *address_options(self.addresses[system]), "--csv", "-n", total, *RATES[row]
            )
            return float(text.splitlines()[-1].split('","')[1])

        return self.timed(row, system, run, WARM_UP_REQUESTS, least=1000)

    def locks(self, system: str, *arguments: object) -> Any:
        return self.load("conclave" if system == "native" else "redis", system, *arguments)

    @contextmanager
    def awake(self, system: str) -> Iterator[None]:
        with ExitStack() as stack:
            if system in self.clusters:
                stack.enter_context(self.clusters[system].running())
                self.clusters[system].settled_leader()
            if system == "gateway":
                wait_until_serving(self.addresses[system])
            yield

    def beside_endless_script(self, row: str, system: str) -> float:
        script = "redis-cli", *address_options(self.addresses[system]), "-r", "10000", "EVAL", "while 1 do end", "0"
        with running(*script, stdout=subprocess.DEVNULL):
            return float(self.locks(system, "--connections", 1)["first"]["max_us"])

    def take_round(self) -> None:
        self.take("one lock", lambda _, system: self.locks(system, "--connections", 1)["first"]["p50_us"], *SYSTEMS)
        self.take("lock and unlock", lambda _, system: self.locks(system, "-c", 256)["achieved"], *SYSTEMS)
        self.take("delay", self.beside_endless_script, "gateway")
        for row in RATES:
            self.take(row, self.rate, "redis", "gateway")


def compare(options: argparse.Namespace) -> Figures:
    with ExitStack() as stack:
        served, native = (stack.enter_context(new_cluster(options, {"keys": 200_000})) for _ in range(2))
        gateway = stack.enter_context(new_gateway(served, "--listen", "off", "--redis-listen"))
        wait_until_serving(gateway)
        addresses = {"redis": options.peer, "gateway": gateway, "native": native.endpoints}
        for cluster in served, native:
            with cluster.running():
                cluster.check_alive()
        return Measurements(options, addresses, gateway=served, native=native).take_all()


def report(figures: Figures) -> None:
    print("\n  Median (lowest - highest). `native` is Conclave's own protocol. Upper case is redis-benchmark.")
    print_rows(figures, SYSTEMS, "per second", [*RATES, "lock and unlock"])
    print_rows(figures, SYSTEMS, "microseconds", ["one lock"])
    print(f"\n  The longest lock beside endless scripts took {max(figures['delay', 'gateway']) / 1000:.0f} ms.")
    extra = median(a - b for a, b in zip(figures["one lock", "gateway"], figures["one lock", "native"]))
    times = ratio(figures, "SET NX PX", "gateway", "redis")
    targets = (
        (f"one lock: at most {TARGET_US} us above native", f"{extra:.0f} us", extra <= TARGET_US),
        ("SET NX PX: at least the rate of Redis", f"{times:.2f} times", times >= 1),
    )
    print_targets(targets)


def main() -> None:
    options = parse_options(only="disk", rounds=5, seconds=1)
    with measuring():
        report(compare(options))


if __name__ == "__main__":
    main()
