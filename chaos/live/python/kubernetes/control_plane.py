"""The control plane, DNS and the router of a Kubernetes cluster, in the scenario's own network namespace.

The clients run in this namespace too. All traffic between machines passes through it, so one kube-proxy serves all of them.
"""

import json
import os
import secrets
from pathlib import Path
from typing import Any

import requests

from kubernetes.commands import flags, must, spawn, wait_for

type Manifest = dict[str, Any]

ADDRESS = "10.77.0.1"
API_URL = f"https://{ADDRESS}:6443"
STORAGE_CLASS = "local"
EXTERNAL_NAME = "external-dns.alpha.kubernetes.io/hostname"
# As with kubeadm's defaults, the cluster's own names are not cached.
COREFILE = f"""
.:53 {{
    bind 127.0.0.1 {ADDRESS}
    kubernetes cluster.local {{
        kubeconfig kubeconfig test
    }}
    hosts external.hosts example.com {{
        ttl 1
        reload 1s
    }}
}}
"""


def set_up_router() -> None:
    must("ip", "address", "add", ADDRESS, "dev", "lo")
    Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
    # A bridge without ports, so that packets for a lost machine get no response.
    must("ip", "link", "add", "discard", "type", "bridge")
    must("ip", "link", "set", "discard", "arp", "off", "up")
    must("ip", "route", "add", "default", "dev", "discard", "src", ADDRESS)


class ControlPlane:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.kubeconfig = folder / "kubeconfig"
        self.certificate = folder / "certificates/apiserver.crt"
        self.session = requests.Session()
        self.session.trust_env = False
        folder.mkdir()
        set_up_router()
        self.create_credentials()
        self.start_api_server()
        self.start_controllers()
        storage_class = {
            "metadata": {"name": STORAGE_CLASS, "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
            "provisioner": "kubernetes.io/no-provisioner",
            "volumeBindingMode": "WaitForFirstConsumer",
        }
        self.create("/apis/storage.k8s.io/v1/storageclasses", storage_class)

    def start(self, program: str, options: dict[str, object]) -> None:
        spawn(self.folder / f"{program}.log", program, *flags(options))

    def create_credentials(self) -> None:
        token = secrets.token_hex()
        (self.folder / "tokens.csv").write_text(f"{token},admin,admin,system:masters\n")
        self.session.headers["Authorization"] = f"Bearer {token}"
        must("openssl", "genrsa", "-out", self.folder / "accounts.key", "2048")
        config = {
            "clusters": [{"name": "test", "cluster": {"server": API_URL, "certificate-authority": str(self.certificate)}}],
            "users": [{"name": "admin", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
            "current-context": "test",
        }
        self.kubeconfig.touch(0o600)
        self.kubeconfig.write_text(json.dumps(config))
        os.environ["KUBECONFIG"] = str(self.kubeconfig)
        os.environ["HOME"] = str(self.folder)

    def start_api_server(self) -> None:
        # In memory, so that its fsyncs do not delay those of the nodes.
        self.start("etcd", {"data-dir": "/run/etcd"})
        options: dict[str, object] = {
            "etcd-servers": "http://127.0.0.1:2379",
            # The cache needs a later etcd than conda-forge has.
            "watch-cache": "false",
            "advertise-address": ADDRESS,
            "service-cluster-ip-range": "10.96.0.0/16",
            "cert-dir": self.certificate.parent,
            "token-auth-file": "tokens.csv",
            "authorization-mode": "RBAC",
            "service-account-issuer": "test",
            "service-account-key-file": "accounts.key",
            "service-account-signing-key-file": "accounts.key",
            "kubelet-preferred-address-types": "InternalIP",
        }
        self.start("kube-apiserver", options)
        wait_for("the API server is ready", self.is_ready)

    def is_ready(self) -> bool:
        try:
            return self.request("GET", "/readyz").ok
        except OSError:
            return False

    def start_controllers(self) -> None:
        common: dict[str, object] = {"kubeconfig": self.kubeconfig, "leader-elect": "false", "secure-port": 0}
        accounts = {"service-account-private-key-file": "accounts.key", "root-ca-file": self.certificate}
        self.start("kube-controller-manager", common | accounts)
        self.start("kube-scheduler", common)
        self.create("/api/v1/nodes", {"metadata": {"name": "router"}, "status": {"addresses": [node_address(ADDRESS)]}})
        proxy: dict[str, object] = {
            "kubeconfig": self.kubeconfig,
            "hostname-override": "router",
            # Otherwise a response to a pod on the same machine would bypass the router.
            "masquerade-all": "true",
            # With 0, it changes no setting of the whole machine.
            "conntrack-max-per-core": 0,
            "conntrack-tcp-timeout-established": 0,
            "conntrack-tcp-timeout-close-wait": 0,
            "oom-score-adj": 0,
        }
        self.start("kube-proxy", proxy)
        self.publish_external_names()
        (self.folder / "Corefile").write_text(COREFILE)
        self.start("coredns", {})

    def publish_external_names(self) -> None:
        """Does the work of ExternalDNS. A Service's cluster address stands in for that of its load balancer."""
        lines = []
        for service in self.items("/api/v1/services"):
            if name := service["metadata"].get("annotations", {}).get(EXTERNAL_NAME):
                lines.append(f"{service['spec']['clusterIP']} {name}\n")
        draft = self.folder / "external.hosts.new"
        draft.write_text("".join(lines))
        draft.replace(self.folder / "external.hosts")

    def request(self, method: str, path: str, body: Manifest | None = None) -> requests.Response:
        return self.session.request(method, API_URL + path, json=body, verify=str(self.certificate), timeout=60)

    def get(self, path: str) -> Manifest:
        response = self.request("GET", path)
        assert response.ok, response.text
        manifest: Manifest = response.json()
        return manifest

    def items(self, path: str) -> list[Manifest]:
        return list(self.get(path)["items"])

    def create(self, path: str, manifest: Manifest) -> None:
        response = self.request("POST", path, manifest)
        assert response.ok, response.text

    def delete(self, path: str) -> None:
        """Does not wait. An object that is gone already is no error."""
        response = self.request("DELETE", path)
        assert response.ok or response.status_code == 404, response.text


def node_address(address: str) -> Manifest:
    return {"type": "InternalIP", "address": address}


def is_ready(manifest: Manifest) -> bool:
    """For a pod or a node. One that is being deleted is not ready."""
    conditions = {condition["type"]: condition["status"] for condition in manifest["status"].get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in manifest["metadata"]
