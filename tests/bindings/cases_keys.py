"""Keys, fenced writes, transactions and decisions."""
import contextlib
import re
from pathlib import Path

from assertions import equal, expect, refused
from case import HOUR_MS, case, lock
from driver import TIMEOUT_S
from harness.waiting import eventually

LARGEST = 1536 * 1024


def put(key, value, **fields):
    return dict(kind="put", key=key, value=value, **fields)


def names_in(listing):
    return [entry.key.decode() for entry in listing.entries]


@case()
def a_lone_caller_receives_its_own_answer(scene):
    client = scene.client(scene.own_driver())
    threads = Path(f"/proc/{client.driver.process.pid}/task")

    def sleeps_of_the_librarys_thread():
        for thread in threads.iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # each command has a thread
                if (status := (thread / "status").read_text()).startswith("Name:\tconclave\n"):
                    return int(re.search(r"^voluntary_ctxt_switches:\s*(\d+)", status, re.MULTILINE)[1])
        raise AssertionError("the driver has no thread of the library")

    def sleeps_through_three_calls():
        """A timer or a slow node can spoil any try. If each answer wakes the thread, all tries fail."""
        before = sleeps_of_the_librarys_thread()
        for _ in range(3):
            client.get(key=scene.name("key"))
        return sleeps_of_the_librarys_thread() == before

    eventually(sleeps_through_three_calls, seconds=TIMEOUT_S)


@case()
def put_get_and_delete(scene):
    client, key = scene.client(), scene.name("key").encode() + b"\x00\xff"
    expect(client.get(key=key), found=False)
    first = expect(client.put(key=key, value=bytes(range(256))), version=1)
    expect(client.get(key=key), found=True, key=key, value=bytes(range(256)), version=1)
    second = expect(client.put(key=key, value=b""), version=2)
    assert second.revision > first.revision
    expect(client.get(key=key), found=True, value=b"", version=2, created=first.revision, modified=second.revision)
    expect(client.delete(key=key), found=True)
    expect(client.delete(key=key), found=False)

    client.put(key=key, value="brief", ttl_ms=50)
    eventually(lambda: not client.get(key=key).found, "the key to expire", TIMEOUT_S)


@case()
def revisions(scene):
    """A key that is deleted and created again has its old version, but not its old revision."""
    client, key = scene.client(), scene.name("key")
    hold = lock(client, scene.name("lock"))
    for value, options in ("small", {}), ("fenced", dict(fence=hold)), ("large" * 300, {}):
        seen = expect(client.put(key=key, value=value, if_revision=0, **options), version=1)
        client.delete(key=key)
        with refused("conflict", "conflict"):
            client.put(key=key, value=value, if_revision=seen.revision, **options)
        expect(client.delete(key=key, if_revision=seen.revision, **options), found=False)
        unseen = expect(client.put(key=key, value="unseen"), version=seen.version)
        for revision in 0, seen.revision:
            with refused("conflict", "conflict"):
                client.put(key=key, value=value, if_revision=revision, **options)
        with refused("conflict", "conflict"):
            client.delete(key=key, if_revision=seen.revision, **options)
        expect(client.get(key=key), value=b"unseen", modified=unseen.revision)
        swapped = expect(client.put(key=key, value=value, if_revision=unseen.revision, **options), version=2)
        expect(client.delete(key=key, if_revision=swapped.revision, **options), found=True)
    with refused("invalid_argument"):
        client.put(key=key, value="", if_revision=1, if_version=1)
    with refused("invalid_argument"):
        client.delete(key=key, if_revision=0)


@case()
def versions(scene):
    client, key = scene.client(), scene.name("key")
    client.put(key=key, value="new", if_version=0)
    for version in 0, 2:
        with refused("conflict", "conflict"):
            client.put(key=key, value="wrong", if_version=version)
    expect(client.put(key=key, value="changed", if_version=1), version=2)
    with refused("conflict", "conflict"):
        client.delete(key=key, if_version=1)
    expect(client.get(key=key), value=b"changed")
    expect(client.delete(key=key, if_version=2), found=True)
    with refused("conflict", "conflict"):
        client.put(key=key, value="wrong", if_version=2)


@case()
def counters_and_sequences(scene):
    client, key, prefix = scene.client(), scene.name("counter"), scene.name("queue/")
    expect(client.add(key=key, addend=1 << 40), sum=1 << 40)
    expect(client.add(key=key, addend=-(1 << 41)), sum=-(1 << 40))
    client.put(key=key, value="no number")
    with refused("mismatch", "mismatch"):
        client.add(key=key, addend=1)

    names = [client.put(key=prefix, value=value, sequential=True).key for value in "abc"]
    equal({len(name) for name in names}, {len(prefix) + 20})
    equal([(each.key, each.value) for each in client.keys(prefix=prefix).entries], list(zip(names, [b"a", b"b", b"c"])))


@case(alone=True)  # it fills the history of watches
def large_values(scene):
    client, key = scene.client(), scene.name("key")
    value = (bytes(range(251)) * LARGEST)[: LARGEST if scene.full else 100_000]
    client.put(key=key, value=value)
    assert client.get(key=key).value == value
    assert client.keys(prefix=key).entries[0].value == value
    assert client.transaction(conditions=[], success=[dict(kind="get", key=key)], failure=[]).results[0].value == value
    client.delete(key=key)


@case()
def lists_of_many_pages(scene):
    client, names = scene.client(), [scene.name(f"list/{number:03}") for number in range(300)]
    written = client.commit(conditions=[], success=[put(name, name * 4) for name in [*names, scene.name("list0")]])
    listing = client.keys(prefix=scene.name("list/"))
    equal(names_in(listing), names)
    for entry in listing.entries:
        expect(entry, value=entry.key * 4, version=1, created=written.revision, modified=written.revision)
    assert written.revision <= listing.revision < client.put(key=scene.name("later"), value="").revision
    equal(names_in(client.scan(key=names[10], end=names[290])), names[10:290])
    equal(client.keys(prefix=scene.name("nothing/")).entries, [])


@case()
def fenced_writes(scene):
    client, key = scene.client(), scene.name("key")
    hold = lock(client, scene.name("lock"))
    writes = [
        lambda: client.put(key=key, value="1", fence=hold),
        lambda: expect(client.add(key=key, addend=2, fence=hold), sum=3),
        lambda: expect(client.delete(key=key, fence=hold), found=True),
        lambda: client.commit(conditions=[dict(kind="held", fence=hold)], success=[put(key, "4")]),
    ]
    for write in writes:
        write()
    with refused("conflict", "conflict"):
        client.put(key=key, value="5", fence=hold, if_version=7)
    client.release(hold=hold)
    for write in writes:
        with refused("lock_lost"):
            write()
    expect(client.get(key=key), value=b"4", version=1)


@case()
def conditions(scene):
    client, key, name = scene.client(), scene.name("keys/a"), scene.name("lock")
    revision = client.put(key=key, value="m").revision
    hold, leader = lock(client, name), client.elect(name=name, value="", ttl_ms=HOUR_MS)
    ended = lock(client, scene.name("ended"))
    client.release(hold=ended)
    whole = dict(kind="unchanged", key=scene.name("keys/"), end=scene.name("keys0"))
    table = [
        (dict(whole, count=1, number=revision), True),
        (dict(whole, count=2, number=revision), False),
        (dict(whole, count=1, number=revision - 1), False),
        (dict(kind="held", fence=hold), True),
        (dict(kind="held", fence=leader), True),
        (dict(kind="held", fence=ended), False),
        (dict(kind="holds", name=name, token=hold.token), True),
        (dict(kind="holds", name=name, token=leader.token), False),
        (dict(kind="leads", name=name, token=leader.token), True),
        (dict(kind="leads", name=name, token=hold.token), False),
    ]
    for kind, field, operands in [
        ("version", "number", (0, 1, 2)),
        ("revision", "number", (revision - 1, revision, revision + 1)),
        ("value", "value", "lmn"),
    ]:
        for relation, truths in {"==": (0, 1, 0), "!=": (1, 0, 1), "<": (0, 0, 1), ">": (1, 0, 0)}.items():
            for operand, truth in zip(operands, truths):
                table.append(({"kind": kind, "key": key, "relation": relation, field: operand}, bool(truth)))
    for condition, truth in table:
        outcome = client.transaction(conditions=[table[0][0], condition], success=[], failure=[])
        equal((condition, outcome.succeeded, outcome.failed), (condition, truth, -1 if truth else 1))


@case()
def actions(scene):
    client = scene.client()
    a, b, c, d, e = map(scene.name, "abcde")
    is_new = [dict(kind="version", key=a, relation="==", number=0)]
    success = [put(a, "1"), dict(kind="add", key=b, addend=-5), dict(kind="get", key=c), dict(kind="delete", key=d)]
    failure = [dict(kind="get", key=a), dict(kind="delete", key=b)]

    first = expect(client.transaction(conditions=is_new, success=success, failure=failure), succeeded=True, changed=2)
    equal([result.found for result in first.results], [True, True, False, False])
    equal((first.results[0].version, first.results[1].sum), (1, -5))
    expect(client.get(key=a), value=b"1", modified=first.revision)
    second = expect(client.transaction(conditions=is_new, success=success, failure=failure), succeeded=False, failed=0)
    equal([result.found for result in second.results], [True, True])
    expect(second.results[0], value=b"1", version=1)

    client.commit(conditions=[], success=[put(name, "") for name in (b, c, d + "/1", d + "/2", e)])
    ranges = [dict(kind="delete_range", key=a, end=c), dict(kind="delete_prefix", key=d)]
    expect(client.transaction(conditions=[], success=ranges, failure=[]), succeeded=True, changed=4)
    equal(names_in(client.keys(prefix=scene.name())), [c, e])
    client.commit(conditions=[], success=[put(e, "brief", ttl_ms=50)])
    eventually(lambda: not client.get(key=e).found, "the key to expire", TIMEOUT_S)


@case(clusters=("open",), alone=True)
def only_its_name_deletes_all_keys(scene):
    client, key = scene.client(), scene.name("key")
    client.commit(conditions=[], success=[put(key, "")])
    for unset in dict(kind="delete_prefix", key=""), dict(kind="delete_range", key="", end=""):
        with refused("invalid_argument"):
            client.commit(conditions=[], success=[unset])
    expect(client.get(key=key), found=True)
    client.commit(conditions=[], success=[dict(kind="delete_all", key="")])
    expect(client.get(key=key), found=False)


@case()
def commits(scene):
    client, key = scene.client(), scene.name("key")
    is_new = dict(kind="version", key=key, relation="==", number=0)
    done = client.commit(conditions=[is_new], success=[put(key, "first")])
    with refused("conflict", "conflict"):
        client.commit(conditions=[is_new], success=[put(key, "second")])
    with refused("lock_lost", "stale_token"):
        client.commit(conditions=[dict(kind="holds", name=key, token=done.revision)], success=[put(key, "third")])
    expect(client.get(key=key), value=b"first", modified=done.revision)


@case()
def decisions(scene):
    client, name = scene.client(), scene.name("decision")
    expect(client.decided(name=name), found=False)
    expect(client.decide(name=name, value=b"yes\x00"), value=b"yes\x00", ours=True)
    expect(client.decide(name=name, value="no"), value=b"yes\x00", ours=False)
    expect(client.decided(name=name), found=True, value=b"yes\x00")
    scene.cluster.conclave("forget", name)
    with refused("compacted", "compacted"):
        client.decide(name=name, value="again")


@case(clusters=("groups",), short="groups")
def names_in_all_groups(scene):
    client, names = scene.client(), [f"{scene.label}/{number}" for number in range(16)]
    holds = [lock(client, name) for name in names]
    for name, hold in zip(names, holds):
        client.put(key=name, value=name, fence=hold)
        equal(scene.cluster.conclave("get", name).strip(), name)
    for call in [
        lambda: lock(client, *names),
        lambda: client.commit(conditions=[], success=[put(name, "") for name in names]),
        lambda: [client.put(key=name, value=name, fence=holds[0]) for name in names],
        lambda: client.watch(key=scene.label, is_prefix=True),
    ]:
        with refused("invalid_argument", "other_group"):
            call()
