"""A cluster of one node, and gateways that the tests start, stop and kill."""
import urllib.request

from harness.cases import ClusterTest
from harness.clients.redis import RedisAssertions
from harness.gateway import Gateway
from harness.network import needs_own_network

WEB = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Member(Gateway):
    """Gateway N has the ports 2000 + N for etcd, and 6000 + 10 * N for Redis."""

    def __init__(self, cluster, number, settings="", host="127.0.0.1", **how):
        ports = f"[etcd]\nlisten = {host}:{2000 + number}\n[redis]\nlisten = {host}:{6000 + 10 * number}\n"
        ports = "[security]\nopen = on\n" * (host == "0.0.0.0") + ports
        super().__init__(cluster, "redis", settings=f"{ports}instances = 2\n{settings}", **how)

    @property
    def address(self):
        return [self.host, str(self.port)]

    def post(self, path, **request):
        status, answer = self.connect(protocol="etcd").post("/v3/" + path, request)
        assert status == 200, answer
        return answer

    def members(self):
        """Their URLs, behind a barrier."""
        members = self.post("cluster/member/list", linearizable=True)["members"]
        return [url for member in members for url in member["clientURLs"]]


@needs_own_network
class ServiceTest(RedisAssertions, ClusterTest):
    durability, limits = "memory", ""

    @property
    def settings(self):
        return f"[node]\ndurability = {self.durability}\n[wal]\nsegments = 4\n[limits]\n{self.limits}"

    def gateway(self, number, settings="", **how):
        return self.enterContext(Member(self.cluster, number, settings, **how))
