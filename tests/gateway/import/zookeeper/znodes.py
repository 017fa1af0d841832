"""znodes.py COMMAND PORT [ARGUMENT...]

Acts as the super user of a ZooKeeper or a gateway. Each function with @command is one.
"""

import ast
import hashlib
import subprocess
import sys

from harness.clients.zookeeper import ALL, EPHEMERAL, OPEN, READ, SEQUENTIAL, Client, Error, Session

# The keys of the first ones have 252 to 257 bytes, with the prefixes new/ and zk/.
LONG_PATHS = ["/app/" + "n" * length for length in range(241, 247)] + ["/app/" + "é" * 200, "/app/" + "p" * 16000]
LONG_ACL = [(ALL, "digest", f"user{number}:{'A' * 27}=") for number in range(40)]
READER = "reader:" + "B" * 27 + "="
COMMANDS = {}


def command(function):
    COMMANDS[function.__name__] = function
    return function


def connect(port, **how):
    client = Client(int(port), **how)
    run(client, ("auth", 0, "digest", b"super:test"), ("sync",))
    return client


def run(client, *requests):
    replies = []
    for first in range(0, len(requests), 100):
        replies += client.pipeline(*requests[first : first + 100])
    for request, reply in zip(requests, replies):
        assert not isinstance(reply, Error), f"{reply} for {str(request)[:200]}"
    return replies


def below(path, label):
    return f"{path.rstrip('/')}/{label}"


def paths_of(client, top):
    level, paths = [top], []
    while level:
        paths += level
        lists = run(client, *(("children", path) for path in level))
        level = [below(path, label) for path, labels in zip(level, lists) for label in labels]
        level = [path for path in level if path not in ("/zookeeper/config", "/zookeeper/quota")]
    return sorted(paths)


@command
def ask(client, *requests):
    """Each request is a Python tuple. Prints the replies."""
    print(*run(client, *map(ast.literal_eval, requests)), sep="\n")


@command
def fill(client, items):
    """Prints the id and the password of a session that has ephemeral znodes."""
    requests = [("set", "/", b"root"), ("create", "/app", b"first")]
    requests += [("set", "/app", b"value %d" % number) for number in range(3)]
    requests += [("create", "/app/null", None), ("create", "/app/empty"), ("create", "/app/large", bytes(1_048_000))]
    requests += [("create", path, b"long") for path in LONG_PATHS]
    requests += [("create", path + "/child", b"x" * 2000, LONG_ACL, 0) for path in LONG_PATHS]
    requests += [("create", "/app/guarded", b"", OPEN, 0), ("set_acl", "/app/guarded", LONG_ACL)]
    requests += [("create", "/hidden", b"", [(READ, "world", "anyone"), (ALL, "digest", READER)], 0)]
    requests += [("create", "/closed", b"", [(ALL, "digest", READER), (READ, "ip", "10.0.0.0/8")], 0)]
    requests += [("create_container", "/box"), ("create", "/box/item"), ("create", "/zookeeper/mine", b"kept")]
    requests += [("create", "/deep" * depth) for depth in range(1, 80)]
    requests += [("create", "/queue")] + [("create", "/queue/item-", b"job", OPEN, SEQUENTIAL)] * int(items)
    requests += [("delete", f"/queue/item-{number:010}") for number in (0, 1, int(items) - 1)]
    requests += [("create", "/locks"), ("create", "/locks/settings")]
    run(client, *requests)
    holder = connect(client.socket.getpeername()[1])
    run(holder, *[("create", "/locks/lock-", b"", OPEN, EPHEMERAL | SEQUENTIAL)] * 3)
    print(holder.session.id, holder.session.password.hex())


@command
def end_session(client, session_id, password):
    run(connect(client.socket.getpeername()[1], session=Session(int(session_id), bytes.fromhex(password))), ("close",))


@command
def dump(client, top="/"):
    """A line for each znode, which ends with its pzxid."""
    paths = paths_of(client, top)
    contents = run(client, *(("get", path) for path in paths))
    acls = run(client, *(("get_acl", path) for path in paths))
    for path, (data, stat), (acl, _) in zip(paths, contents, acls):
        print(path, None if data is None else hashlib.sha256(data).hexdigest(), acl, stat)


@command
def sequences(client):
    """Creates a sequential child of each znode, and prints its path."""
    requests = (("create", below(path, "s-"), b"", OPEN, SEQUENTIAL) for path in paths_of(client, "/"))
    print(*run(client, *requests), sep="\n")


@command
def use(client):
    """Does what clients do after a move."""
    stats = run(client, *(("exists", path) for path in paths_of(client, "/")))
    newest = max(max(stat.czxid, stat.mzxid, stat.pzxid) for stat in stats)
    (_, before), _, _ = run(client, ("get", "/app", True), ("children", "/queue", True), ("exists", "/app/null", True))
    assert client("set", "/app", b"late", before.version - 1) == Error.BAD_VERSION
    (after,) = run(client, ("set", "/app", b"moved", before.version))
    assert after[:5] == (before.czxid, after.mzxid, before.ctime, after.mtime, before.version + 1), after
    assert after.mzxid > newest and run(client, ("create2", "/queue/new"))[0][1].czxid > newest
    assert client("delete", "/queue") == Error.NOT_EMPTY
    run(client, ("delete", "/app/null/s-0000000000"), ("delete", "/app/null", 0), ("set_acl", "/app/guarded", OPEN, 2))
    assert client.take_events() == [("changed", "/app"), ("children", "/queue"), ("deleted", "/app/null")]
    stranger = Client(client.socket.getpeername()[1])
    assert stranger("get", "/closed") == stranger("get", LONG_PATHS[-2] + "/child") == Error.NO_AUTH


@command
def events(client, *words):
    """Prints the events of the tree while this command runs."""
    run(client, ("add_watch", "/", 1))
    subprocess.run(words, check=True, stdout=sys.stderr)
    print(*(f"{kind} {path[:20]}" for kind, path in sorted(client.take_events())), sep=", ")


if __name__ == "__main__":
    own = connect(sys.argv[2])
    COMMANDS[sys.argv[1]](own, *sys.argv[3:])
    own("close")
