"""The machines of the cluster. Each has namespaces, a kubelet and a local disk of its own."""

import os
import shutil
import sys
import threading
import time
from contextlib import suppress
from ipaddress import IPv4Network
from pathlib import Path

from kubernetes.commands import must, report, spawn, wait_for
from kubernetes.control_plane import STORAGE_CLASS, ControlPlane, is_ready

NAMESPACES = ["unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"]


class Machine:
    """The lower half of its subnet is the link to the router, and the upper half is for pods."""

    def __init__(self, api: ControlPlane, folder: Path, pool: str, subnet: IPv4Network, images: list[Path]) -> None:
        self.api = api
        self.name = folder.name
        self.folder = folder
        self.disk = folder / "disk"
        self.disk.mkdir(parents=True)
        link, pods = subnet.subnets()
        self.connect(link, pods)
        init = [sys.executable, "-m", "kubernetes.machine_init", self.name, link[2], pods, pool, api.kubeconfig, *images]
        self.process = spawn(folder / "init.log", "nsenter", f"--net=/run/netns/{self.name}", *NAMESPACES, *map(str, init))
        self.offer_disk()

    def connect(self, link: IPv4Network, pods: IPv4Network) -> None:
        router = link[1]
        own = link[2]
        commands = [
            f"netns add {self.name}",
            f"link add {self.name} up type veth peer name eth0 netns {self.name}",
            f"address add {router}/{link.prefixlen} dev {self.name}",
            f"-netns {self.name} address add {own}/{link.prefixlen} dev eth0",
            f"-netns {self.name} link set eth0 up",
            f"-netns {self.name} link set lo up",
            f"-netns {self.name} route add default via {router}",
            f"route add {pods} via {own}",
        ]
        for command in commands:
            must("ip", *command.split())

    def offer_disk(self) -> None:
        here = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [self.name]}]}
        spec = {
            "capacity": {"storage": "50Gi"},
            "accessModes": ["ReadWriteOnce"],
            "storageClassName": STORAGE_CLASS,
            "local": {"path": str(self.disk)},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [here]}},
        }
        self.api.create("/api/v1/persistentvolumes", {"metadata": {"name": self.name}, "spec": spec})

    def is_ready(self) -> bool:
        assert self.process.poll() is None, (self.folder / "init.log").read_text()
        response = self.api.request("GET", f"/api/v1/nodes/{self.name}")
        return response.ok and is_ready(response.json())

    def power_off(self) -> None:
        """The link goes first, so that the machine closes no connection."""
        must("ip", "link", "delete", self.name)
        self.process.kill()
        self.process.wait()


class Machines:
    """Does the work of a cloud provider. A pool is the set of machines that one release runs on."""

    def __init__(self, api: ControlPlane, folder: Path, images: list[Path]) -> None:
        self.api = api
        self.folder = folder
        self.images = images
        self.running: dict[str, Machine] = {}
        self.subnets = enumerate(IPv4Network("10.128.0.0/9").subnets(new_prefix=24), 1)
        self.logs = folder / "logs"
        self.logs.mkdir()
        threading.Thread(target=self.keep_logs, daemon=True).start()

    def add(self, pool: str, count: int) -> list[Machine]:
        added = []
        for _ in range(count):
            number, subnet = next(self.subnets)
            machine = Machine(self.api, self.folder / "machines" / f"{pool}-{number}", pool, subnet, self.images)
            self.running[machine.name] = machine
            added.append(machine)
        for machine in added:
            wait_for(f"machine {machine.name} is ready", machine.is_ready)
        return added

    def of_pool(self, pool: str) -> list[Machine]:
        return [machine for name, machine in self.running.items() if name.startswith(f"{pool}-")]

    def destroy(self, machines: list[Machine]) -> None:
        """Turns them off, and deletes their nodes, their volumes and the claims on those."""
        for machine in machines:
            machine.power_off()
            del self.running[machine.name]
        for machine in machines:
            self.api.delete(f"/api/v1/nodes/{machine.name}")
            volume = f"/api/v1/persistentvolumes/{machine.name}"
            if claim := self.api.get(volume)["spec"].get("claimRef"):
                self.api.delete(f"/api/v1/namespaces/{claim['namespace']}/persistentvolumeclaims/{claim['name']}")
            self.api.delete(volume)
            must("ip", "netns", "delete", machine.name)
            shutil.rmtree(machine.folder)
            report(f"  machine {machine.name} is destroyed")

    def close(self) -> None:
        """Frees the space of the unpacked images. The disks and logs of the machines remain, to investigate a failure."""
        for machine in self.running.values():
            machine.power_off()
            shutil.rmtree(machine.folder / "lib", ignore_errors=True)

    def keep_logs(self) -> None:
        """The kubelet deletes a pod's log with the pod. A second link to the file keeps it."""
        kept: set[Path] = set()
        while True:
            for machine in list(self.running.values()):
                for log in set(machine.folder.glob("log/pods/*/*/*.log")) - kept:
                    _namespace, pod, _uid = log.parents[1].name.split("_")
                    with suppress(FileNotFoundError, FileExistsError):
                        os.link(log, self.logs / f"{pod}.{time.strftime('%H%M%S', time.gmtime())}.log")
                        kept.add(log)
            time.sleep(0.5)
