"""A secure node and its gateways, set up as the manual says, and the teams that use them."""
import itertools
import os
import re
import subprocess
import threading
import time

PATIENCE_S = int(os.environ.get("PATIENCE_S", 60))
NOT_FOUND, REFUSED = 10, 8  # exit statuses of the command line
SMALL_NODE = """[limits]
sessions = 2048
leases = 1024
locks = 1024
claims = 2048
keys = 32768
pieces = 400000
[topology]
idle = sleep
[raft]
log_entries = 16384
log_size = 4MiB
[wal]
segment_size = 4MiB
"""


def eventually(holds, what):
    deadline = time.monotonic() + PATIENCE_S
    while not (result := holds()):
        assert time.monotonic() < deadline, f"waited in vain for {what}"
        time.sleep(0.05)
    return result


def start(*command, **pipes):
    return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], stdin=subprocess.DEVNULL, **pipes)


class Server:
    def __init__(self, name, *command):
        self.name = name
        with open(f"{name}.log", "w") as log:
            self.process = start(*command, stdout=log, stderr=log)

    def log(self):
        with open(f"{self.name}.log", errors="replace") as log:
            return log.read()

    def stop(self):
        self.process.terminate()
        assert self.process.wait(PATIENCE_S) == 0, f"{self.name} has failed:\n{self.log()[-3000:]}"


class Gateway(Server):
    """`settings` has lines by section, which replace the usual ones. Each port is chosen by the system."""

    def __init__(self, world, credentials, settings):
        name, files = world.unique("gateway"), "cluster/gateway-11"
        sections = {
            "cluster": f"endpoints = {world.endpoints}\ntimeout = 60s",
            "security": f"credentials = {credentials or files + '/gateway.pem'}",
            "etcd": "listen = 127.0.0.1:0",
            "redis": "listen = 127.0.0.1:0\nflush = on",
            "zookeeper": "listen = 127.0.0.1:0\nmax_timeout = 600s",
            "consul": "listen = 127.0.0.1:0\nbody = 1MiB\nmin_ttl = 1s",
            "service": "ttl = 600s\nhistory_timeout = 0s",
            "tls": f"certificate = {files}/listener.pem\nkey = {files}/listener.pem\n"
            f"client_authority = {files}/clients.crt\nclient_certificates = optional",
            **settings,
        }
        if credentials and not credentials.startswith("cluster/"):
            del sections["consul"]  # it needs the role of a real gateway
        with open(f"{name}.ini", "w") as file:
            file.writelines(f"[{section}]\n{lines}\n" for section, lines in sections.items())
        super().__init__(name, f"{world.build}/gateway/program/conclave-gateway", "--config", f"{name}.ini")
        last = "ready for Consul" if "consul" in sections else "ready for ZooKeeper"
        eventually(lambda: last in self.log() or self.process.poll() is not None, name)
        assert self.process.poll() is None, self.log()
        ports = re.findall(r"ready for (etcd|Redis|ZooKeeper|Consul).*:(\d+)", self.log())
        self.ports = {kind: int(port) for kind, port in ports}


class User:
    """Credentials. `file` is None for a client without any."""

    def __init__(self, name, file):
        self.name, self.file = name, file

    def password(self):
        with open(self.file) as file:
            return "".join(line.strip() for line in file if not line.startswith("-"))


class World:
    """It lives in the current directory. The nodes can be from another build."""

    def __init__(self, build, node_build, is_byzantine=False):
        self.build, self.numbers, self.backups = build, itertools.count(1), threading.Lock()
        ids = range(1, 5 if is_byzantine else 2)
        self.endpoints = ",".join(f"127.0.0.1:{7099 + id}" for id in ids)
        nodes = ",".join(f"{id}@127.0.0.1:{7099 + id}" for id in ids)
        protocol = "bft" if is_byzantine else "raft"
        self.admin("cluster", "new", "--nodes", nodes, "--gateways", "11@127.0.0.1", "--protocol", protocol)
        self.nodes = []
        for id in ids:
            with open(f"cluster/node-{id}/node.ini", "r+") as file:
                text = re.sub("log_size = .*\n", "", file.read()) + SMALL_NODE
                file.seek(0)
                file.write(text if is_byzantine else text.replace("pre_shared = off", "pre_shared = on"))
            # A secure node lets nobody trace it, which LeakSanitizer would have to.
            program = "env", "LSAN_OPTIONS=detect_leaks=0", f"{node_build}/dataplane/conclaved"
            self.nodes.append(Server(f"node{id}", *program, "--config", file.name))
        self.node = self.nodes[0]
        self.admin("role", "set", "mirror", "read:", "write:consul/")
        self.admin("identity", "set", "conclave://gateway", "mirror")
        self.gateway = Gateway(self, None, {})
        self.keeper = User("keeper", "keeper.pem")  # no gateway may act for the administrator
        self.admin("shell", "--stop-on-error", input="role set keeper read,write:\nidentity set keeper keeper\n")
        self.admin("credentials", "new", "keeper", "--out", self.keeper.file)

    def unique(self, word):
        return f"{word}{next(self.numbers)}"

    def command(self, file, *words):
        credentials = ["--credentials", file] if file else []
        return [
            f"{self.build}/client/conclave",
            "-e",
            self.endpoints,
            "--timeout",
            f"{PATIENCE_S}s",
            *credentials,
            *words,
        ]

    def run(self, file, *words, **more):
        command = self.command(file, *words)
        return subprocess.run(command, capture_output=True, text=True, errors="replace", timeout=3 * PATIENCE_S, **more)

    def admin(self, *words, **more):
        done = self.run(None if words[0] in ("cluster", "credentials") else "cluster/admin/admin.pem", *words, **more)
        assert done.returncode == 0, f"{words}: {done.stderr}"
        return done.stdout.strip()

    def stop(self):
        for server in self.gateway, *self.nodes:
            server.stop()


class Case:
    """One row at one door. Its names are its own: `mine` is the prefix of its team, and `theirs` that of another."""

    def __init__(self, world, kind):
        self.world, self.kind, self.admin = world, kind, world.admin
        self.mine, self.theirs = (f"{kind.root}{world.unique(word)}/" for word in ("team", "other"))
        self.gateway, self.cleanups = world.gateway, []
        kind.prepare(self)

    def credentials(self, name, valid=None, with_password=None):
        file = self.world.unique("credentials") + ".pem"
        is_shared = self.kind.uses_password if with_password is None else with_password
        valid = valid or f"{10**6 + next(self.world.numbers)}s"  # pre-shared keys with the same dates are the same
        self.admin("credentials", "new", name, "--out", file, "--valid", valid, *(["--pre-shared"] * is_shared))
        return User(name, file)

    def user(self, *rules, quota=None, with_password=None):
        """Without rules, it may do everything with `mine`. Its role has its name."""
        name = self.world.unique("user")
        role = " ".join(rules or [f"read,write,lock:{self.mine}"])
        lines = f"role set {name} {role}\nidentity set {name} {name} {'--quota ' + quota if quota else ''}\n"
        self.admin("shell", "--stop-on-error", input=lines)
        return self.credentials(name, with_password=with_password)

    def gateway_credentials(self):
        """Those of a further gateway."""
        number = 100 + next(self.world.numbers)
        self.admin("cluster", "gateway", f"{number}@127.0.0.1")
        return User("conclave://gateway", f"cluster/gateway-{number}/gateway.pem")

    def open(self, user):
        door = self.kind(self, user)
        self.cleanups.append(door.close)
        return door

    def door(self, *rules, quota=None):
        return self.open(self.user(*rules, quota=quota))

    def use_gateway(self, credentials=None, **settings):
        """Doors that are opened from now on use a gateway of their own."""
        self.gateway = Gateway(self.world, credentials, settings)
        self.cleanups.append(self.gateway.stop)

    def put(self, key, value):
        """With all permissions, and so that the door can see it."""
        self.kind.put_freely(self, key, value)

    def value(self, key):
        done = self.world.run("cluster/admin/admin.pem", "get", key)
        assert done.returncode in (0, NOT_FOUND), done.stderr
        return done.stdout.strip() if done.returncode == 0 else None

    def close(self):
        for cleanup in reversed(self.cleanups):
            cleanup()
