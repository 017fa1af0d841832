"""docs/reference/permissions.md: quotas contain an identity, and delay nobody else."""
import hashlib
import select
import time

from frontends import (
    Consul,
    Denied,
    Etcd,
    EtcdWithPassword,
    Full,
    Library,
    Redis,
    RedisConnection,
    RedisWithPassword,
    ZooKeeper,
    ZooKeeperConnection,
    encode,
)
from harness.waiting import eventually
from hog import fill_buffers, fill_connections, in_background, is_served, metric, subscribe
from table import apart_from, at_gateways, raises, row
from world import User


@row(quick=True)
def keys(case):
    frontend = case.frontend(quota=f"keys={case.kind.least_keys}")
    frontend.put(case.mine + "one", "1")
    with raises(Full):
        frontend.put(case.mine + "two", "2")
    frontend.delete(case.mine + "one")
    frontend.put(case.mine + "two", "2")


@row()
def bytes_of_keys(case):
    frontend = case.frontend(quota="bytes=5000")
    frontend.put(case.mine + "one", "x" * 4000)
    with raises(Full):
        frontend.put(case.mine + "two", "x" * 4000)
    frontend.put(case.mine + "one", "smaller")
    frontend.put(case.mine + "two", "x" * 4000)


@row()
def leases(case):
    frontend = case.frontend(quota="leases=1")
    lease = frontend.grant()
    with raises(Full):
        if case.kind is ZooKeeper:
            frontend.lock(case.mine + "lock")  # a further session opens, but can own nothing
        else:
            frontend.grant()
    frontend.renew(lease)
    frontend.end_lease(lease)
    frontend.grant()


@row(only=Library)  # the locks of the other frontends are keys
def claims(case):
    frontend = case.frontend(quota="claims=1")
    frontend.lock(case.mine + "one")
    with raises(Full):
        frontend.lock(case.mine + "two")


@row(only=lambda kind: kind.uses_gateway)  # a handle of the command line does not outlast its command
def sessions(case):
    first = case.frontend(quota="sessions=1")
    first.put(case.mine + "key", "1")
    with raises(Full):
        case.open(case.credentials(first.user.name)).put(case.mine + "key", "2")


@row(only=apart_from(Consul))
def watches(case):
    frontend = case.frontend(quota="watches=2")
    with raises(Full):
        streams = [frontend.watch(f"{case.mine}{number}") for number in range(3)]
        assert isinstance(frontend, Library), "the third watch was created"
        streams[2].next()  # a native watch ends when it has to wait


@row(only=lambda kind: kind.uses_gateway)  # see above
def requests(case):
    frontend = case.frontend(quota="requests=20")
    frontend.put(case.mine + "key", "1")
    began = time.monotonic()
    for _ in range(80):
        (frontend.get if isinstance(frontend, Redis) else frontend.get_stale)(case.mine + "key")
    assert time.monotonic() - began > 2


def once(kind):
    """For a row that chooses its protocols itself."""
    return kind is Redis


def set_quota(case, user, quota=None):
    case.admin("identity", "set", user.name, user.name, "--quota", f"none,{quota}" if quota else "none")


def is_silent(connection):
    return not select.select([connection.socket], [], [], 0)[0]


@row(only=once, quick=True)
def all_credentials_and_protocols_share_watches(case):
    redis = case.frontend(quota="watches=3")
    etcd = Etcd(case, case.credentials(redis.user.name))
    case.cleanups.append(etcd.close)
    subscriber, waiter = RedisConnection(redis), RedisConnection(redis)
    observe = {"name": encode(case.mine + "election", "key")}
    etcd.call("election/campaign", lease=etcd.grant(), **observe)
    assert etcd.post(etcd.new_connection(), "election/observe", observe).readline()
    subscriber("PSUBSCRIBE", "*")
    waiter.send(["BLPOP", case.mine + "list", 0])
    eventually(lambda: "flags=b" in redis.call("CLIENT", "LIST"), "the waiter")
    for operation, *arguments in (
        (etcd.watch, case.mine),
        (lambda: etcd.call("election/observe", **observe),),
        (subscriber, "SUBSCRIBE", case.mine),
        (redis.call, "BLPOP", case.mine + "empty", 0),
    ):
        with raises(Full):
            operation(*arguments)
    assert subscriber("PSUBSCRIBE", "*") == ["psubscribe", "*", 1]
    redis.call("RPUSH", case.mine + "list", "x")
    assert waiter.read()[1] == "x"
    subscriber("PUNSUBSCRIBE")
    etcd.close()
    eventually(lambda: is_served(subscribe, subscriber, "SUBSCRIBE", [case.mine + name for name in "abc"]), "room")


@row(only=Redis)
def each_command_of_a_pipeline_counts(case):
    connection = RedisConnection(case.frontend(quota="requests=50"))
    began = time.monotonic()
    connection.pipeline(*[["GET", case.mine]] * 40, *[["SET", case.mine, 1]] * 40, *[["PING"]] * 48)
    assert time.monotonic() - began > 2


@row(only=apart_from(ZooKeeper, among=at_gateways))
def waits_end_with_their_client_or_their_quota(case):
    case.use_gateway()
    frontend = case.frontend()
    leavers, stayers = ([case.open(frontend.user) for _ in range(20)] for _ in range(2))
    for each in leavers + stayers:
        each.get(case.mine)  # on a busy machine, the first waits would end during these handshakes
    set_quota(case, frontend.user, "requests=1")
    frontend.get(case.mine)  # now the gateway knows the quota
    reads = [in_background(each.get, case.mine) for each in leavers + stayers]
    eventually(lambda: metric(case, "requests_paced") >= 30, "the requests")
    assert f'"{frontend.user.name}" has reached its quota requests=1' in case.gateway.log()
    for each in leavers:
        each.close()
    set_quota(case, frontend.user)
    assert [read.result() for read in reads[20:]] == [None] * 20
    eventually(lambda: metric(case, "requests_paced") == 0, "the last request")


@row(only=Redis)
def a_revocation_does_not_wait_for_the_quota(case):
    case.use_gateway()
    frontend = case.frontend(quota="requests=1")
    reads = [in_background(case.open(frontend.user).get, case.mine) for _ in range(100)]
    eventually(lambda: metric(case, "requests_paced") >= 80, "the requests")
    case.admin("identity", "revoke", frontend.user.name, "--file", frontend.user.file)
    eventually(lambda: all(read.done() for read in reads), "their end")
    assert sum(isinstance(read.exception(), Denied) for read in reads) >= 40


@row(only=(Etcd, Consul))
def renewals_pass_the_requests_that_wait(case):
    case.use_gateway()
    frontend = case.frontend()
    lease = frontend.grant()
    set_quota(case, frontend.user, "requests=1")
    for _ in range(40):
        in_background(case.open(frontend.user).get_stale, case.mine)
    eventually(lambda: metric(case, "requests_paced") >= 30, "the requests")
    frontend.renew(lease)
    frontend.end_lease(lease)
    assert metric(case, "requests_paced") > 0


@row(only=(Etcd, Consul))
def renewals_pass_when_native_clients_use_up_a_new_quota(case):
    case.use_gateway()
    frontend = case.frontend()
    lease = frontend.grant()
    set_quota(case, frontend.user, "requests=1")  # the gateway must now read the user's rights again
    reads = [in_background(case.world.run, frontend.user.file, "get", case.mine) for _ in range(30)]
    eventually(lambda: sum(read.done() for read in reads) >= 2, "two reads")
    frontend.renew(lease)
    assert sum(read.done() for read in reads) < 10, "the renewal has waited among the reads"
    set_quota(case, frontend.user)


@row(only=Redis)
def only_renewals_of_redis_pass_the_requests_that_wait(case):
    case.use_gateway()
    frontend, lock, semaphore = case.frontend(), case.mine + "lock", case.mine + "semaphore"
    holder = RedisConnection(frontend)
    holder.pipeline(["SET", lock, "me", "EX", 600], ["ZADD", semaphore, 1, "me"], ["EXPIRE", semaphore, 600])
    holder(*(large := ["SET", case.mine + "large", "x" * 20000, "EX", 600]))
    set_quota(case, frontend.user, "requests=1")
    for _ in range(40):
        in_background(case.open(frontend.user).get, case.mine)
    eventually(lambda: metric(case, "requests_paced") >= 30, "the requests")
    script = "if redis.call('get', KEYS[1]) == 'me' then return redis.call('expire', KEYS[1], 900) end"
    fresh = RedisConnection(frontend)
    fresh.pipeline(["SELECT", 0], ["PING"])
    with raises(AssertionError):
        fresh("EVALSHA", hashlib.sha1(script.encode()).hexdigest(), 1, lock)
    assert fresh("EVALSHA", fresh("SCRIPT", "LOAD", script), 1, lock) == holder("PEXPIRE", lock, 700000) == 1
    assert holder("SET", lock, "me", "XX", "EX", 800) == "OK"
    holder("EVAL", "redis.call('zadd', KEYS[1], 2, 'me') redis.call('expire', KEYS[1], 600)", 1, semaphore)
    others = [
        ["SET", lock, "you", "EX", 600],
        ["SET", lock, "me"],
        large,
        ["GETEX", large[1], "EX", 600],
        ["EVAL", "redis.call('zadd', KEYS[1], 3, 'me')", 1, semaphore],
        ["SET", case.mine + "new", "me", "EX", 600],
        ["SET", lock, "you", "NX", "EX", 600],
        ["EVAL", "redis.call('expire', KEYS[1], 600) redis.call('publish', KEYS[1], 1)", 1, lock],
        ["EVAL", "redis.call('zadd', KEYS[1], 2, 'you') redis.call('expire', KEYS[1], 600)", 1, semaphore],
    ]
    undone, connections = metric(case, "redis_no_renewals_total"), [RedisConnection(frontend) for _ in others]
    for connection, words in zip(connections, others):
        connection.send(words)
    eventually(lambda: metric(case, "redis_no_renewals_total") == undone + len(others), "the other writes")
    assert case.value(lock) == "me" and metric(case, "requests_paced") > len(others)


@row(only=ZooKeeper)
def a_ping_passes_the_requests_that_wait_and_they_end_with_their_quota(case):
    case.use_gateway()
    user = case.user()
    leaver, stayer = (case.open(user) for _ in range(2))
    connections = [ZooKeeperConnection(frontend) for frontend in (leaver, stayer)]
    set_quota(case, user, "requests=1")
    for connection in connections:
        connection("sync")
        connection.send(*[("exists", "/")] * 200)
    eventually(lambda: metric(case, "requests_paced") == 2, "the requests")
    assert f'"{user.name}" has reached its quota requests=1' in case.gateway.log()
    connection.send(("ping",))
    assert any(connection.read() is None for _ in range(100)), "the ping has waited"
    leaver.close()
    set_quota(case, user)
    while connection.open:
        connection.read()
    eventually(lambda: metric(case, "requests_paced") == 0, "the last request")


@row(only=ZooKeeper)
def a_ping_passes_the_requests_that_have_yet_to_wait(case):
    connection = ZooKeeperConnection(case.frontend(quota="requests=20"))
    connection.send(*[("sync",)] * 200, ("ping",))
    assert any(connection.read() is None for _ in range(100)), "the ping has waited"


@row(only=ZooKeeper)
def a_user_above_its_quota_can_release_a_lock(case):
    """That changes the record of the parent, which is the waiter's."""
    user, parent = case.user(), ZooKeeper.path(case.mine[:-1])
    holder, waiter = ZooKeeperConnection(case.open(user)), ZooKeeperConnection(case.frontend())
    holder.checked(("create", parent + "/first"))
    waiter.checked(("create", parent + "/second"))
    set_quota(case, user, "bytes=10")
    holder.checked(("sync",), ("delete", parent + "/first"))
    assert holder("children", parent) == ["second"]


@row(only=ZooKeeper, quick=True)
def a_deletion_leaves_the_parent_with_its_owner(case):
    parent = ZooKeeper.path(case.mine[:-1])
    owner, cleaner = ZooKeeperConnection(case.frontend()), ZooKeeperConnection(case.frontend(quota="keys=1"))
    owner.checked(("create", parent + "/child"))
    cleaner.checked(("sync",), ("delete", parent + "/child"))
    assert cleaner("children", parent) == []


@row(only=ZooKeeper)
def a_flood_of_pings_counts_as_requests(case):
    connection, began = ZooKeeperConnection(case.frontend(quota="requests=50")), time.monotonic()
    connection.pipeline(*[("ping",)] * 120)
    assert time.monotonic() - began > 1.5


@row(only=once)
def the_time_of_a_script_counts_as_requests(case):
    case.use_gateway()
    connection = RedisConnection(case.frontend(quota="requests=50"))
    with raises(AssertionError):
        connection("EVAL", "while true do end", 0)
    connection.send(["ECHO", "x"])
    time.sleep(0.5)
    assert is_silent(connection) and metric(case, "redis_scripts_stopped_total") == 1


@row(only=once)
def a_large_reply_without_keys_counts_as_requests(case):
    connection, began = RedisConnection(case.frontend(quota="requests=100")), time.monotonic()
    assert len(connection("COMMAND", "INFO", *["get"] * 50000)) == 50000
    connection("ECHO", "x")
    assert time.monotonic() - began > 0.8


@row(only=at_gateways)
def requests_above_the_quota_wait_at_two_gateways_and_none_fails(case):
    """Together they admit twice the quota, and each value has several parts."""
    user, frontends = case.user(), []
    for _ in range(2):
        case.use_gateway(cluster="timeout = 1s")
        frontends += [case.open(user) for _ in range(20)]
    for frontend in frontends:
        frontend.get(case.mine)
    set_quota(case, user, "requests=20")
    frontends[0].get(case.mine), frontends[-1].get(case.mine)  # now the gateways know the quota
    began = time.monotonic()
    for write in [in_background(frontend.put, f"{case.mine}{n}", "x" * 3000) for n, frontend in enumerate(frontends)]:
        write.result()
    assert time.monotonic() - began > 2


@row(only=(Etcd, Redis))
def a_gateway_above_its_own_quota_keeps_its_clients(case):
    own = case.user("read:", f"write:{case.mine}", with_password=False)
    case.use_gateway(own.file, users="identity = gateway", cluster="timeout = 3s")
    frontends = [case.open(User("", None)) for _ in range(120)]
    for frontend in frontends:
        frontend.get(case.mine)  # all handshakes at once would take the CPUs for seconds
    set_quota(case, own, "requests=20")
    frontends[0].get(case.mine)  # now the gateway knows the quota

    def write(number):
        while time.monotonic() < end:
            frontends[number].put(f"{case.mine}{number}", "x")

    end = time.monotonic() + 6
    for writer in [in_background(write, number) for number in range(len(frontends))]:
        writer.result()
    assert metric(case, "requests_over_quota_total") > 0 and "no leader" not in case.gateway.log()


def use_unlisted_gateway(case, **settings):
    """The nodes ignore its pacing secret, so they slow down the uploads of users with a quota."""
    case.use_gateway(case.user("read:", with_password=False).file, **settings)


@row(only=(EtcdWithPassword, RedisWithPassword))
def a_slow_upload_delays_nobody_else(case):
    use_unlisted_gateway(case)
    hog, other = case.frontend(quota="requests=20"), case.frontend()
    hog.get(case.mine)  # a session may need a commit
    commits = metric(case, "commits_total")
    upload = in_background(hog.put, case.mine + "slow", "x" * (2**20 - 1000))
    eventually(lambda: metric(case, "commits_total") == commits + 1, "the upload")
    other.put(case.mine + "fast", "x" * 200000)
    assert not upload.done()
    set_quota(case, hog.user)
    upload.result()


@row(only=RedisWithPassword)
def a_slow_upload_of_a_slow_script_delays_no_other_script(case):
    use_unlisted_gateway(case, redis="script_time = 5s")
    hog, other = case.frontend(quota="requests=20"), case.frontend()
    script = "for i = 1, 10000000 do end return redis.call('set', KEYS[1], ARGV[1])"
    upload = in_background(hog.call, "EVAL", script, 1, case.mine + "slow", "x" * 2**20)
    eventually(lambda: metric(case, "commits_total") == 1, "the upload")
    assert other.call("EVAL", script, 1, case.mine + "fast", "x") == "OK"
    assert metric(case, "redis_scripts_slow_total") == 2 and not upload.done()
    set_quota(case, hog.user)
    upload.result()


@row(only=at_gateways)
def full_buffers_leave_room_for_another_identity(case):
    case.use_gateway(limits="buffers = 64MiB")
    other = case.frontend()
    fill_buffers(case, case.user(with_password=False), case.mine)
    assert metric(case, "request_bytes") > 55 * 2**20
    other.put(case.mine + "key", "x" * 600000)
    assert metric(case, "connections_yielded_total") == 0
    fill_buffers(case, case.credentials(other.user.name, with_password=False), case.mine)
    assert metric(case, "connections_yielded_total") > 0
    eventually(lambda: metric(case, "request_bytes") <= 80 * 2**20, "the memory")


@row(only=Etcd)
def a_refusal_for_lack_of_buffers_waits_for_the_quota(case):
    case.use_gateway(limits="buffers = 64MiB")
    frontend = case.frontend()
    fill_buffers(case, case.credentials(frontend.user.name, with_password=False), case.mine)
    set_quota(case, frontend.user, "requests=50")
    began = time.monotonic()
    frontend.get(case.mine)
    for _ in range(6):
        with raises(AssertionError):
            frontend.put(case.mine, "x" * 2**20)
    assert time.monotonic() - began > 1 and metric(case, "requests_shed_total") >= 6


@row(only=at_gateways)
def one_identity_cannot_keep_all_connections(case):
    case.use_gateway(limits="connections = 9")
    hogs, others = fill_connections(case, case.user(), 20), fill_connections(case, case.user(), 20)
    assert (len(hogs), len(others)) == (9, 3)
    # The closed ones come last: after a broken pipe, Python's TLS reports that error for other sockets too.
    assert [is_served(frontend.get, case.mine) for frontend in others + hogs] == [True] * 9 + [False] * 3


@row(only=Redis)
def one_identity_cannot_take_all_handles(case):
    case.use_gateway(users="limit = 4")
    name = case.user().name
    assert [is_served(case.open(case.credentials(name)).get, case.mine) for _ in range(5)] == [True] * 4 + [False]
    case.frontend().put(case.mine + "key", "1")


@row(only=once)
def the_patterns_of_others_cost_a_message_nothing(case):
    case.use_gateway()
    hog, frontend = case.frontend(f"read:{case.theirs}"), case.frontend()
    crowd, own = RedisConnection(hog), RedisConnection(frontend)
    subscribe(crowd, "PSUBSCRIBE", [f"*{'?' * 128}*{number}" for number in range(128)])
    assert not is_served(crowd, "PSUBSCRIBE", "*a*")
    subscribe(crowd, "PSUBSCRIBE", [f"*{number}" for number in range(1000)])
    subscribe(own, "PSUBSCRIBE", [case.mine + "*/done/*"] + [f"{case.mine}{number}/*" for number in range(1000)])
    tried = metric(case, "redis_patterns_tried_total")
    assert frontend.call("PUBLISH", case.mine + "7/done/1", "first") == 2
    assert [own.read()[3] for _ in range(2)] == ["first"] * 2
    assert metric(case, "redis_patterns_tried_total") - tried < 20
    case.admin("role", "set", hog.user.name, f"read:{case.mine}")
    frontend.call("PUBLISH", case.mine + "x1", "second")
    assert crowd.read() == ["pmessage", "*1", case.mine + "x1", "second"]


@row(only=lambda kind: issubclass(kind, Redis) and kind.uses_password)
def subscriptions_follow_a_new_login(case):
    first, second = case.frontend(f"read:{case.theirs}", quota="watches=1"), case.frontend(quota="watches=1")
    moving, staying = RedisConnection(first), RedisConnection(first)
    moving("HELLO", 3)
    moving("PSUBSCRIBE", "*")
    moving("AUTH", second.user.password())
    staying("PSUBSCRIBE", "*")
    with raises(Full):
        second.watch(case.mine)
    assert second.call("PUBLISH", case.mine, "x") >= 1
    assert moving.read()[3] == "x"


@row(only=once)
def thousands_of_subscriptions_do_not_hold_up_another_one(case):
    first = case.frontend()
    first.get(case.mine)
    case.use_gateway()
    hog, own = RedisConnection(case.frontend()), RedisConnection(case.frontend())
    eventually(lambda: is_served(first.call, "PUBSUB", "NUMPAT"), "the counts")
    case.admin("identity", "set", "conclave://gateway", "mirror", "--quota", "requests=100")
    case.cleanups.append(lambda: case.admin("identity", "set", "conclave://gateway", "mirror", "--quota", "none"))
    hog.send(["SUBSCRIBE", *(f"{case.mine}{number}" for number in range(10000))])
    eventually(lambda: metric(case, "redis_subscriptions") == 10000, "the subscriptions")
    own("SUBSCRIBE", case.mine + "own")
    assert is_silent(hog)
    assert first.call("PUBSUB", "NUMSUB", case.mine + "own")[1] == 1


@row(only=once)
def many_tracked_keys_push_out_only_their_own(case):
    case.use_gateway()
    own, hog = RedisConnection(case.frontend()), RedisConnection(case.frontend())
    for connection in own, hog:
        connection.pipeline(["HELLO", 3], ["CLIENT", "TRACKING", "ON"], ["GET", case.mine])
    for number in range(1200):
        hog("GET", f"{case.mine}{number:60000}")
    eventually(lambda: metric(case, "redis_tracked_evicted_total") > 0, "an eviction")
    assert own("PING") == "PONG"


@row(only=once)
def the_waiters_of_different_identities_keep_their_order(case):
    case.use_gateway()
    frontend, key = case.frontend(), case.mine + "list"
    waiters = [RedisConnection(case.frontend()) for _ in range(3)]

    def block(waiter, count):
        waiter.send(["BLPOP", key, 0])
        eventually(lambda: metric(case, "redis_blocked") == count, "the waiter")

    for count, waiter in enumerate(waiters, 1):
        waiter("PING")  # this reads the tickets of TLS
        block(waiter, count)
    for waiter in waiters * 3:
        frontend.call("RPUSH", key, "x")
        eventually(lambda: not all(map(is_silent, waiters)), "a reply")
        assert not is_silent(waiter)
        assert waiter.read() == [key, "x"]
        block(waiter, 3)


@row(only=once)
def a_gateway_stops_while_all_kinds_of_requests_wait(case):
    case.use_gateway(cluster="timeout = 5s")
    redis = case.frontend()
    etcd = [Etcd(case, redis.user) for _ in range(12)]
    case.cleanups += [frontend.close for frontend in etcd]
    connections = [RedisConnection(redis) for _ in range(12)]
    etcd[0].watch(case.mine)
    connections[0].pipeline(["HELLO", 3], ["CLIENT", "TRACKING", "ON"], ["GET", case.mine], ["PSUBSCRIBE", "*a*"])
    connections[1].send(["BLPOP", case.mine + "list", 0])
    set_quota(case, redis.user, "requests=20")
    redis.get(case.mine)
    for number in 2, 3:
        connections[number].send(["SET", f"{case.mine}{number}", "x" * 2**20])
    eventually(lambda: metric(case, "commits_total") > 0, "an upload")
    for connection in connections[4:]:
        connection.send(*[["EVAL", "for i = 1, 10000000 do end", 0]] * 20)
    for frontend in etcd[1:]:
        in_background(frontend.get, case.mine)
    eventually(lambda: metric(case, "requests_paced") >= 10, "the requests")
    case.gateway.stop()
