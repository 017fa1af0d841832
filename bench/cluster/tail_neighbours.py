"""The work that ./scripts/bench tail runs beside its load. Each kind is repeated until the measurement ends."""
import subprocess
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from threading import Event

from local_cluster import Failure, LocalCluster
from programs import free_address

LOOK_S = 0.05
# Does its work once, or less if the event is set.
Neighbour = Callable[[LocalCluster, Event], None]


def run(cluster: LocalCluster, stop: Event, program: str, *arguments: str, last_words: str | None = None) -> None:
    """Runs a program until it ends, or logs its last words."""
    log = cluster.folder / "neighbour.log"
    command = [str(cluster.build / program), *arguments]
    with log.open("w") as errors, subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=errors) as process:
        while not stop.wait(LOOK_S) and process.poll() is None:
            if last_words is not None and last_words in log.read_text():
                break
        if process.poll():
            raise Failure(f"{program} has failed: {log.read_text()[-500:]}")
        process.kill()


def rest(_: LocalCluster, stop: Event) -> None:
    stop.wait()


def take_snapshot(cluster: LocalCluster, stop: Event) -> None:
    """In memory, the leader writes all keys. A durable one writes those that have changed."""
    run(cluster, stop, "bench/snapshot", cluster.endpoints)
    stop.wait(0.2)


def save_backup(cluster: LocalCluster, stop: Event) -> None:
    run(cluster, stop, "client/conclave", "snapshot", "save", "-", "-e", cluster.endpoints, "--timeout", "1m")


def load_gateway(cluster: LocalCluster, stop: Event) -> None:
    run(cluster, stop, "gateway/program/conclave-gateway", "--endpoints", cluster.endpoints, "--listen", free_address(),
        last_words="the mirror has")


def list_keys(cluster: LocalCluster, stop: Event) -> None:
    run(cluster, stop, "client/conclave", "get", "--prefix", "-e", cluster.endpoints, "--timeout", "1m")


ALONE = "nothing"
NEIGHBOURS: dict[str, Neighbour] = {ALONE: rest, "snapshots": take_snapshot, "backups": save_backup,
                                    "a loading gateway": load_gateway, "a list of all keys": list_keys}


@contextmanager
def beside(neighbour: Neighbour, cluster: LocalCluster) -> Iterator[None]:
    stop = Event()

    def repeat() -> None:
        while not stop.is_set():
            neighbour(cluster, stop)

    with ThreadPoolExecutor() as pool:
        work = pool.submit(repeat)
        try:
            yield
        finally:
            stop.set()
        work.result()
