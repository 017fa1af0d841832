"""Malformed and oversized packets, and what a server does about them."""

from harness.clients.zookeeper import OPEN, REQUESTS, Connection, Session, body_of, encode, hello

PACKET_MAX = 2**20 - 1
PING = encode("b", encode("ii", -2, 11))
PATH = "/missing/a"  # so that no request changes anything
SAMPLES = [(name, PATH) for name in ["create", "create2", "create_container", "delete", "exists", "get", "get_acl"]]
SAMPLES += [(name, PATH) for name in ["children", "children2", "sync", "ephemerals", "count"]]
SAMPLES += [(name, PATH, 1) for name in ["check", "check_watches", "remove_watches", "add_watch"]]
SAMPLES += [("set", PATH, b"data"), ("set_acl", PATH, OPEN), ("create_ttl", PATH, b"", OPEN, 5, 1), ("reconfig",)]
SAMPLES += [("multi", [("check", PATH, 0), ("delete", PATH)]), ("multi_read", [("get", PATH)]), ("ping",)]
SAMPLES += [("set_watches", 0, [], [PATH], []), ("set_watches2", 0, [], [], [], [PATH], []), ("who_am_i",)]
SAMPLES += [("auth", 0, "digest", b"ann:one")]


def packet_of(request):
    return encode("ii", -2 if request[0] == "ping" else 7, REQUESTS[request[0]][0]) + body_of(request)


def bad_requests():
    """Each has a description, and its bytes."""
    for request in SAMPLES:
        name, packet = request[0], packet_of(request)
        yield f"{name} with more bytes", encode("b", packet + b"more")
        for length in range(8, len(packet)):
            yield f"{name} cut to {length} bytes", encode("b", packet[:length])
        for length in [-2, 1000, 2**31 - 1] if PATH.encode() in packet else []:
            changed = packet.replace(encode("s", PATH), encode("i", length) + PATH.encode(), 1)
            yield f"{name} with a path of the length {length}", encode("b", changed)
        if PATH.encode() in packet and not name.startswith("multi"):
            yield f"null path in {name}", encode("b", packet.replace(encode("s", PATH), encode("s", None)))
    for count in [-2, 2, 2**31 - 1]:
        packet = encode("iisbiissi", 7, 1, PATH, b"", count, *OPEN[0], 0)
        yield f"an ACL with the count {count}", encode("b", packet)
    for entry in [(1, None, "anyone"), (1, "world", None), (1, "digest", None), (1, "ip", None)]:
        yield f"null string in {entry}", encode("b", packet_of(("create", PATH, b"", [entry])))
    for vectors in [(None, [], []), ([], [], None)]:
        yield "null vector in set_watches", encode("b", packet_of(("set_watches", 0, *vectors)))
    for scheme, credentials in [
        ("other", b"a"),
        ("", b""),
        (None, b""),
        ("digest", None),
        ("digest", b""),
        ("x509", b""),
    ]:
        yield f"auth with {scheme} and {credentials}", encode("b", packet_of(("auth", 0, scheme, credentials)))
    for kind in [-(2**31), -12, -1, 0, 10, 23, 99, 108, 2**31 - 1]:
        yield f"the type {kind}", encode("b", encode("ii", 7, kind))
    for length in range(8):
        yield f"a header of {length} bytes", encode("b", PING[4 : 4 + length])
    for length in [-1, -(2**31), PACKET_MAX + 1, 2**31 - 1]:
        yield f"the length {length}", encode("i", length)
    yield "the largest packet", encode(
        "b", packet_of(("set", PATH, bytes(PACKET_MAX - len(packet_of(("set", PATH, b""))))))
    )
    yield "a command of four letters in a session", b"ruok"


def bad_hellos():
    good = hello(10_000)[4:]
    for length in range(len(good) + 1):
        yield f"a hello of {length} bytes", encode("b", good[:length])
    yield "a hello with more bytes", encode("b", good + b"more")
    yield "another version", encode("b", encode("i", 7) + good[4:])
    yield "a client that accepts a server which only reads", encode("b", good[:-1] + b"\1")
    for timeout_ms in [-1, 0, 2**31 - 1]:
        yield f"the timeout {timeout_ms}", hello(timeout_ms)
    for zxid in [-1, 2**62]:
        yield f"the zxid {zxid}", hello(10_000, zxid=zxid)
    for session in [Session(number, word) for number in (0, 2, 3, -2) for word in (None, b"", bytes(16), bytes(99))]:
        yield f"{session}", hello(10_000, session)
    for garbage in [encode("i", -1), encode("i", PACKET_MAX + 1), b"GET / HTTP/1.1\r\n\r\n", b"what"]:
        yield f"{garbage}", garbage


def exchange(connection, data):
    """The next packet, or None if the connection ends."""
    try:
        connection.socket.sendall(data)
        return connection.read_packet()
    except (EOFError, ConnectionError):
        return None


def react(real, ours, data):
    """For each of the two: its reply, and whether the connection goes on."""
    replies = exchange(real, data), exchange(ours, data)
    goes_on = exchange(ours, PING) is not None
    try:  # ZooKeeper may still answer a ping while it closes the connection
        real_goes_on = exchange(real, PING if goes_on else b"") is not None
    except TimeoutError:
        real_goes_on = True
    return (replies[0], real_goes_on), (replies[1], goes_on)


def react_to_request(real, ours, data):
    """The replies lack their zxids."""
    return [(reply and reply[:4] + reply[12:], goes_on) for reply, goes_on in react(real, ours, data)]


def react_to_hello(ports, data):
    """The replies lack the session's id and password."""
    connections = [Connection(port) for port in ports]
    reactions = react(*connections, data)
    for connection in connections:
        connection.close()
    return [(reply and reply[:8] + reply[16:20] + reply[36:], goes_on) for reply, goes_on in reactions]
