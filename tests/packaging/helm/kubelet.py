"""Stands in for the kubelet, the scheduler and the name server, in the namespace "default". It knows only the parts of
a pod that the chart uses. Each pod writes NAME.log in the current directory, and exec/NAME enters its container.
If images/TAG exists, it is the build for images with that tag.

    kubelet.py BUILD
"""
import base64
import faulthandler
import http.client
import json
import os
import ssl
import subprocess
import sys
import threading
import time
from pathlib import Path

import issuer
from sandbox import Sandbox, make_network

DOMAIN = "default.svc.cluster.local"
CORE, CERTIFICATES = "/api/v1/namespaces/default/", "/apis/cert-manager.io/v1/namespaces/default/"
KINDS = {kind: CORE for kind in ("pods", "services", "secrets", "configmaps", "persistentvolumeclaims")}
KINDS.update(certificates=CERTIFICATES, issuers=CERTIFICATES)
LOGIN = {"Authorization": "Bearer secret"}
STEP_S, RESTART_S = 0.2, 2
objects = {}  # by kind and name
outdated = threading.Event()  # whether `objects` must be read again


def connect():
    return http.client.HTTPSConnection("127.0.0.1", 6443, context=ssl._create_unverified_context())


server = connect()


def call(method, path, body=None):
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    server.request(method, path, body and json.dumps(body), {**LOGIN, "Content-Type": kind})
    with server.getresponse() as response:
        answer = json.load(response)
    assert response.status < 300 or response.status in (404, 409), answer
    if method != "GET":
        outdated.set()
    return answer


def list_of(kind):
    return KINDS[kind] + kind + "?fieldSelector=" + ("type!=helm.sh/release.v1" if kind == "secrets" else "")


def watch(kind):
    """An event only causes new lists. Those of all kinds, so that no pod is newer than what it needs."""
    connection = connect()
    while True:
        connection.request("GET", list_of(kind) + "&watch=true", headers=LOGIN)
        with connection.getresponse() as response:
            assert response.status == 200, response.read()
            outdated.set()
            for _ in response:
                outdated.set()


def field_of(pod, reference):
    path = reference["fieldRef"]["fieldPath"]
    return pod["metadata"]["name"] if path == "metadata.name" else pod["metadata"]["annotations"][path.split("'")[1]]


def value_of(pod, variable):
    source = variable.get("valueFrom", {})
    if "configMapKeyRef" in source:
        reference = source["configMapKeyRef"]
        return objects["configmaps"].get(reference["name"], {}).get("data", {}).get(reference["key"], "")
    return field_of(pod, source) if source else variable["value"]


def files_of(pod, volume):
    """Raises KeyError while a source or one of its keys is missing."""
    if "downwardAPI" in volume:
        return {item["path"]: field_of(pod, item).encode() for item in volume["downwardAPI"]["items"]}
    files = {}
    for source in volume["projected"]["sources"] if "projected" in volume else [volume]:
        kind = "secret" if "secret" in source else "configMap"
        if source[kind].get("optional") and source[kind]["name"] not in objects[kind.lower() + "s"]:
            continue
        data = objects[kind.lower() + "s"][source[kind]["name"]]["data"]
        for item in source[kind].get("items") or [{"key": key, "path": key} for key in data]:
            text = data[item["key"]]
            files[item["path"]] = base64.b64decode(text) if kind == "secret" else text.encode()
    return files


def claim_of(volume):
    """The id of the volume's claim, or None while that is missing or being deleted."""
    claim = objects["persistentvolumeclaims"].get(volume["persistentVolumeClaim"]["claimName"])
    return claim["metadata"]["uid"] if claim and "deletionTimestamp" not in claim["metadata"] else None


class Pod:
    """`steps` is a generator, which yields whenever the pod has to wait."""

    def __init__(self, pod):
        self.name, self.uid, self.spec = pod["metadata"]["name"], pod["metadata"]["uid"], pod["spec"]
        self.labels, self.sandbox, self.folders = pod["metadata"].get("labels", {}), None, {}
        self.object, self.grace_s = pod, self.spec["terminationGracePeriodSeconds"]
        self.ready, self.is_deleted, self.steps = False, False, self.live()

    def tell(self, text):
        print(f"{self.name}: {text}", flush=True)

    def report(self, phase, ready=False):
        self.ready = ready
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        conditions = [{"type": "Ready", "status": str(ready), "lastTransitionTime": now}]
        status = {"phase": phase, "conditions": conditions, "podIP": self.sandbox.address}
        call("PATCH", f"{CORE}pods/{self.name}/status", {"status": status})

    def show_volumes(self):
        """False: one is not there yet."""
        for volume in self.spec.get("volumes", []):
            name = volume["name"]
            source = volume.get("projected") or volume.get("configMap") or volume.get("downwardAPI")
            if source:
                try:
                    files = files_of(self.object, volume)
                    self.folders[name] = self.sandbox.show_files(name, files, source["defaultMode"])
                except KeyError:
                    return False
            elif name not in self.folders:
                folder = Path("volumes", self.uid if "emptyDir" in volume else claim_of(volume))
                self.folders[name] = self.sandbox.make_writable(folder.absolute())
        return True

    def passes(self, container, kind):
        probe = container[kind]
        port = next(p["containerPort"] for p in container["ports"] if p["name"] == probe["httpGet"]["port"])
        connection = http.client.HTTPConnection(self.sandbox.address, port, timeout=probe["timeoutSeconds"])
        try:
            connection.request("GET", probe["httpGet"]["path"])
            status = connection.getresponse().status
        except OSError as error:
            status = error
        connection.close()
        if status != 200:
            self.tell(f"{kind}: {status}")
        return status == 200

    def verdicts(self, container, kind):
        """Yields True or False when a probe has reached its threshold, and otherwise None."""
        probe, last, count = container.get(kind), None, 0
        while probe is None:
            yield True
        while True:
            passed = self.passes(container, kind)
            last, count = passed, count + 1 if passed == last else 1
            due = time.monotonic() + probe["periodSeconds"]
            yield passed if count >= probe["successThreshold" if passed else "failureThreshold"] else None
            while time.monotonic() < due:
                yield None

    def start(self, container):
        variables = {variable["name"]: value_of(self.object, variable) for variable in container.get("env", [])}
        mounts = [
            (self.folders[mount["name"]], mount["mountPath"], mount.get("readOnly", False))
            for mount in container.get("volumeMounts", [])
        ]
        self.sandbox.start(container["command"], variables, mounts)
        self.tell(f"{container['name']} starts at {self.sandbox.address}")

    def run(self, container, is_main):
        """Until it ends, fails a probe, or is deleted. Returns its exit status."""
        self.start(container)
        startup, liveness, readiness = (
            self.verdicts(container, kind + "Probe") for kind in ("startup", "liveness", "readiness")
        )
        started = None
        while self.sandbox.runs() and not self.is_deleted:
            yield
            self.show_volumes()
            started = started or next(startup)
            if started is False or (started and next(liveness) is False):
                break
            if is_main and started and next(readiness) == (not self.ready):
                self.report("Running", not self.ready)
        self.report("Running")
        yield from self.stop(container)
        return self.sandbox.process.returncode

    def stop(self, container):
        began = time.monotonic()
        if self.sandbox.runs() and "lifecycle" in container:
            command = [self.sandbox.entrance, *container["lifecycle"]["preStop"]["exec"]["command"]]
            with open(f"{self.name}.hook.log", "a") as log:
                hook = subprocess.Popen(command, stdout=log, stderr=log)
            while hook.poll() is None and time.monotonic() < began + self.grace_s:
                yield
            self.tell(f"preStop: {hook.poll()}")
        if self.sandbox.runs():
            self.sandbox.terminate()
        while self.sandbox.runs() and time.monotonic() < began + self.grace_s:
            yield
        self.sandbox.kill()
        self.tell(f"{'stopped' if self.is_deleted else 'ended'} with status {self.sandbox.process.returncode}")

    def run_all(self):
        """Returns the last phase."""
        (main,), policy = self.spec["containers"], self.spec["restartPolicy"]
        for container in *self.spec.get("initContainers", []), main:
            while not self.is_deleted:
                status = yield from self.run(container, container is main)
                if status != 0 and policy == "Never":
                    return "Failed"
                if status == 0 and (container is not main or policy != "Always"):
                    break
                due = time.monotonic() + RESTART_S
                while time.monotonic() < due and not self.is_deleted:
                    yield
        return "Failed" if self.is_deleted else "Succeeded"

    def live(self):
        claims = [volume for volume in self.spec.get("volumes", []) if "persistentVolumeClaim" in volume]
        while not self.is_deleted and not all(map(claim_of, claims)):
            yield
        if self.is_deleted:
            return
        call("POST", f"{CORE}pods/{self.name}/binding", {"metadata": {"name": self.name}, "target": {"name": "test"}})
        image = Path("images", self.spec["containers"][0]["image"].split(":")[-1]).resolve()
        self.sandbox = Sandbox(self.name, self.spec["securityContext"], image if image.exists() else sys.argv[1])
        while not self.show_volumes() and not self.is_deleted:
            yield
        yield  # until it has its names
        self.report((yield from self.run_all()))
        while not self.is_deleted:
            yield
        self.sandbox.remove()
        call("DELETE", f"{CORE}pods/{self.name}", {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})


def hosts_lines(pods):
    """Without kube-proxy, each Service stands for the addresses of its pods."""
    yield f"127.0.0.1 kubernetes.{DOMAIN}\n"
    for name, service in objects["services"].items():
        spec = service["spec"]
        for pod in pods:
            if "selector" not in spec or not spec["selector"].items() <= pod.labels.items():
                continue
            if spec.get("publishNotReadyAddresses") or (pod.ready and not pod.is_deleted):
                yield f"{pod.sandbox.address} {name}.{DOMAIN} {name}\n"
                if spec["clusterIP"] == "None" and pod.spec.get("subdomain") == name:
                    yield f"{pod.sandbox.address} {pod.spec['hostname']}.{name}.{DOMAIN}\n"


def read_objects():
    outdated.clear()
    for kind in KINDS:
        objects[kind] = {item["metadata"]["name"]: item for item in call("GET", list_of(kind))["items"]}


def serve_certificates_and_claims():
    for secret in issuer.secrets_to_write(objects["certificates"], objects["issuers"], objects["secrets"]):
        name = secret["metadata"]["name"]
        call(*(("PUT", f"{CORE}secrets/{name}") if name in objects["secrets"] else ("POST", f"{CORE}secrets")), secret)
    for name, claim in objects["persistentvolumeclaims"].items():
        if claim["status"]["phase"] == "Pending":
            call("PATCH", f"{CORE}persistentvolumeclaims/{name}/status", {"status": {"phase": "Bound"}})


def step(pods):
    if outdated.is_set():
        read_objects()
        serve_certificates_and_claims()
    for name, pod in list(pods.items()):
        metadata = objects["pods"].get(name, {}).get("metadata", {})
        pod.is_deleted = metadata.get("uid") != pod.uid or "deletionTimestamp" in metadata
        pod.grace_s = metadata.get("deletionGracePeriodSeconds", pod.grace_s)
        if next(pod.steps, "over") == "over":
            del pods[name]
    for name, pod in objects["pods"].items():
        if name not in pods and "deletionTimestamp" not in pod["metadata"]:
            pods[name] = Pod(pod)
    placed = [pod for pod in pods.values() if pod.sandbox]
    hosts = "".join(hosts_lines(placed))
    for pod in placed:
        pod.sandbox.show_hosts(hosts)


def main():
    Path("exec").mkdir()
    make_network()
    threading.excepthook = lambda failure: (sys.excepthook(*failure[:3]), os._exit(1))
    for kind in KINDS:
        threading.Thread(target=watch, args=[kind], daemon=True).start()
    outdated.wait()
    pods = {}
    while True:
        faulthandler.dump_traceback_later(60, exit=True)
        step(pods)
        time.sleep(STEP_S)


if __name__ == "__main__":
    main()
