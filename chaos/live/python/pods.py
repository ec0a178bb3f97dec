"""Runs what a chart has rendered as a kubelet would, with real processes: volumes are folders, and the cluster's DNS is the file
/etc/hosts of a network and a file tree that the scenario has to itself."""

import base64
import os
import subprocess
import sys
from pathlib import Path

from cluster import Node
from region import BINARY, until

APART = ["unshare", "--map-root-user", "--mount", "--net"]
INSIDE = "MERIDIAN_TEST_APART"


def step_apart(folder):
    """Runs the scenario again where it has only a loopback and its own names; False where the machine does not allow that."""
    if INSIDE not in os.environ:
        try:
            subprocess.run([*APART, "ip", "link", "set", "lo", "up"], check=True, capture_output=True)
        except OSError, subprocess.CalledProcessError:
            return False
        sys.stdout.flush()
        os.execvpe(APART[0], [*APART, sys.executable, *sys.orig_argv[1:]], {**os.environ, INSIDE: "1"})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for name, text in (("hosts", ""), ("nsswitch.conf", "hosts: files\n")):
        (folder / name).write_text(text)
        subprocess.run(["mount", "--bind", folder / name, f"/etc/{name}"], check=True)
    return True


def publish_names(folder, pods):
    (folder / "hosts").write_text("".join(f"{pod.address} {pod.host}\n" for pod in pods))


def one(objects, kind, name=None):
    [found] = [it for it in objects if it["kind"] == kind and name in (None, it["metadata"]["name"])]
    return found


def files_of(volume, objects, fields):
    if "projected" in volume:
        # There is no API server, so the pod gets only its own fields, and takes every stop for a restart.
        items = [item for source in volume["projected"]["sources"] for item in source.get("downwardAPI", {}).get("items", [])]
        return {item["path"]: fields[item["fieldRef"]["fieldPath"]].encode() for item in items}
    if "configMap" in volume:
        return {name: text.encode() for name, text in one(objects, "ConfigMap", volume["configMap"]["name"])["data"].items()}
    data = one(objects, "Secret", volume["secret"]["secretName"])["data"]
    items = volume["secret"].get("items", [{"key": key, "path": key} for key in data])
    return {item["path"]: base64.b64decode(data[item["key"]]) for item in items}


class Pod(Node):
    """One pod of the StatefulSet. Its address is one of loopback, which it listens on in place of all."""

    command_prefix = ()

    def __init__(self, folder, objects, index, address):
        stateful = one(objects, "StatefulSet")
        self.spec, self.index, self.address = stateful["spec"]["template"]["spec"], index, address
        [self.container] = self.spec["containers"]
        self.name = f"{stateful['metadata']['name']}-{index}"
        self.host = f"{self.name}.{stateful['spec']['serviceName']}.{stateful['metadata']['namespace']}.svc.cluster.local"
        self.ports = {port["name"]: port["containerPort"] for port in self.container["ports"]}
        self.folder = self.logs = folder / self.name
        self.mounts = {mount["name"]: mount["mountPath"] for mount in self.container["volumeMounts"]}
        self.token, self.process, self.unwell = None, None, False
        fields = {"metadata.name": self.name, "metadata.namespace": stateful["metadata"]["namespace"]}
        for volume in self.spec["volumes"]:
            place = Path(self.moved(self.mounts[volume["name"]]))
            place.mkdir(parents=True, exist_ok=True)
            for name, content in files_of(volume, objects, fields).items():
                (place / name).write_bytes(self.moved(content.decode()).encode() if "configMap" in volume else content)
                (place / name).chmod(0o640)

    def moved(self, text):
        """With the paths of the container below this pod's folder."""
        for path in self.mounts.values():
            text = text.replace(path, f"{self.folder}{path}")
        return text

    def launch(self):
        [name] = self.container["env"]
        assert name["valueFrom"] == {"fieldRef": {"fieldPath": "metadata.name"}}, name
        words = [self.moved(word.replace(f"$({name['name']})", self.name)) for word in self.container["args"]]
        self.log = (self.folder / "server.log").open("ab")
        environment = {**os.environ, "MERIDIAN_SERVER__BIND": self.address}
        command = [*self.command_prefix, BINARY, *words]
        self.process = subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=self.log)

    def stop(self):
        """The node first tries for 10 s to ask the API server whether the region is scaled down."""
        self.process.terminate()
        assert self.process.wait(timeout=20) == 0, self.logged()

    def check_probes(self):
        """As the kubelet asks: without credentials."""
        token, self.token = self.token, None
        for kind in ("startup", "liveness", "readiness"):
            probe = self.container[f"{kind}Probe"]["httpGet"]
            assert probe["port"] == "http", probe
            until(f"the {kind} probe passes", lambda path=probe["path"]: self.ask("GET", path)[0] == 200)
        assert self.ask("GET", "/metrics")[0] == 200
        self.token = token
