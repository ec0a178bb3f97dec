"""The first process of a machine. It runs containerd and the kubelet, with the files of its working directory.

Usage: python -m kubernetes.machine_init NAME ADDRESS POD_SUBNET POOL KUBECONFIG IMAGE_ARCHIVE...
"""

import json
import os
import socket
import sys
from pathlib import Path

from kubernetes.commands import flags, must, spawn, wait_for
from kubernetes.control_plane import ADDRESS
from kubernetes.images import SANDBOX_IMAGE

CONTAINERD_SOCKET = Path("/run/containerd/containerd.sock")
CONTAINERD_CONFIG = """
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]

[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{sandbox_image}"
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
cni = {{bin_dir = "/usr/lib/cni", conf_dir = "{folder}/cni"}}

[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options = {{BinaryName = "{folder}/crun"}}
"""
KUBELET_CONFIG = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
    "authorization": {"mode": "AlwaysAllow"},
    "clusterDNS": [ADDRESS],
    "clusterDomain": "cluster.local",
    "resolvConf": "",
    "volumePluginDir": "/var/lib/kubelet/volume-plugins",
    # The machines share the host's kernel, memory and disk, so they must not manage them.
    "featureGates": {"KubeletInUserNamespace": True},
    "cgroupsPerQOS": False,
    "enforceNodeAllocatable": [],
    "failSwapOn": False,
    "oomScoreAdj": 0,
    "imageGCHighThresholdPercent": 100,
    "evictionHard": {"nodefs.available": "0%", "imagefs.available": "0%"},
    "localStorageCapacityIsolation": False,
}
# The kubelet does not start unless it reads these values, so it gets private files with them.
KUBELET_SYSCTLS = {"vm/overcommit_memory": "1", "kernel/panic": "10", "kernel/panic_on_oops": "1"}


def isolate_from_host(folder: Path) -> None:
    must("mount", "-t", "tmpfs", "tmpfs", "/run")
    for name in ("lib", "log"):
        (folder / name).mkdir()
        must("mount", "--bind", folder / name, f"/var/{name}")

    # Nothing may change the host's kernel settings or cgroups.
    for path in ("/proc/sys/vm", "/proc/sys/kernel"):
        must("mount", "--bind", "--read-only", path, path)
    for setting, value in KUBELET_SYSCTLS.items():
        private = folder / Path(setting).name
        private.write_text(value)
        must("mount", "--bind", private, f"/proc/sys/{setting}")
    for path in must("findmnt", "--list", "--noheadings", "--types=cgroup,cgroup2", "--output=TARGET").split():
        must("mount", "-o", "remount,bind,ro", path)
    must("mount", "--make-rshared", "/")


def start_containerd(folder: Path, pod_subnet: str) -> None:
    runtime = folder / "crun"
    runtime.write_text('#!/bin/sh\nexec crun --cgroup-manager=disabled "$@"\n')
    runtime.chmod(0o755)
    bridge = {"type": "bridge", "isDefaultGateway": True, "ipam": {"type": "host-local", "subnet": pod_subnet}}
    (folder / "cni").mkdir()
    (folder / "cni/pods.conflist").write_text(json.dumps({"cniVersion": "1.0.0", "name": "pods", "plugins": [bridge]}))
    (folder / "containerd.toml").write_text(CONTAINERD_CONFIG.format(folder=folder, sandbox_image=SANDBOX_IMAGE))
    spawn(folder / "containerd.log", "containerd", "--config=containerd.toml")
    wait_for("containerd listens", CONTAINERD_SOCKET.exists)


def main(name: str, address: str, pod_subnet: str, pool: str, kubeconfig: str, *images: str) -> None:
    folder = Path.cwd()
    socket.sethostname(name)
    isolate_from_host(folder)
    start_containerd(folder, pod_subnet)
    for image in images:
        must("ctr", "--namespace=k8s.io", "images", "import", image)

    (folder / "kubelet.json").write_text(json.dumps(KUBELET_CONFIG))
    options: dict[str, object] = {
        "config": "kubelet.json",
        "kubeconfig": kubeconfig,
        "container-runtime-endpoint": f"unix://{CONTAINERD_SOCKET}",
        "node-ip": address,
        "node-labels": f"pool={pool}",
        "housekeeping-interval": "60s",
    }
    kubelet = spawn(folder / "kubelet.log", "kubelet", *flags(options))
    # Reap the containers' monitors.
    while os.wait()[0] != kubelet.pid:
        pass
    sys.exit(f"the kubelet has exited; see {folder}/kubelet.log")


if __name__ == "__main__":
    main(*sys.argv[1:])
