"""A secure node and its gateways, set up as the manual says, and the teams that use them."""
import itertools
import os
import threading
from contextlib import ExitStack

from harness.cluster import Cluster
from harness.gateway import Gateway

NOT_FOUND, REFUSED = 10, 8  # exit statuses of the command line
NODE = """[limits]
sessions = 2048
leases = 1024
locks = 1024
claims = 2048
keys = 32768
pieces = 400000
[raft]
log_entries = 16384
"""
GATEWAY_SETTINGS = """flush = on
[zookeeper]
max_timeout = 600s
[service]
history_timeout = 0s
[tls]
certificate = cluster/gateway-11/listener.pem
key = cluster/gateway-11/listener.pem
client_authority = cluster/gateway-11/clients.crt
client_certificates = optional
"""


class User:
    """Credentials. `file` is None for a client without any."""

    def __init__(self, name, file):
        self.name, self.file = name, file

    def password(self):
        with open(self.file) as file:
            return "".join(line.strip() for line in file if not line.startswith("-"))


class World(ExitStack):
    """Its files are in a new folder, which becomes the current directory."""

    def __init__(self, is_byzantine=False):
        super().__init__()
        os.umask(0o077)
        self.numbers, self.backups = itertools.count(1), threading.Lock()
        options = "--gateways", "11@127.0.0.1", "--protocol", "bft" if is_byzantine else "raft"
        settings = NODE + ("" if is_byzantine else "[security]\npre_shared = on")
        self.cluster = Cluster(4 if is_byzantine else 1, settings, secure=True, options=options)

    def __enter__(self):
        os.chdir(self.enter_context(self.cluster).folder)
        self.node = self.cluster.nodes[1]
        self.admin("role", "set", "mirror", "read:", "write:consul/")
        self.admin("identity", "set", "conclave://gateway", "mirror")
        self.gateway = self.start_gateway()
        self.callback(self.cluster.stop)
        self.callback(self.gateway.stop)
        self.keeper = User("keeper", "keeper.pem")  # no gateway may act for the administrator
        self.admin("shell", "--stop-on-error", input="role set keeper read,write:\nidentity set keeper keeper\n")
        self.admin("credentials", "new", "keeper", "--out", self.keeper.file)
        return self

    def start_gateway(self, credentials=None, **sections):
        """`sections` has further lines for each section of its file."""
        credentials = credentials or "cluster/gateway-11/gateway.pem"
        protocols, sections = ["redis", "zookeeper"], {"security": f"credentials = {credentials}", **sections}
        if credentials.startswith("cluster/") or "consul" in sections:  # with logins, it needs a gateway's role
            protocols.append("consul")
            sections = {"consul": "body = 1MiB\nmin_ttl = 1s", **sections}
        settings = GATEWAY_SETTINGS + "".join(f"[{name}]\n{lines}\n" for name, lines in sections.items())
        return Gateway(self.cluster, *protocols, settings=settings).await_ready()

    def unique(self, word):
        return f"{word}{next(self.numbers)}"

    def variables(self, file):
        return {"CONCLAVE_ENDPOINTS": self.cluster.endpoints, **({"CONCLAVE_CREDENTIALS": file} if file else {})}

    def run(self, file, *words, **more):
        return self.cluster.run(*words, variables=self.variables(file), **more)

    def admin(self, *words, **more):
        return self.cluster.conclave(*words, **more)


class Case:
    """One row at one frontend. It has its own names: `mine` is the prefix of its team, `theirs` that of another."""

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
        frontend = self.kind(self, user)
        self.cleanups.append(frontend.close)
        return frontend

    def frontend(self, *rules, quota=None):
        return self.open(self.user(*rules, quota=quota))

    def use_gateway(self, credentials=None, **settings):
        """Frontends that are created from now on use a gateway of their own."""
        self.gateway = self.world.start_gateway(credentials, **settings)
        self.cleanups.append(self.gateway.stop)

    def put(self, key, value):
        """With all permissions, and so that the frontend can see it."""
        self.kind.put_freely(self, key, value)

    def value(self, key):
        done = self.world.run("cluster/admin/admin.pem", "get", key)
        assert done.returncode in (0, NOT_FOUND), done.stderr
        return done.stdout.strip() if done.returncode == 0 else None

    def close(self):
        for cleanup in reversed(self.cleanups):
            cleanup()
