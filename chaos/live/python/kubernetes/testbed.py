"""A Kubernetes cluster without machines, an object store and a token key, in namespaces that end with the scenario."""

import os
import shutil
import sys
from contextlib import ExitStack
from pathlib import Path

from deploy.podman import enter_namespaces, prepare_namespaces
from offload.stores import SeaweedFS
from region import BINARY, reserve

from kubernetes.commands import add_tools_to_path, must
from kubernetes.control_plane import ControlPlane
from kubernetes.images import meridian_image, sandbox_image
from kubernetes.machines import Machines

PROGRAMS = ["kube-apiserver", "kubelet", "etcd", "coredns", "helm", "haproxy", "containerd", "crun", "iptables", "conntrack"]
KUBE_PROXY_PORTS = [10249, 10256]
# Both name the binary under test, so that an upgrade can go from one to the other.
TAGS = ["current", "next"]


def enter_testbed() -> None:
    """Runs the scenario again in its namespaces. A machine that cannot do so fails the scenario."""
    add_tools_to_path()
    if missing := [program for program in PROGRAMS if not shutil.which(program)]:
        sys.exit(f"{', '.join(missing)} not found; run .ci/kubernetes")
    if os.geteuid() != 0 or not enter_namespaces():
        sys.exit("Kubernetes needs root, and a system that allows namespaces")


class Testbed:
    def __init__(self, folder: Path, stack: ExitStack) -> None:
        self.folder = folder
        self.stack = stack
        folder.mkdir(parents=True)
        prepare_namespaces(folder)
        # The store chooses its ports while kube-proxy is still starting.
        for port in KUBE_PROXY_PORTS:
            reserve(port)
        self.api = ControlPlane(folder / "control-plane")
        self.store = SeaweedFS(folder, stack, bind="0.0.0.0").wait()
        self.images = folder / "images"
        self.images.mkdir()
        stack.callback(shutil.rmtree, self.images)
        images = [sandbox_image(self.images), meridian_image(self.images, Path(BINARY), *TAGS)]
        self.machines = Machines(self.api, folder, images)
        stack.callback(self.machines.close)

        self.token_key = folder / "secret.key"
        must(BINARY, "token", "keygen", "--out", self.token_key)
        self.token = must(BINARY, "token", "create", "--secret-key", self.token_key, "--subject", "admin").strip()
        os.environ["MERIDIAN_AUTH_TOKEN"] = f"token:{self.token}"
