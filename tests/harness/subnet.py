"""A network like the users': hosts on a switch, which can vanish, have thousands of addresses, or a slow link.

    subnet = self.enterContext(Subnet())
    cluster = self.enterContext(Cluster(5, subnet=subnet, port="dpdk"))
    crowd = subnet.add_host(addresses=2000)

Each host is a network namespace. Its processes may not administer the network, and get the socket buffers that the
kernel has long allowed by default, 208 KiB. The test itself is plugged into the switch too. It depends on
`subnet_programs`, and is skipped without the right to create namespaces.
"""

import json
import os
import shutil
import subprocess
from contextlib import ExitStack
from ipaddress import IPv4Network, collapse_addresses
from unittest import SkipTest

from harness.faults import preloaded
from harness.network import has_own_network
from harness.processes import Process
from harness.waiting import TIMEOUT_S

NETWORK = IPv4Network("10.9.0.0/16")
TEST_ADDRESS = NETWORK[254]  # hosts have the addresses below it
FIRST_OF_MANY = 4096  # where the further addresses of hosts begin


class _Namespace(Process):
    def __init__(self):
        super().__init__("unshare", "--net", "sh", "-c", "echo ready && exec sleep infinity")
        self.await_text("ready")
        self.enter = ["nsenter", f"--net=/proc/{self.pid}/ns/net"]


def _ip(enter, *lines):
    subprocess.run([*enter, "ip", "-batch", "-"], input="\n".join(lines), text=True, check=True)


class Host:
    """Its card is eth0. `addresses` are further ones, in a row, to which its programs may bind."""

    def __init__(self, subnet, namespace, number, addresses, for_dpdk):
        self._subnet, self._enter, self._port = subnet, namespace.enter, f"port{number}"
        self.address, self.addresses = str(NETWORK[number]), list(map(str, addresses))
        unprivileged = [] if for_dpdk else ["setpriv", "--bounding-set", "-net_admin,-net_bind_service"]
        self.prefix = [*self._enter, *unprivileged]  # of a command
        self.variables = preloaded("tests/harness/libusual_buffers.so")  # for its environment

    def start(self, *command, env=None):
        return Process(*self.prefix, *command, env=self.variables | (env or {}))

    def run(self, *command, env=None):
        """Returns how the command has ended."""
        env = os.environ | {name: str(value) for name, value in (self.variables | (env or {})).items()}
        words = [*self.prefix, *map(str, command)]
        return subprocess.run(words, env=env, capture_output=True, text=True, timeout=3 * TIMEOUT_S)

    def switch_off(self):
        """Nothing answers for it any more, not even to ARP. Its processes go on, unless the test ends them."""
        _ip(self._subnet.switch, f"link set {self._port} nomaster")

    def switch_on(self):
        _ip(self._subnet.switch, f"link set {self._port} master switch")

    def change_mac(self):
        """Its kernel sends no ARP packet for that, not even a request: it keeps the neighbours that it knows."""
        listed = subprocess.check_output([*self._enter, "ip", "-json", "-4", "neighbour"])
        known = [entry for entry in json.loads(listed) if "lladdr" in entry]
        kept = [f"neighbour replace {entry['dst']} lladdr {entry['lladdr']} dev eth0" for entry in known]
        _ip(self._enter, f"link set eth0 address 02:{os.urandom(5).hex(':')}", *kept)

    def limit_rate(self, rate, queue="1mb"):
        """Of what it sends, in the units of tc, such as "10mbit". The link drops what the queue cannot hold."""
        words = f"tc qdisc replace dev eth0 root tbf rate {rate} burst 16kb limit {queue}".split()
        subprocess.run([*self._enter, *words], check=True)

    def end_limit(self):
        subprocess.run([*self._enter, *"tc qdisc delete dev eth0 root".split()], check=True)


class Subnet(ExitStack):
    """The end of a `with` block removes it. End the processes of its hosts before."""

    def __enter__(self):
        if not has_own_network() or not shutil.which("tc") or subprocess.run(["unshare", "--net", "true"]).returncode:
            raise SkipTest("it needs iproute2, and the right to create network namespaces")
        self._kernels, self._next_address = [[]], FIRST_OF_MANY
        self.switch = self._add_namespace().enter
        _ip(self.switch, "link add switch type bridge", "link set switch up")
        self._plug_in("test", os.getpid())
        self.callback(_ip, [], "link delete eth0")
        _ip([], f"address add {TEST_ADDRESS}/{NETWORK.prefixlen} dev eth0", "link set eth0 up")
        return self

    def _add_namespace(self):
        namespace = _Namespace()
        self.callback(namespace.kill)
        return namespace

    def _plug_in(self, port, pid):
        # As on a cable, a GSO batch arrives as single frames.
        cable = f"link add {port} type veth peer name eth0 netns {pid}"
        _ip(self.switch, cable, f"link set {port} gso_max_segs 1 master switch up")

    def add_host(self, addresses=0, for_dpdk=False):
        """With `for_dpdk`, its kernel does not know its address, and its processes may configure the card."""
        namespace, number = self._add_namespace(), len(self._kernels)
        many = [NETWORK[self._next_address + i] for i in range(addresses)]
        self._next_address += addresses
        self._kernels.append(namespace.enter)
        self._plug_in(f"port{number}", namespace.pid)
        own = [] if for_dpdk else [f"address add {NETWORK[number]}/{NETWORK.prefixlen} dev eth0"]
        routes = [f"route add local {block} dev lo" for block in collapse_addresses(many)]
        _ip(namespace.enter, "link set lo up", "link set eth0 up", *own, *routes)
        return Host(self, namespace, number, many, for_dpdk)

    def forget_neighbours(self):
        """All kernels must ask for MAC addresses again. That saves the minute in which those of dead hosts expire."""
        for enter in self._kernels:
            done = subprocess.run([*enter, *"ip neighbour flush dev eth0".split()], capture_output=True, text=True)
            # ip gives up if traffic keeps adding entries. Its first round has removed the old ones.
            assert done.returncode == 0 or "Flush not complete" in done.stdout, done.stderr
