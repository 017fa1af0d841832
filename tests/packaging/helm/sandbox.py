"""The namespaces and files of one pod, as a kubelet and a container engine would provide them.

The image is this machine's /usr, with the programs of the build. Names come only from /etc/hosts.
"""
import itertools
import os
import shlex
import shutil
import signal
import subprocess
from pathlib import Path

PODS = "10.88.1"
PATH = "/build/client:/build/dataplane:/build/gateway/program:/usr/bin"
numbers, versions = itertools.count(1), itertools.count(1)


def ip(*lines, namespace=None):
    words = ["-n", namespace] if namespace else []
    subprocess.run(["ip", *words, "-batch", "-"], input="\n".join(lines), text=True, check=True)


def make_network():
    ip("link add pods type bridge", "address add 10.88.0.1/16 dev pods", "link set pods up")


def replace(path, text, mode=0o644):
    new = path.with_name(".new")
    new.write_text(text)
    new.chmod(mode)
    new.rename(path)


class Sandbox:
    def __init__(self, name, security, build):
        self.name, self.security, self.build, self.number = name, security, build, next(numbers)
        self.address, self.folder = f"{PODS}.{self.number}", Path(f"pods/{self.number}").absolute()
        self.root, self.shown, self.hosts, self.process = self.folder / "root", {}, None, None
        for folder in "etc", "usr", "proc", "dev", "sys", "build":
            (self.root / folder).mkdir(parents=True)
        for link in "bin", "lib", "lib64":
            (self.root / link).symlink_to(f"usr/{link}")
        shutil.copy("/etc/ld.so.cache", self.root / "etc")
        (self.root / "etc/nsswitch.conf").write_text("hosts: files\n")
        (self.root / "etc/host.conf").write_text("multi on\n")
        veth = f"pod{self.number}"
        ip(f"netns add {name}", f"link add {veth} up master pods type veth peer name eth0 netns {name}")
        ip("link set lo up", f"address add {self.address}/16 dev eth0", "link set eth0 up", namespace=name)
        if Path(f"cut-off-{name}").exists():  # from the other pods, but not from probes
            ip(f"route add blackhole {PODS}.0/24", namespace=name)

    def remove(self):
        ip(f"link del pod{self.number}", f"netns del {self.name}")

    def show_hosts(self, text):
        if text != self.hosts:
            replace(self.root / "etc/hosts", text)
        self.hosts = text

    def make_writable(self, folder):
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "lost+found").mkdir(0o700, exist_ok=True)
        os.chown(folder, 0, self.security["fsGroup"])
        folder.chmod(0o2775)
        return folder

    def show_files(self, volume, files, mode):
        """All files change at once, because each is reached through the link ..data."""
        folder = self.folder / volume
        if self.shown.get(volume) == files:
            return folder
        self.shown[volume] = files
        old, new = (folder / "..data").resolve(), folder / f"..{next(versions)}"
        for name, content in files.items():
            (new / name).parent.mkdir(parents=True, exist_ok=True)
            (new / name).write_bytes(content)
            os.chown(new / name, 0, self.security["fsGroup"])
            (new / name).chmod(mode | 0o440)
        (folder / "..new").symlink_to(new.name)
        (folder / "..new").rename(folder / "..data")
        for top in new.iterdir():
            if not (folder / top.name).is_symlink():
                (folder / top.name).symlink_to(f"..data/{top.name}")
        if old.name != "..data":
            shutil.rmtree(old)
        return folder

    def start(self, command, variables, mounts):
        """`mounts` has a folder, a path in the container, and whether it is read-only."""
        security, root = self.security, str(self.root)
        user = ["setpriv", f"--reuid={security['runAsUser']}", f"--regid={security['runAsGroup']}"]
        user += [f"--groups={security['fsGroup']}", "--no-new-privs", "--bounding-set=-all", "--pdeathsig=KILL"]
        user += ["env", "-i", f"PATH={PATH}", *(f"{name}={value}" for name, value in variables.items())]
        steps = [["hostname", self.name]]
        system = [(root, "", True), (self.build, "/build", True)] + [(p, p, True) for p in ("/usr", "/dev", "/sys")]
        for folder, path, read_only in system + mounts:
            Path(root + path).mkdir(parents=True, exist_ok=True)
            steps.append(["mount", "--bind", "-o", "ro" if read_only else "rw", str(folder), root + path])
        steps += [["mount", "-t", "proc", "proc", root + "/proc"], ["exec", "chroot", root, *user, *command]]
        outside = ["setpriv", "--pdeathsig", "KILL", "ip", "netns", "exec", self.name]
        outside += ["unshare", "--uts", "--pid", "--fork", "--kill-child", "sh", "-ec"]
        with open(f"{self.name}.log", "a") as log:
            script = "\n".join(map(shlex.join, steps))
            self.process = subprocess.Popen([*outside, script], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        enter = f'exec nsenter -t "$(pgrep -P {self.process.pid})" -m -u -n -p -r -w {shlex.join(user)} "$@"'
        replace(self.entrance, f"#!/bin/sh\n{enter}\n", 0o755)

    @property
    def entrance(self):
        """A program that runs its arguments in the container."""
        return Path("exec", self.name)

    def runs(self):
        return self.process is not None and self.process.poll() is None

    def terminate(self):
        for child in subprocess.run(["pgrep", "-P", str(self.process.pid)], capture_output=True).stdout.split():
            os.kill(int(child), signal.SIGTERM)

    def kill(self):
        self.entrance.unlink(missing_ok=True)
        if self.process:
            self.process.kill()
            self.process.wait()
