"""Clients that are slow, silent or too many."""
import socket

from harness.clients.etcd import END_HEADERS, END_STREAM, HEADERS, PREFACE, SETTINGS, field, frame, framed, header_block
from harness.metrics import value_in
from harness.waiting import eventually
from support import ServerTest, probe

MIB = 2**20


class Limits(ServerTest):
    def test_a_stalled_stream_holds_little_and_stops_no_other(self):
        server = self.serve()
        client = server.http2(window=1000)
        number = client.start(probe("Flood"), framed(field(3, 100)))
        self.assert_alive(client)
        self.assertLess(server.metric("response_bytes"), MIB / 2)
        client.grant(number, 10**9)
        expected = [field(1, bytes(50000)) + field(3, i) for i in range(1, 101)]
        self.assertTrue(client.finish(number).messages() == expected)

    def test_clients_that_do_not_read_hold_little(self):
        server = self.serve()
        with server.connect() as old, (client := server.http2()).socket, client.file:
            old.sendall(b'POST /v3/flood HTTP/1.1\r\nContent-Length: 18\r\n\r\n{"number":1000000}')
            client.start(probe("Flood"), framed(field(3, 10**6)))
            eventually(lambda: server.metric("congestions_total") >= 2)
            self.assert_alive(server.http2())
            self.assertLess(server.metric("response_bytes"), MIB)
        eventually(lambda: server.metric("response_bytes") == 0)

    def test_requests_wait_while_their_connection_has_much_output(self):
        server = self.serve()
        client = server.http2(window=0)
        numbers = [client.start(probe("Large"), framed(field(6, MIB))) for _ in range(30)]
        client.sync()
        self.assertLess(server.metric("response_bytes"), 10 * MIB)
        for number in numbers:
            client.grant(number, 2 * MIB)
        self.assertEqual({client.finish(number).status() for number in numbers}, {(0, "")})

    def test_slow_readers_make_room_for_others(self):
        server, request = self.serve(), framed(field(6, 4000000))
        stalled = [server.http2(window=0) for _ in range(15)]
        for client in stalled:
            client.start(probe("Large"), request)
            client.sync()
        good = server.http2()
        eventually(lambda: good.call(probe("Large"), request).status()[0] == 0)
        self.assertEqual(server.metric("slow_readers_total"), 1)

    def test_unread_refusals_do_not_lock_others_out(self):
        server, stalled = self.serve(streams=100000), []
        good = server.http2()
        head = header_block({":method": "GET", ":scheme": "http", ":path": "/none", ":authority": "x"})
        while server.metric("request_bytes") < 64 * MIB:
            stalled.append(client := server.http2(window=0))
            for first in range(1, 40000, 2000):
                calls = (frame(HEADERS, END_HEADERS | END_STREAM, n, head) for n in range(first, first + 2000, 2))
                client.socket.sendall(b"".join(calls))
                client.sync()
        eventually(lambda: good.call(probe("Echo"), framed(b"")).status()[0] == 0)
        self.assertGreater(server.metric("slow_readers_total"), 0)

    def test_large_requests_are_shed_before_small_ones(self):
        server = self.serve()
        client = server.http2()
        numbers = [client.start(probe("Hold"), framed(field(1, bytes(MIB)))) for _ in range(16)]
        self.assertEqual(client.finish(numbers[-1]).status(), (8, "etcdserver: too many requests"))
        self.assert_alive(client)
        self.assertLess(server.metric("request_bytes"), 16 * MIB)
        client.close()

    def test_streams_are_limited(self):
        server = self.serve(streams=2)
        client = server.http2()
        numbers = [client.begin(probe("Chat")) for _ in range(3)]
        client.until(lambda: client.goaway == (numbers[1], 1))  # it has ignored the limit that it knew
        self.assertEqual(server.metric("streams_refused_total"), 1)

    def test_connections_are_limited(self):
        server = self.serve(connections=1)
        first = server.http2()
        self.assertEqual(server.connect().recv(1), b"")
        self.assert_alive(first)

    def test_slow_beginnings_are_ended_but_idle_connections_stay(self):
        server = self.serve(handshake_ms=500)
        idle, stalled = server.http2(), server.http2()
        stream, call = idle.begin(probe("Chat")), stalled.begin(probe("Echo"))
        silent = [server.connect() for _ in range(3)]
        silent[1].sendall(PREFACE[:5])
        silent[2].sendall(b"GET /metrics HTTP/1.1\r\nHo")
        self.assertEqual([connection.recv(1) for connection in silent], [b""] * 3)
        self.assertEqual(stalled.finish(call).status()[0], 4)
        self.assert_alive(idle)
        self.assertFalse(idle.streams[stream].ended)

    def test_a_lack_of_descriptors_passes(self):
        server = self.serve(before=["prlimit", "--nofile=16"])
        first = server.http1()
        crowd = [server.connect() for _ in range(20)]

        def failures():
            first.request("GET", "/metrics")
            return value_in(first.getresponse().read().decode(), "accept_failures_total")

        eventually(lambda: failures() >= 2)
        self.assertLess(failures(), 1000)  # it does not spin
        for connection in crowd:
            connection.close()
        self.assert_alive(server.http2())

    def test_sockets_have_keepalive(self):
        server = self.serve()
        self.assert_alive(client := server.http2())
        ends = f":{server.port:04X} 0100007F:{client.socket.getsockname()[1]:04X} "
        eventually(lambda: any(ends in line and " 02:" in line for line in open("/proc/net/tcp")))

    def test_ipv6(self):
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError:
            self.skipTest("no IPv6")
        server = self.serve(host="::1")
        self.assertEqual(server.post("/v3/about", {})[1]["text"], f"http://[::1]:{server.port} - -")

    def test_wrong_http2_ends_only_its_connection(self):
        server = self.serve()
        client = server.http2()
        self.assertIn(b"\x07\x00\x00\x00\x00\x00", server.exchange(PREFACE + frame(SETTINGS, 0, 0, b"odd")))
        self.assert_alive(client)
