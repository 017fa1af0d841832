"""Watches and observers."""
from assertions import check_backlog, equal, expect, refused
from case import HOUR_MS, TIMEOUT_MS, case, lock, next_event
from cases_faults import short_timeout_client
from driver import TIMEOUT_S, Refused
from harness.faults import paused
from harness.waiting import eventually


@case()
def watch_of_keys(scene):
    client, key = scene.client(), scene.name("key").encode() + b"\x00\xff"
    old = client.put(key=key, value="old")
    one = client.watch(key=key, start=old.revision + 1)
    present = client.watch(key=scene.name(), is_prefix=True, present=True)
    past = client.watch(key=key, start=old.revision)
    for watch in present, past:
        expect(next_event(client, watch), what="put", key=key, value=b"old", revision=old.revision)
    expect(client.next(watch=one, wait_ms=0), found=False)
    expect(client.next(watch=one, wait_ms=20), found=False)

    longer = client.put(key=key + b"/longer", value="")
    new = client.put(key=key, value=b"new\x00")
    client.delete(key=key)
    expect(next_event(client, present), key=key + b"/longer", value=b"", revision=longer.revision)
    for watch in one, present, past:
        expect(next_event(client, watch), what="put", key=key, value=b"new\x00", revision=new.revision)
        expect(next_event(client, watch), what="deleted", key=key)


@case()
def watch_from_now_until_its_end(scene):
    client, key = scene.client(), scene.name("key")
    watch = client.watch(key=key)
    for _ in range(1000):  # "now" is exact only to half a round trip
        revision = client.put(key=key, value="").revision
        if (event := client.next(watch=watch, wait_ms=50)).found:
            break
    assert expect(event, found=True, what="put").revision <= revision
    while event.revision < revision:
        event = next_event(client, watch)

    waiting = client.start("next", watch=watch, wait_ms=HOUR_MS)
    client.get(key=key)  # gives it the time to begin
    client.unwatch(watch=watch)
    assert_ended(waiting)


def assert_ended(call):
    """Of a `next`. Languages differ in whether the end of a watch is an error."""
    try:
        expect(call.answer(), found=False)
    except Refused as error:
        assert error.kind in ("closed", "cancelled"), error


@case()
def watches_of_other_spaces(scene):
    client, name = scene.client(), scene.name("name")
    start = client.put(key=name, value="").revision
    locks, leaders, decided = (client.watch(key=name, space=s, start=start) for s in ("lock", "election", "decision"))
    hold = lock(client, name)
    client.release(hold=hold)
    leader = client.elect(name=name, value="first", ttl_ms=HOUR_MS)
    client.proclaim(hold=leader, value="second")
    client.decide(name=name, value="yes")
    expect(next_event(client, locks), what="granted", key=name.encode(), token=hold.token)
    expect(next_event(client, locks), what="released", token=hold.token)
    expect(next_event(client, leaders), what="granted", token=leader.token, value=b"first")
    expect(next_event(client, leaders), what="proclaimed", token=leader.token, value=b"second")
    expect(next_event(client, decided), what="decided", value=b"yes")


@case(clusters=("open",), short="groups", alone=True)
def watch_that_is_read_never_pauses(scene):
    """It gets more than the 4 MiB that may be unread."""
    client, key, value = scene.client(), scene.name("key"), bytes(500_000)
    watch = client.watch(key=key, start=client.put(key=scene.name("start"), value="").revision)
    for _ in range(11):
        revision = client.put(key=key, value=value).revision
        assert expect(next_event(client, watch), revision=revision).value == value


@case(clusters=("open",), short="", alone=True)
def unread_watch_is_bounded(scene):
    """A watch that pauses falls behind the nodes' history of 4 MiB. What it reports until then was in memory."""
    client, batch, batches = scene.client(), 200, 100
    start = client.put(key=scene.name("start"), value="").revision
    unread = client.watch(key=scene.name("data/"), is_prefix=True, start=start)
    ticks = client.watch(key=scene.name("tick"), start=start)
    for first in range(0, batch * batches, batch):
        puts = [dict(kind="put", key=scene.name(f"data/{i:03}"), value=f"{first + i:1000}") for i in range(batch)]
        client.commit(conditions=[], success=puts)
        # The other watch goes on, and waiting for it lets the unread one keep up for as long as it wants to.
        revision = client.put(key=scene.name("tick"), value="").revision
        expect(next_event(client, ticks), revision=revision)
    numbers = []
    with refused("compacted", "compacted"):
        while len(numbers) < batch * batches:
            numbers.append(int(next_event(client, unread).value))
    check_backlog(numbers, most=12_000)  # Python keeps 10,000 events, and the others 4 MiB


@case(clusters=("open",), short="")
def too_many_watches(scene):
    client = scene.client()
    watches = [client.watch(key=scene.name("key")) for _ in range(1024)]
    with refused("full", "limit"):
        client.watch(key=scene.name("key"))
    client.unwatch(watch=watches[0])
    client.watch(key=scene.name("key"))


def next_leaders(client, observer, count=1):
    return [(event.token, event.value) for event in (next_event(client, observer) for _ in range(count))]


NOBODY = 0, b""


@case()
def observer(scene):
    client, name = scene.client(), scene.name("election")
    early = client.observe(name=name, require_quorum=True)
    equal(next_leaders(client, early), [NOBODY])
    first = client.elect(name=name, value="first", ttl_ms=HOUR_MS)
    late = client.observe(name=name)
    for each in early, late:
        equal(next_leaders(client, each), [(first.token, b"first")])
    expect(client.next(watch=early, wait_ms=1200), found=False)  # beyond a check of the quorum

    client.proclaim(hold=first, value="moved")
    candidate = client.start("elect", name=name, value="second", ttl_ms=HOUR_MS)
    client.release(hold=first)
    second = candidate.answer()
    client.release(hold=second)
    for each in early, late:
        equal(next_leaders(client, each, 4), [(first.token, b"moved"), NOBODY, (second.token, b"second"), NOBODY])
        expect(client.next(watch=each, wait_ms=20), found=False)
    waiting = client.start("next", watch=late, wait_ms=HOUR_MS)
    client.get(key=name)  # gives it the time to begin
    client.unwatch(watch=late)
    assert_ended(waiting)


def is_forgotten(client, election, revision):
    watch = client.watch(key=election, space="election", start=revision)
    return client.start("next", watch=watch, wait_ms=TIMEOUT_MS).answer_or_error().get("error") == "compacted"


@case(clusters=("secure", "bft"), short="secure", together=True)
def observers_outlast_faults(scene):
    """First the cluster's leader dies. Then the followers sleep until the nodes' history of 4 MiB has wrapped."""
    client, name = scene.client(scene.own_driver()), scene.name("election")
    followers = [scene.client(scene.own_driver(language)) for language in scene.languages]
    observers = [(follower, follower.observe(name=name)) for follower in followers]

    def all_see(*leaders):
        for follower, each in observers:
            equal(next_leaders(follower, each, len(leaders)), list(leaders))

    all_see(NOBODY)
    leader = client.elect(name=name, value="before", ttl_ms=HOUR_MS)
    with scene.cluster.without_leader():
        client.proclaim(hold=leader, value="after")
        all_see((leader.token, b"before"), (leader.token, b"after"))

    with paused(*(follower.driver.process for follower in followers)):
        client.release(hold=leader)
        client.release(hold=client.elect(name=name, value="forgotten", ttl_ms=HOUR_MS))
        leader = client.elect(name=name, value="present", ttl_ms=HOUR_MS)
        for _ in range(11):
            client.put(key=scene.name("filler"), value=bytes(500_000))
        eventually(lambda: is_forgotten(client, name, leader.token), "the history of each node to wrap", TIMEOUT_S)
    for follower, each in observers:
        seen = next_leaders(follower, each)
        while seen[-1] != (leader.token, b"present"):  # an answer may have waited in its socket
            seen += next_leaders(follower, each)
        assert all(before != after for before, after in zip(seen, seen[1:])), seen
    client.release(hold=leader)
    all_see(NOBODY)


def next_known(client, observer):
    """On a busy machine, a short timeout can pass at any time."""
    while not (state := next_event(client, observer)).known:
        pass
    return state


@case(short="groups", together=True)
def watches_require_a_quorum(scene):
    """The node that goes on still answers the watches. Without the option, an observer says that it does not know."""
    name, strict, lenient, observers = scene.name("name"), [], [], []
    candidate, election = scene.client(scene.own_driver()), scene.name("election")
    leader = candidate.elect(name=election, value="here", ttl_ms=HOUR_MS)
    for client in (short_timeout_client(scene, scene.own_driver(language)) for language in scene.languages):
        options = dict(key=name, require_quorum=True)
        strict += [(client, client.watch(**options)), (client, client.watch(space="election", **options))]
        strict.append((client, client.observe(name=name, require_quorum=True)))
        lenient.append((client, client.watch(key=name)))
        observers.append((client, client.observe(name=election)))
        expect(next_known(*observers[-1]), token=leader.token)
    with scene.cluster.paused(running=1):
        for client, watch in strict:
            with refused("unavailable", "timeout"):
                equal(next_leaders(client, watch), [NOBODY])  # only an observer gets this far
                next_event(client, watch)
        for client, each in observers:
            expect(next_event(client, each), known=False, token=0, value=b"")
    for client, each in observers:
        expect(next_known(client, each), token=leader.token, value=b"here")
    revision = scene.client(client.driver).put(key=name, value="").revision
    for client, watch in lenient:
        expect(next_event(client, watch), revision=revision)
