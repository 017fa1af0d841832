"""docs/reference/consul.md: a role for one prefix can read, watch and change nothing else."""
import json

from frontends import Consul, ConsulConnection, ConsulWithToken, Full
from harness.clients.consul import operation
from harness.faults import paused
from harness.waiting import eventually
from hog import is_served, metric
from table import is_denied, raises, row
from world import User

SINGLE_ACTIONS = "get get-or-empty check-index check-session check-not-exists set cas lock unlock delete delete-cas"


def neighbour(case):
    return case.frontend(f"read,write:{case.theirs}")


def await_blocked(case, count):
    eventually(lambda: metric(case, "consul_blocked") == count, "the queries")


@row(only=Consul, quick=True)
def no_request_reaches_another_prefix(case):
    frontend, other, held = case.frontend(), neighbour(case), case.theirs + "held"
    theirs = other.grant()
    other.put(held, "hidden", acquire=theirs)
    before = other.call("GET", other.path(case.theirs), recurse=True).json
    client, session, own = (
        ConsulConnection(frontend),
        frontend.grant(),
        operation("set", frontend.entry(case.mine + "key")),
    )
    for key in held, case.theirs + "missing", case.mine[:-1]:
        requests = [("GET", how) for how in ({}, {"raw": True}, {"stale": True}, {"index": 2**62})]
        requests += [("PUT", how) for how in ({}, {"cas": 0}, {"acquire": session}, {"release": theirs})]
        requests += [("DELETE", how) for how in ({}, {"cas": 1}, {"recurse": True})]
        for method, how in requests:
            assert client(method, frontend.path(key), **how).refusal == (403, "Permission denied"), (method, how)
        for action in *SINGLE_ACTIONS.split(), "delete-tree", "get-tree":
            errors = client.txn(own, operation(action, frontend.entry(key), Session=theirs))["Errors"]
            assert errors == [{"OpIndex": 1, "What": "Permission denied"}], action
    assert client("DELETE", "kv/", recurse=True).status == 403
    assert frontend.get(case.mine + "key") is None
    assert other.call("GET", other.path(case.theirs), recurse=True).json == before


@row(only=Consul, quick=True)
def a_list_from_above_shows_neither_names_nor_indexes_of_others(case):
    frontend, key = case.frontend(), case.mine + "key"
    frontend.put(key, "1")
    neighbour(case).put(case.theirs + "key", "1")
    client, name = frontend.connection, frontend.entry(key)
    entry = client.get(name)
    assert client.get("", recurse=True) == [entry] and client.get("", keys=True) == [name]
    assert client.get("", keys=True, separator="/") == [frontend.entry(case.mine)]
    assert client.txn(operation("get-tree", "t"))["Results"] == [{"KV": entry}]
    assert client.txn(operation("get-tree", "o"))["Results"] == []
    assert client.get(frontend.entry(case.theirs), recurse=True) is None
    for how in {"recurse": True}, {"keys": True, "separator": "/"}:
        assert client("GET", "kv/", **how).index == entry["ModifyIndex"]


@row(only=Consul)
def a_change_of_others_wakes_no_query(case):
    case.use_gateway()
    frontend, other, key = case.frontend(), neighbour(case), case.mine + "key"
    frontend.put(key, "1")
    index = frontend.call("GET", frontend.path(key)).index
    above, inside = (frontend.block(prefix, index, keys=True) for prefix in ("", case.theirs))
    await_blocked(case, 2)
    other.lock(case.theirs + "key")
    other.delete(case.theirs + "key")
    frontend.put(key + "2", "1")
    assert above.checked().json == [frontend.entry(key), frontend.entry(key + "2")]
    assert metric(case, "consul_woken_total") == 1
    await_blocked(case, 1)
    inside.close()


@row(only=Consul)
def a_writer_needs_read_too(case):
    frontend, key = case.frontend(f"write:{case.mine}"), case.mine + "key"
    case.put(key, "1")
    assert is_denied(frontend.get, key) and is_denied(frontend.put, key, "2") and is_denied(frontend.exchange, key, "2")
    frontend.call("DELETE", frontend.path(case.mine), recurse=True)
    assert case.value(key) is None


@row(only=Consul, quick=True)
def two_identities_share_a_lock_but_not_their_sessions(case):
    owner, rival, key = case.frontend(), case.frontend(), case.mine + "lock"
    session, waiting = owner.grant(LockDelay=0), rival.grant()
    owner.put(key, "1", acquire=session)
    assert is_denied(rival.renew, session) and is_denied(rival.end_lease, session)
    assert rival.leases() == [waiting] and session in case.frontend("read:consul/").leases()
    rival.put(key, "2")  # its commit guards the owner's session
    assert not rival.call("PUT", rival.path(key), acquire=waiting).json
    owner.end_lease(session)
    rival.put(key, "3", acquire=waiting)


@row(only=Consul)
def blocking_queries_count_as_watches(case):
    case.use_gateway()
    frontend, key = case.frontend(quota="watches=2"), case.mine + "key"
    index = frontend.call("GET", frontend.path(key)).index
    queries = [frontend.block(key, index) for _ in range(2)]
    await_blocked(case, 2)
    with raises(Full):
        frontend.block(key, index).checked()
    frontend.put(key, "1")
    index = max(query.checked().index for query in queries)
    assert frontend.block(key, index, wait="1s").checked().index == index


@row(only=Consul)
def the_locks_of_an_identity_at_its_quota_are_released(case):
    frontend, keys = case.frontend(quota="keys=5"), [case.mine + name for name in "ab"]
    session = frontend.grant()
    for key in keys:
        frontend.put(key, "1", acquire=session)
    with raises(Full):
        frontend.put(case.mine + "c", "1")
    frontend.end_lease(session)
    assert ["Session" in entry for entry in frontend.call("GET", frontend.path(case.mine), recurse=True).json] == [
        False
    ] * 2


def usage(case, name):
    identities = json.loads(case.admin("identity", "list", "-w", "json"))["identities"]
    return next(each for each in identities if each["identity"] == name)


def holders(frontend, prefix):
    return [entry.get("Session") for entry in frontend.call("GET", frontend.path(prefix), recurse=True).json]


@row(only=Consul, quick=True)
def released_entries_and_lock_delays_count_for_their_holder(case):
    frontend, value = case.frontend(quota="keys=10"), "x" * 10000
    keys = [case.mine + name for name in ("short", "long" * 100, "expiring")]
    releasing, deleting = frontend.grant(LockDelay="60s"), frontend.grant(LockDelay="60s", Behavior="delete")
    for key in keys:
        frontend.put(key, value, acquire=releasing)
    frontend.put(case.mine + "deleted", "", acquire=deleting)
    assert case.world.run(frontend.user.file, "put", keys[2], value, "--ttl", "1h").returncode == 0
    frontend.end_lease(releasing)
    frontend.end_lease(deleting)
    assert holders(frontend, case.mine) == [None] * 3 and [frontend.get(key) for key in keys] == [value] * 3
    used = usage(case, frontend.user.name)
    assert used["keys"] == 3 * 2 + 4 and used["bytes"] > 3 * len(value), used
    with raises(Full):
        frontend.put(case.mine + "more", "")


@row(only=lambda kind: kind is Consul, quick=True)
def a_release_needs_no_quota_of_the_gateway(case):
    case.admin("identity", "set", "conclave://gateway", "mirror", "--quota", "keys=1,bytes=1")
    case.cleanups.append(lambda: case.admin("identity", "set", "conclave://gateway", "mirror", "--quota", "none"))
    frontend = case.frontend()
    session = frontend.grant(LockDelay="60s")
    for number in range(20):
        frontend.put(f"{case.mine}{number}", "x" * 2000, acquire=session)
    frontend.end_lease(session)
    assert holders(frontend, case.mine) == [None] * 20


@row(only=ConsulWithToken)
def a_gateway_that_the_nodes_do_not_know_pays_only_for_lock_delays(case):
    name, number = case.world.unique("unknown"), 100 + next(case.world.numbers)
    case.admin("cluster", "gateway", f"{number}@127.0.0.1", "--identity", name)
    case.admin("role", "set", name, "read,write:apart/")
    case.admin("identity", "set", name, name)
    case.use_gateway(f"cluster/gateway-{number}/gateway.pem", consul="prefix = apart/")
    frontend = case.frontend("read,write:apart/")
    session = frontend.grant(LockDelay="60s")
    frontend.put(case.mine + "lock", "1", acquire=session)
    frontend.end_lease(session)
    assert holders(frontend, case.mine) == [None]
    assert [usage(case, each)["keys"] for each in (frontend.user.name, name)] == [2, 1]
    assert "Add it to [security] gateways" in case.gateway.log()


@row(only=lambda kind: kind is Consul)
def a_gateway_for_one_application_releases_its_locks(case):
    def set_role(*rules):
        """A gateway that may read only a part loads its keys again."""
        reloads = metric(case, "mirror_reloads_total")
        case.admin("role", "set", own.name, *rules)
        eventually(lambda: metric(case, "mirror_reloads_total") > reloads and is_served(frontend.get, case.mine))

    rules = "read:apart/", f"write:apart/{case.mine.removeprefix('consul/')}"
    own = case.user(*rules)
    case.use_gateway(own.file, users="identity = gateway", consul="prefix = apart/")
    frontend = case.open(User("", None))
    session = frontend.grant()
    frontend.put(case.mine + "lock", "1", acquire=session)
    assert is_denied(frontend.put, case.theirs + "key", "1")
    frontend.end_lease(session)
    assert holders(frontend, case.mine) == [None]
    assert "cannot release" not in case.gateway.log()

    frontend.put(case.mine + "later", "1", acquire=frontend.grant())
    set_role("read:apart/")
    assert is_denied(frontend.put, case.mine + "key", "1")
    leases = json.loads(case.admin("lease", "list", "-w", "json"))["leases"]
    for lease in leases:
        if lease.get("identity") == own.name and lease["ttl_ms"] >= 3_600_000:
            case.admin("lease", "revoke", str(lease["lease"]))
    assert frontend.leases() == [] and holders(frontend, case.mine + "later") != [None]
    set_role(*rules)
    eventually(lambda: holders(frontend, case.mine + "later") == [None], "the release")


@row(only=Consul)
def a_kept_session_keeps_its_user_until_that_is_revoked(case):
    case.use_gateway(users="limit = 1")
    frontend, successor = case.frontend(), case.user()
    frontend.grant(TTL="")
    frontend.close()
    eventually(lambda: metric(case, "renewals_total") > 0, "a renewal")
    assert ConsulConnection(case.open(successor))("GET", "session/list").status == 429
    case.admin("identity", "revoke", frontend.user.name, "--file", frontend.user.file)
    eventually(lambda: metric(case, "consul_kept") == 0, "the end of the renewals")
    case.open(successor).grant(TTL="")  # the gateway must stop cleanly while it keeps this one


@row(only=ConsulWithToken)
def a_token_has_three_places(case):
    frontend, key = case.frontend(), case.mine + "key"
    frontend.put(key, "1")
    client, token = ConsulConnection(frontend), frontend.user.password()
    client.headers = {}
    assert client("GET", frontend.path(key)).status == 403 and client("GET", "status/leader").status == 200
    assert client("GET", frontend.path(key), token=token).status == 200
    client.headers = {"Authorization": "Bearer " + token}
    assert client("GET", frontend.path(key)).status == 200


@row(only=lambda kind: kind is Consul, quick=True)
def only_a_token_overrides_a_certificate(case):
    frontend = case.frontend()
    client, path = ConsulConnection(frontend), frontend.path(case.mine + "missing")
    client.headers = {"Authorization": "Basic dXNlcjpwcm94eQ=="}
    assert client("GET", path).status == 404
    for client.headers in {"Authorization": "Bearer old"}, {"X-Consul-Token": "old"}:
        status, text = client("GET", path).refusal
        assert status == 403 and text.startswith("ACL not found") and "token overrides" in text, text


@row(only=ConsulWithToken)  # it pauses the node, so it runs alone
def a_query_that_waits_for_its_login_hears_that_the_cluster_is_lost(case):
    case.use_gateway()
    frontend = case.frontend()
    with paused(case.world.node):
        assert frontend.block(case.mine + "key", 1).read().refusal == (500, "No cluster leader")
        assert metric(case, "logins_unavailable_total") == 0
