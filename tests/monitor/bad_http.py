"""The clients of bad_http.sh. Each bad request must get an error or be closed, and good ones must still be answered."""
import contextlib
import random
import socket
import sys
import time

HOST, PORT = sys.argv[1].split(":")
DEADLINE_S, CONNECTIONS = 10, 64


def connect():
    return socket.create_connection((HOST, int(PORT)), timeout=60)


def read_all(connection):
    answer = b""
    with connection, contextlib.suppress(ConnectionError):
        while part := connection.recv(65536):
            answer += part
    return answer


def send(request):
    connection = connect()
    with contextlib.suppress(OSError):
        connection.sendall(request)
    return connection


def expect(request, *statuses):
    answer = read_all(send(request))
    assert answer[9:12].decode() in statuses, (request[:60], answer[:200])
    return answer


def expect_service():
    assert expect(b"GET /livez?verbose HTTP/1.1\r\nHost: x\r\n\r\n", "200").endswith(b"\r\n\r\nok\n")


assert expect(b"HEAD /metrics HTTP/1.0\r\n\r\n", "200").endswith(b"\r\n\r\n")
assert b"script" not in expect(b"GET /<script> HTTP/1.1\r\nHost: x\r\n\r\n", "404").split(b"\r\n\r\n")[1]
expect(b"GET /../../etc/passwd HTTP/1.1\r\nHost: x\r\n\r\n", "404")
expect(b"POST /metrics HTTP/1.1\r\nHost: x\r\nContent-Length: 99999999999\r\n\r\n", "405")
expect(b"GET /" + b"a" * 1_000_000 + b" HTTP/1.1\r\n\r\n", "414", "")
expect(b"GET / HTTP/1.1\r\n" + b"Name: value\r\n" * 100_000 + b"\r\n", "431", "")
expect(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "505", "400", "")
expect_service()

idle = [connect() for _ in range(3 * CONNECTIONS)]
garbage = [send(random.Random(seed).randbytes(seed * 50)) for seed in range(40)]
expect_service()
began, slow = time.monotonic(), connect()
with contextlib.suppress(ConnectionError):
    slow.sendall(b"GET / HTTP/1.1\r\n")
    while time.monotonic() - began < 6 * DEADLINE_S:
        slow.sendall(b"a")
        time.sleep(0.2)
assert DEADLINE_S <= time.monotonic() - began < 6 * DEADLINE_S, "a slow request must get its time, and no more"
assert all(read_all(connection) == b"" for connection in idle)
assert all(read_all(connection)[9:12] in (b"400", b"505", b"") for connection in garbage)
expect_service()
