"""A Helm release, with a Kubernetes namespace and a pool of machines that have its name."""

import json
import re
from collections.abc import Sequence
from pathlib import Path

import requests
from offload.stores import BUCKET
from region import BINARY

from kubernetes.commands import ROOT, must, wait_for
from kubernetes.control_plane import ADDRESS, Manifest, is_ready
from kubernetes.images import REPOSITORY
from kubernetes.machines import Machine
from kubernetes.testbed import TAGS, Testbed

CHART = ROOT / "deploy/helm/meridian"
EXAMPLE = ROOT / "deploy/helm/two-regions"
# Meridian's namespace, in which the clients work.
NAMESPACE = "acme/orders"
PORTS = {"pulsar": 6650, "kafka": 9092, "mqtt": 1883, "amqp": 5672}
STORE_SECRET = "store"
WRONG_STORE_SECRET = "wrong-store"


class Release:
    def __init__(self, testbed: Testbed, name: str, values_files: Sequence[Path] = ()) -> None:
        self.testbed = testbed
        self.api = testbed.api
        self.name = name
        self.values_files = [EXAMPLE / "common.yaml", *values_files]
        self.is_witness = name == "witness"
        self.stateful_set = f"{name}-meridian-{'witness' if self.is_witness else 'broker'}"
        self.host = f"{self.stateful_set}.{name}.svc.cluster.local"
        self.pods_path = f"/api/v1/namespaces/{name}/pods"

    def kubectl(self, *words: str | Path) -> str:
        return must("kubectl", f"--namespace={self.name}", *words)

    def helm(self, *words: str | Path) -> str:
        return must("helm", f"--namespace={self.name}", *words)

    def meridian(self, *words: str) -> str:
        return must(BINARY, *words, f"--admin-url=http://{self.host}:8080")

    def prepare(self) -> None:
        """Creates the machines, the Kubernetes namespace and the Secrets."""
        self.testbed.machines.add(self.name, 1 if self.is_witness else 3)
        self.kubectl("create", "namespace", self.name)
        key = f"--from-file=SECRETKEY={self.testbed.token_key}"
        self.kubectl("create", "secret", "generic", f"{self.name}-token-symmetric-key", key)
        store = self.testbed.store
        for secret, variables in {STORE_SECRET: store.variables, WRONG_STORE_SECRET: store.wrong_variables}.items():
            literals = [f"--from-literal={name}={value}" for name, value in variables.items()]
            self.kubectl("create", "secret", "generic", secret, *literals)

    def install(self, chart: Path = CHART, tag: str = TAGS[0]) -> None:
        values = {"images.broker.repository": REPOSITORY, "images.broker.tag": tag, "broker.nodeSelector.pool": self.name}
        if not self.is_witness:
            values["clusterName"] = self.name
            values["broker.storageOffload.driver"] = "aws-s3"
            values["broker.storageOffload.bucket"] = BUCKET
            values["broker.storageOffload.endpoint"] = f"http://{ADDRESS}:{self.testbed.store.port}"
            values["broker.storageOffload.secret"] = STORE_SECRET
            # The volumes are as full as the host's disk, which must not make the nodes offload everything.
            values["meridian.config.offload.early_percent"] = "0"
        files = [f"--values={file}" for file in self.values_files]
        self.helm("install", self.name, chart, *files, *(f"--set={name}={value}" for name, value in values.items()))
        self.api.publish_external_names()

    def upgrade(self, *words: str) -> str:
        """Returns the chart's notes."""
        notes = self.helm("upgrade", self.name, CHART, "--reuse-values", *words)
        self.api.publish_external_names()
        return notes

    def destroy(self) -> None:
        """Turns the machines off without a warning, and deletes everything."""
        self.testbed.machines.destroy(self.testbed.machines.of_pool(self.name))
        self.kubectl("delete", "statefulset", self.stateful_set)
        self.kubectl("delete", "pods", "--all", "--force")
        self.kubectl("delete", "namespace", self.name)
        self.api.publish_external_names()

    def pods(self) -> dict[int, Manifest]:
        """By ordinal."""
        return {int(pod["metadata"]["name"].rpartition("-")[2]): pod for pod in self.api.items(self.pods_path)}

    def pod_name(self, ordinal: int) -> str:
        return f"{self.stateful_set}-{ordinal}"

    def machine_of(self, pod: Manifest) -> Machine:
        return self.testbed.machines.running[pod["spec"]["nodeName"]]

    def evict(self, ordinal: int) -> None:
        """Waits until the disruption budget allows the eviction, and then until the pod has exited."""
        name = self.pod_name(ordinal)
        evicted = uid(self.pods()[ordinal])

        def is_accepted() -> bool:
            eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
            response = self.api.request("POST", f"{self.pods_path}/{name}/eviction", eviction)
            assert response.ok or response.status_code == 429, response.text
            return response.ok

        wait_for(f"the eviction of {name} is accepted", is_accepted)
        wait_for(f"{name} has exited", lambda: evicted not in map(uid, self.pods().values()))

    def manifest(self) -> Manifest:
        return self.api.get(f"/apis/apps/v1/namespaces/{self.name}/statefulsets/{self.stateful_set}")

    def is_rolled_out(self) -> bool:
        stateful_set = self.manifest()
        status = stateful_set["status"]
        if status.get("observedGeneration") != stateful_set["metadata"]["generation"]:
            return False
        pods = self.pods().values()
        revisions = [pod["metadata"]["labels"]["controller-revision-hash"] for pod in pods]
        return revisions == [status["updateRevision"]] * stateful_set["spec"]["replicas"] and all(map(is_ready, pods))

    def get(self, pod: Manifest, path: str) -> requests.Response:
        headers = {"Authorization": f"Bearer {self.testbed.token}"}
        return requests.get(f"http://{pod['status']['podIP']}:8080{path}", headers=headers, timeout=30)

    def metric(self, pod: Manifest, name: str) -> float:
        values = re.findall(rf"^meridian_{name}\{{.*\}} (\S+)$", self.get(pod, "/metrics").text, re.MULTILINE)
        assert values, f"{pod['metadata']['name']} has no metric {name}"
        return sum(map(float, values))

    def is_repaired(self) -> bool:
        """The region's nodes are its pods, three of them vote, and no entry lacks a replica."""
        pods = self.pods()
        nodes = self.get(pods[0], "/admin/v2/cluster/status").json()["nodes"]
        voters = [node for node in nodes if node["metadata"] in ("voter", "leader")]
        if len(nodes) != len(pods) or len(voters) < 3 or not all(node["up"] for node in nodes):
            return False
        return not any(self.metric(pod, "under_replicated_entries") for pod in pods.values())

    def wait_until_healthy(self) -> None:
        wait_for(f"all pods of {self.name} are up to date and ready", self.is_rolled_out, 600)
        if not self.is_witness:
            wait_for_service(f"http://{self.host}:8080")
            wait_for(f"{self.name} has no other nodes, and all replicas", self.is_repaired)

    def create_namespace(self) -> None:
        self.meridian("admin", "tenants", "create", NAMESPACE.partition("/")[0])
        self.meridian("admin", "namespaces", "create", NAMESPACE)

    def secret_backup(self, name: str) -> Manifest:
        secret: Manifest = json.loads(self.kubectl("get", "secret", name, "--output=json"))
        secret["metadata"] = {key: secret["metadata"][key] for key in ("name", "labels", "annotations")}
        return secret


def wait_for_service(url: str) -> None:
    """A Service and its name begin to work a little after its pods are ready."""

    def responds() -> bool:
        try:
            return requests.get(f"{url}/readyz", timeout=2).ok
        except requests.RequestException:
            return False

    wait_for(f"{url} responds", responds, is_quiet=True)


def uid(pod: Manifest) -> str:
    return str(pod["metadata"]["uid"])


def image_tag(pod: Manifest) -> str:
    return str(pod["spec"]["containers"][0]["image"].rpartition(":")[2])
