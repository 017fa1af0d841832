"""etcd's JSON form, and HTTP/1.1."""
import base64
import json
import re
import time

from harness.waiting import eventually
from support import ServerTest


def request(path, body, more=""):
    return f"POST {path} HTTP/1.1\r\nHost: x\r\n{more}Content-Length: {len(body)}\r\n\r\n{body}".encode()


class Json(ServerTest):
    def setUp(self):
        self.server = self.serve()

    def test_values(self):
        whole = {"raw_bytes": "+/8=", "text": 'é"\\\n}', "number": "-9223372036854775808", "ID": "18446744073709551615"}
        whole |= {"small": -1, "hash": 4294967295, "flag": True, "colour": "RED", "things": [{}, {"inner": {}}]}
        whole |= {"colours": ["NONE", "RED", 7], "create_revision": "0"}
        for given, expected in [
            (whole, whole),
            ("", {}),
            ('{"number": 1} more', {"number": "1"}),
            ({"rawBytes": "-_8", "createRevision": 5}, {"raw_bytes": "+/8=", "create_revision": "5"}),
            ({"raw_bytes": "YW\nJj", "colour": 1}, {"raw_bytes": "YWJj", "colour": "RED"}),
            ({"number": 1e3, "small": "2e1", "ID": 3}, {"number": "1000", "ID": "3", "small": 20}),
            ({"number": 0, "text": "", "flag": False, "things": [], "inner": None, "colour": "BLUE", "other": [1]}, {}),
        ]:
            self.assertEqual(self.server.post("/v3/echo", given), (200, expected))
        for version in "v3beta", "v3alpha":
            self.assertEqual(self.server.post(f"/{version}/echo?x=1", {}), (200, {}))

    def test_wrong_requests(self):
        wrong = [{"raw_bytes": text} for text in ("a", "a b c d", "YQ=", "YQ==YQ==", 5)]
        wrong += [{"number": value} for value in (1.5, "x", " 1", "", True, "9223372036854775808", 1e300)]
        wrong += [{"ID": -1}, {"small": 2**31}, {"flag": 1}, {"text": "a\0b"}, {"things": {}}, {"things": [None]}]
        wrong += [{"inner": {}, "create_revision": 1}, {"raw_bytes": "", "rawBytes": ""}, '{"flag":true,"flag":true}']
        wrong += ["[]", "{", "{]", "nonsense", b'{"text":"\xff"}', '{"inner":' * 300 + "{}" + "}" * 300]
        for body in wrong:
            status, answer = self.server.post("/v3/echo", body)
            self.assertEqual((status, answer["code"]), (400, 3), body)

    def test_oversized_requests_leave_the_connection_usable(self):
        client = self.server.http1()
        values = [{"raw_bytes": base64.b64encode(bytes(size)).decode()} for size in (2**21, 2**23)]
        for body, status in zip([*values, {"other": [{}] * 60000}, {}], (429, 429, 429, 200)):
            client.request("POST", "/v3/echo", json.dumps(body))
            response = client.getresponse()
            self.assertEqual((response.status, json.load(response).get("code", 8)), (status, 8))

    def test_rounded_revisions(self):
        for text, taken in ("1.7985312000002e+15", 1798531200000150), ("1798531200000200.0", 1798531200000200):
            self.assertEqual(
                self.server.post("/v3/echo", '{"start_revision":%s}' % text), (200, {"start_revision": str(taken)})
            )
        status, answer = self.server.post("/v3/echo", '{"create_revision":1.7985312000002e+15}')
        self.assertEqual((status, "exponent form" in answer["message"]), (400, True))

    def test_exact_revisions_may_have_an_exponent(self):
        for name in "start_revision", "create_revision":
            for text in "1.7985312000002E15", "1.798531200000200e+15", '"1.798531200000200e+15"':
                answer = self.server.post("/v3/echo", '{"%s":%s}' % (name, text))
                self.assertEqual(answer, (200, {name: "1798531200000200"}), text)

    def test_foreign_web_pages_are_refused(self):
        server = self.serve(origins="https://console.example,http://other.example:8080")
        good = "https://Console.example http://other.example:8080 http://localhost:3000 http://127.0.0.2 http://[::1]:1"
        bad = "http://console.example https://console.example.org http://other.example null http://localhost.example"
        bad += " http://127.0.0.1.example http://localhost@site.example file://localhost http:// http://[ \xff"
        for origin in good.split() + bad.split(" ") + [""]:
            status = server.post("/v3/echo", {}, {"Origin": origin, "Host": origin.partition("//")[2]})[0]
            self.assertEqual(status, 200 if origin in good.split() else 403, origin)
        self.assertEqual(server.metric("requests_foreign_total"), len(bad.split()) + 1)
        self.assertIn("[etcd] origins", server.post("/v3/echo", {}, {"Origin": "null"})[1]["message"])
        self.assertEqual(server.post("/v3/echo", {}, {"Host": "odd", "Grpc-Metadata-Origin": "billing"})[0], 200)
        self.assertEqual(server.fetch("GET", "/metrics", headers={"Origin": "null"})[0], 200)
        self.assertEqual(self.serve(origins="*").post("/v3/echo", {}, {"Origin": "null"})[0], 200)

    def test_errors(self):
        for code, status in (3, 400), (5, 404), (7, 403), (9, 400), (13, 500), (14, 503), (16, 401):
            expected = {"error": "why", "code": code, "message": "why"}
            self.assertEqual(self.server.post("/v3/fail", {"small": code, "text": "why"}), (status, expected))
        self.assertEqual(self.server.post("/v3/nothing", {})[0], 404)
        self.assertEqual(self.server.fetch("GET", "/v3/echo")[0], 501)
        self.assertEqual(self.server.fetch("GET", "/nothing"), (404, "404 page not found\n"))
        self.assertEqual(self.server.fetch("POST", "/metrics")[0], 405)
        self.assertEqual(self.server.fetch("HEAD", "/metrics"), (200, ""))
        self.assertEqual(self.server.post("/v3/hold", {}, {"Grpc-Timeout": "1m"})[0], 504)

    def test_headers_reach_the_service(self):
        answer = self.server.post("/v3/about", {}, {"Authorization": "t", "Grpc-Metadata-Hasleader": "true"})[1]
        self.assertEqual(answer, {"text": f"http://127.0.0.1:{self.server.port} - t", "flag": True})

    def test_a_stream_has_a_chunk_for_each_line(self):
        body = '{"number":1}\n{"text":"}"}{"small":5,"text":"why"}'
        answer = self.server.exchange(request("/v3/chat", body, "Connection: close\r\n"))
        *results, last = map(json.loads, re.findall(rb"\r\n[0-9a-f]+\r\n(.*\n)(?=\r\n)", answer))
        self.assertEqual(results, [{"result": {"number": "1"}}, {"result": {"text": "}"}}])
        self.assertEqual([last["error"][name] for name in ("code", "grpc_code", "message")], [5, 5, "why"])
        self.assertTrue(answer.startswith(b"HTTP/1.1 200") and answer.endswith(b"\r\n0\r\n\r\n"))
        self.assertEqual(self.server.post("/v3/chat", {"small": 7})[0], 403)

    def test_a_stream_answers_while_its_request_is_open(self):
        with self.server.connect() as connection, connection.makefile("rb") as lines:
            connection.sendall(b"POST /v3/chat HTTP/1.1\r\nTransfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\n")
            self.assertEqual(lines.readline(), b"HTTP/1.1 100 Continue\r\n")
            for byte in b'c\r\n{"number":1}\r\n':
                connection.sendall(bytes([byte]))
            self.assertIn(b'{"result":{"number":"1"}}\n', lines)
        eventually(lambda: self.server.metric("open_calls") == 1)

    def test_pipelined_requests_keep_their_order(self):
        upgrade = "Connection: Upgrade\r\nUpgrade: h2c\r\nEmpty:\r\n"
        requests = b"".join(request("/v3/echo", '{"small":%d}' % i, upgrade) for i in range(1, 1000))
        answer = self.server.exchange(requests + b"GET /admit HTTP/1.0\r\n\r\n")
        self.assertEqual(list(map(int, re.findall(rb'"small":(\d+)', answer))), list(range(1, 1000)))

    def test_a_target_may_be_a_whole_url(self):
        self.assertEqual(self.server.post("http://a:1/v3/echo", {"small": 1}), (200, {"small": 1}))
        self.assertEqual(self.server.fetch("GET", "HTTPS://[::1]/admit?q"), (200, "0 q"))
        for target in "http://a", "http://a?/admit", "ftp://a/admit":
            self.assertEqual(self.server.fetch("GET", target)[0], 404)

    def test_lines_end_as_with_etcd(self):
        head = b"POST /v3/about HTTP/1.1\nEmpty:\nToken: t\r\nConnection: close\nContent-Length: 2\n\n"
        self.assertIn(b' - t"', self.server.exchange(head + b"{}"))
        for line in b"X:\rToken: t\r\n\r\n", b"X: y\r\n\rX", b"X: y\0z\r\n\r\n", b"Content-Length : 0\r\n\r\n":
            self.assertIn(b"HTTP/1.1 400", self.server.exchange(b"GET /admit HTTP/1.0\r\n" + line), line)

    def test_many_small_headers_are_limited_for_each_request(self):
        half = "X: y\r\n" * 10000
        answer = self.server.exchange(b"".join(request("/v3/echo", "{}", more) for more in (half, half, half * 2)))
        self.assertEqual(re.findall(rb"HTTP/1.1 (\d+)", answer), [b"200", b"200", b"431"])

    def test_a_body_has_one_length(self):
        chunked = b"POST /v3/about HTTP/1.1\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n"
        self.assertIn(b' - -"', self.server.exchange(chunked + b"\r\n2\r\n{}\r\n0\r\nToken: t\r\n\r\n"))
        for rest in b"Content-Length: 2\r\n\r\n{}", b"\r\n1\r\n{}\r\n0\r\n\r\n", b"Transfer-Encoding: gzip\r\n\r\n":
            self.assertIn(b"HTTP/1.1 400", self.server.exchange(chunked + rest), rest)

    def test_wrong_http(self):
        self.assertIn(b"400 Bad Request", self.server.exchange(b"\x16\x03\x01 nonsense"))
        self.assertIn(b"400 Bad Request", self.server.exchange(request("/v3/echo", "{}", "Content-Length: 1\r\n")))
        self.assertIn(b"HTTP/1.1 431", self.server.exchange(request("/v3/echo", "{}", "X: " + "x" * 10**5 + "\r\n")))
        self.assertEqual(self.server.fetch("POST", "/v3/echo", "{}", {"Token": "x" * 9000})[0], 431)

    def test_a_refusal_waits_for_a_short_request_in_http2(self):
        client, headers = self.server.http2(), {"content-type": "text/plain", "origin": "null"}
        short, long = (client.begin("/v3/echo", {**headers, "content-length": size}) for size in ("2", "9999999"))
        self.assertEqual(client.finish(long).headers[":status"], "403")
        client.sync()
        self.assertEqual(client.streams[short].headers, {})
        client.send(short, b"{}", end=True)
        self.assertEqual(client.finish(short).headers[":status"], "403")

    def test_a_refused_upload_can_be_finished_in_http2(self):
        """curl and Java's HttpClient look at the refusal only then."""
        client, size = self.server.http2(), 5_000_000
        headers = {"content-type": "text/plain", "origin": "null", "content-length": str(size)}
        number = client.begin("/v3/echo", headers)
        self.assertEqual(client.finish(number).headers[":status"], "403")
        client.streams[number].ended = False
        client.send(number, bytes(size), end=True)
        client.sync()
        self.assertEqual(self.server.metric("received_bytes_total") // size, 1)

    def test_a_refusal_that_waits_outlasts_a_late_admission(self):
        client = self.server.http2()
        headers = {"content-type": "application/json", "content-length": "2", "token": "later", "grpc-timeout": "50m"}
        number = client.begin("/v3/echo", headers)
        client.sync()
        time.sleep(0.1)
        client.sync()
        self.server.fetch("GET", "/admit?all")
        client.send(number, b"{}", end=True)
        self.assertEqual(client.finish(number).headers[":status"], "504")

    def test_http2_serves_json_and_pages_too(self):
        client, plain = self.server.http2(), {"content-type": "application/json"}
        self.assertEqual(client.call("/v3/echo", b'{"small":1}', plain).body, b'{"small":1}')
        self.assertEqual(client.call("/v3/chat", b"{}{}", plain).body, b'{"result":{}}\n' * 2)
        self.assertEqual(client.call("/admit?q", b"", {":method": "GET", **plain}).body, b"0 q")
