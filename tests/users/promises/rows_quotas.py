"""docs/operating/roles.md: quotas contain an identity, and delay nobody else."""
import time

from doors import Full, Library, Redis
from table import raises, row


@row(quick=True)
def keys(case):
    door = case.door(quota="keys=1")
    door.put(case.mine + "one", "1")
    with raises(Full):
        door.put(case.mine + "two", "2")
    door.delete(case.mine + "one")
    door.put(case.mine + "two", "2")


@row()
def bytes_of_keys(case):
    door = case.door(quota="bytes=5000")
    door.put(case.mine + "one", "x" * 4000)
    with raises(Full):
        door.put(case.mine + "two", "x" * 4000)
    door.put(case.mine + "one", "smaller")
    door.put(case.mine + "two", "x" * 4000)


@row()
def leases(case):
    door = case.door(quota="leases=1")
    lease = door.grant()
    with raises(Full):
        door.grant()
    door.renew(lease)
    door.end_lease(lease)
    door.grant()


@row(only=Library)  # the locks of the other doors are keys
def claims(case):
    door = case.door(quota="claims=1")
    door.lock(case.mine + "one")
    with raises(Full):
        door.lock(case.mine + "two")


@row(only=lambda kind: kind.uses_gateway)  # a handle of the command line does not outlast its command
def sessions(case):
    first = case.door(quota="sessions=1")
    first.put(case.mine + "key", "1")
    with raises(Full):
        case.open(case.credentials(first.user.name)).put(case.mine + "key", "2")


@row()
def watches(case):
    door = case.door(quota="watches=2")
    with raises(Full):
        streams = [door.watch(f"{case.mine}{number}") for number in range(3)]
        assert isinstance(door, Library), "the third watch was created"
        streams[2].next()  # a native watch ends when it has to wait


@row(only=lambda kind: kind.uses_gateway)  # see above
def requests(case):
    door = case.door(quota="requests=20")
    door.put(case.mine + "key", "1")
    began = time.monotonic()
    for _ in range(80):
        (door.get if isinstance(door, Redis) else door.get_stale)(case.mine + "key")
    assert time.monotonic() - began > 2
