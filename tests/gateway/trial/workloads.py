"""All workloads: each is a protocol with a client library. tests/gateway/trial/README.md says how to add one.

In a command or a path, {build} is the build, {clients} the folder of that name, and {cache} that of
tests/gateway/clients/install."""
from typing import NamedTuple

PYTHON = "python3 {clients}/"
JAVA = "java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dorg.slf4j.simpleLogger.defaultLogLevel=warn --class-path"
REDISSON = JAVA + " {cache}/trial/java:{cache}/redisson/* RedissonLocks"
CURATOR = JAVA + " {cache}/trial/java:{cache}/zookeeper/* CuratorLocks"
LANGUAGES = "cpp", "rust", "java", "go"


class Workload(NamedTuple):
    command: str  # of one client
    goal: str = "acquired"  # the event that is progress
    installed: str = ""  # a file that exists if tests/gateway/clients/install has installed its client
    renews: bool = False  # see the event `started` in checker.py
    language: str = ""  # the trial builds its driver of the conformance test, and adds that to the command


WORKLOADS = {
    "c": Workload("{build}/tests/gateway/trial/workload_native"),
    "c_kept": Workload("{build}/tests/gateway/trial/workload_native kept"),
    "python": Workload(PYTHON + "native.py"),
    **{name: Workload(PYTHON + "binding.py", language=name) for name in LANGUAGES},
    "etcd_lock": Workload(PYTHON + "etcd_lock.py"),
    "etcd_lease": Workload(PYTHON + "etcd_lease.py", goal="promised", renews=True),
    "etcd_watch": Workload(PYTHON + "etcd_watch.py", goal="saw"),
    "etcd_health": Workload(PYTHON + "health.py etcd", goal="healthy"),
    "redis_set_nx": Workload(PYTHON + "redis_locks.py set_nx"),
    "redis_time": Workload(PYTHON + "redis_locks.py by_time"),
    "redis_subscribers": Workload(PYTHON + "redis_locks.py by_subscribers"),
    "redis_health": Workload(PYTHON + "health.py redis", goal="healthy"),
    "zookeeper_lock": Workload(PYTHON + "zookeeper.py lock"),
    "zookeeper_session": Workload(PYTHON + "zookeeper.py session", goal="promised", renews=True),
    "consul_session": Workload(PYTHON + "consul_session.py", goal="promised", renews=True),
    "consul_lock": Workload("{cache}/trial/consul_lock", installed="{cache}/trial/consul_lock"),
    "clientv3_mutex": Workload("{cache}/trial/clientv3 mutex", installed="{cache}/trial/clientv3"),
    "clientv3_election": Workload("{cache}/trial/clientv3 election", installed="{cache}/trial/clientv3"),
    "redisson_lock": Workload(REDISSON + " lock", installed="{cache}/trial/java/RedissonLocks.class"),
    "redisson_read_write": Workload(REDISSON + " read_write", installed="{cache}/trial/java/RedissonLocks.class"),
    "curator_lock": Workload(CURATOR + " lock", installed="{cache}/trial/java/CuratorLocks.class"),
    "curator_latch": Workload(CURATOR + " latch", installed="{cache}/trial/java/CuratorLocks.class"),
    "symfony": Workload(
        "{cache}/php/bin/php {clients}/symfony.php {cache}/symfony", installed="{cache}/symfony/packages"
    ),
    "portalocker": Workload(
        "{cache}/portalocker/bin/python {clients}/portalocker_lock.py", installed="{cache}/portalocker/requirements.txt"
    ),
}
BUILT_IN = [name for name, workload in WORKLOADS.items() if not workload.installed and not workload.language]
