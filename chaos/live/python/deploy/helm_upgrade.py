"""The Helm chart refuses upgrades that would fail or stop the region, and renders nulls and large numbers as valid settings.

The running StatefulSet and its pods come from a stand-in for the Kubernetes API on loopback, which Helm's `lookup` reads."""

import json
import sys
import threading
import tomllib
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, ClassVar

import yaml
from helm_chart import CHART, HELM, OPEN, helm
from pods import one

STATEFUL_SET = "/apis/apps/v1/namespaces/default/statefulsets/east-meridian-broker"
CONFIG_MAP = "/api/v1/namespaces/default/configmaps/east-meridian-broker"
PODS = "/api/v1/namespaces/default/pods"
KINDS = {
    "v1": ["Secret", "ConfigMap", "Service", "Pod"],
    "apps/v1": ["StatefulSet"],
    "policy/v1": ["PodDisruptionBudget"],
    "rbac.authorization.k8s.io/v1": ["Role", "RoleBinding"],
}


def discovery() -> dict[str, Any]:
    names = [version.removesuffix("/v1") for version in KINDS if "/" in version]
    groups = [{"name": name, "versions": [{"groupVersion": f"{name}/v1", "version": "v1"}]} for name in names]
    documents = {"/version": {"gitVersion": "v1.34.3"}, "/api": {"versions": ["v1"]}, "/apis": {"groups": groups}}
    for version, kinds in KINDS.items():
        resources = [{"name": f"{kind.lower()}s", "kind": kind, "namespaced": True} for kind in kinds]
        documents[f"/apis/{version}" if "/" in version else "/api/v1"] = {"groupVersion": version, "resources": resources}
    return documents


class Api(BaseHTTPRequestHandler):
    documents: ClassVar[dict[str, Any]] = discovery()

    def do_GET(self) -> None:
        document = self.documents.get(self.path.split("?")[0])
        self.send_response(200 if document else 404)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(document or {}).encode())

    def log_message(self, *_: Any) -> None:
        pass


def values(replicas: int, size: str) -> dict[str, Any]:
    return OPEN | {"broker": {"replicaCount": replicas}, "bookkeeper": {"volumes": {"ledgers": {"size": size}}}}


def rendered(chosen: dict[str, Any], kind: str) -> Any:
    done = helm(chosen, "template", "east", CHART, "--namespace", "default")
    assert done.returncode == 0, done.stderr
    return one([it for it in yaml.safe_load_all(done.stdout) if it], kind)


def check_upgrades(kubeconfig: Path) -> None:
    running = Api.documents[STATEFUL_SET] = rendered(values(3, "1Ti"), "StatefulSet")
    words = ("template", "east", CHART, "--kubeconfig", kubeconfig, "--dry-run=server", "--disable-openapi-validation")
    running["metadata"]["labels"]["app.kubernetes.io/managed-by"] = "Helm"
    running["metadata"]["annotations"] = {"meta.helm.sh/release-name": "east", "meta.helm.sh/release-namespace": "default"}
    for before, ready, after, size, refusal in [
        (3, 3, 1, "1Ti", "cannot shrink below 3"),
        (3, 3, 2, "1Ti", "cannot shrink below 3"),
        (6, 6, 3, "1Ti", None),
        (3, 3, 3, "2Ti", "delete statefulset east-meridian-broker --cascade=orphan"),
        (4, 4, 3, "1024Gi", None),
        (3, 3, 0, "1Ti", None),
        (1, 1, 3, "1Ti", None),
        (3, 0, 1, "1Ti", None),
    ]:
        running["spec"]["replicas"], running["status"] = before, {"readyReplicas": ready}
        done = helm(values(after, size), *words)
        assert refusal in done.stderr if refusal else done.returncode == 0, (before, after, size, done.stderr)
    running["spec"]["replicas"] = 6
    running["status"] = {"readyReplicas": 6}
    without_drain = values(3, "1Ti") | {"meridian": {"insecure": True, "drainOnScaleDown": False}}
    assert "lower it by one" in helm(without_drain, *words).stderr
    running["spec"]["replicas"] = 3
    two_disks = values(3, "1Ti") | {"meridian": {"insecure": True, "disks": 2}}
    assert "does not let an upgrade add volumes" in helm(two_disks, *words).stderr
    running["spec"] = rendered(two_disks, "StatefulSet")["spec"]
    assert "keep data on the volume disk-1" in helm(values(3, "1Ti"), *words).stderr
    witness = OPEN | {"meridian": {"insecure": True, "witness": {"enabled": True}}}
    assert "would delete east-meridian-broker" in helm(witness, *words).stderr
    del Api.documents[STATEFUL_SET]
    Api.documents[STATEFUL_SET.replace("-broker", "-witness")] = rendered(witness, "StatefulSet") | {
        "metadata": running["metadata"] | {"name": "east-meridian-witness"}
    }
    assert (done := helm(witness, *words)).returncode == 0, done.stderr
    assert "would delete east-meridian-witness" in helm(OPEN, *words).stderr


def check_rollout(kubeconfig: Path) -> None:
    running = rendered(OPEN, "StatefulSet")
    running["metadata"]["labels"]["app.kubernetes.io/managed-by"] = "Helm"
    running["metadata"]["annotations"] = {"meta.helm.sh/release-name": "east", "meta.helm.sh/release-namespace": "default"}
    Api.documents[STATEFUL_SET] = running

    def strategy(*pods: str, available: int = 3, **meridian: object) -> Any:
        """Each pod is `old` or `new`, and may be `unready`, `stopping` or `missing`."""
        running["status"] = {"availableReplicas": available}
        for ordinal, state in enumerate(pods):
            metadata = running["spec"]["template"]["metadata"] if "new" in state else {}
            if "stopping" in state:
                metadata = metadata | {"deletionTimestamp": "2027-01-01T00:00:00Z"}
            status = {"conditions": [{"type": "Ready", "status": str("unready" not in state)}]}
            pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "status": status}
            Api.documents[f"{PODS}/east-meridian-broker-{ordinal}"] = None if state == "missing" else pod
        words = ("template", "east", CHART, "--kubeconfig", kubeconfig, "--dry-run=server", "--disable-openapi-validation")
        done = helm(OPEN | {"meridian": {"insecure": True, **meridian}}, *words)
        assert done.returncode == 0, done.stderr
        return one([it for it in yaml.safe_load_all(done.stdout) if it], "StatefulSet")["spec"]["updateStrategy"]

    def restarts_from(ordinal: int) -> dict[str, Any]:
        return {"type": "RollingUpdate", "rollingUpdate": {"partition": ordinal}}

    for state in ("old unready", "new unready", "old stopping", "missing"):
        assert strategy(state, "old", "new") == {"type": "OnDelete"}, state
    assert strategy("old", "old", "new", available=2) == {"type": "OnDelete"}
    assert strategy("old", "old", "old") == restarts_from(2)
    assert strategy("old", "old", "new") == restarts_from(0)
    assert strategy("new unready", "new", "new") == restarts_from(0)
    assert strategy("old unready", "old", "old", stopWaitSeconds=0) == restarts_from(0)
    del Api.documents[STATEFUL_SET]

    # As after `helm upgrade --reuse-values` from a chart without this value.
    without_value = OPEN | {"meridian": {"insecure": True, "stopWaitSeconds": None}}
    assert rendered(without_value, "StatefulSet")["spec"]["template"] == running["spec"]["template"]


def check_shards(kubeconfig: Path) -> None:
    def shards(resources: dict[str, Any] | None, *flags: str, **meridian: object) -> int:
        chosen = OPEN | {"meridian": {"insecure": True, **meridian}, "broker": {"resources": resources}}
        words = ("template", "east", CHART, "--kubeconfig", kubeconfig, "--dry-run=server", "--disable-openapi-validation")
        done = helm(chosen, *words, *flags)
        assert done.returncode == 0, done.stderr
        objects = [it for it in yaml.safe_load_all(done.stdout) if it]
        count = tomllib.loads(one(objects, "ConfigMap")["data"]["meridian.toml"]).get("resources", {}).get("shards", 1)
        ports = one(objects, "Service", "east-meridian-broker-headless")["spec"]["ports"]
        assert sum(port["name"].startswith("pulsar") for port in ports) == count, ports
        return count

    large = {"limits": {"cpu": 8, "memory": "16Gi"}}
    assert shards(None) == 1
    assert shards(large) == 4
    assert shards({"limits": {"cpu": 32, "memory": "1Gi"}}) == 3
    assert shards({"requests": {"cpu": "12500m", "memory": None}}) == 6
    assert shards(large, identitySecret="own") == 1, "without access to the cluster, it may be an upgrade"
    Api.documents["/api/v1/namespaces/default/secrets/own"] = {"apiVersion": "v1", "kind": "Secret"}
    assert shards(large, identitySecret="own") == 4
    Api.documents[CONFIG_MAP] = rendered(OPEN | {"meridian": {"insecure": True, "shards": 1}}, "ConfigMap")
    assert shards(large, "--is-upgrade") == 1
    assert shards(large, "--is-upgrade", shards="auto") == 4
    Api.documents[CONFIG_MAP] = rendered(OPEN, "ConfigMap")
    assert shards(large, "--is-upgrade") == 4
    del Api.documents[CONFIG_MAP]


def check_settings() -> None:
    config = {"node": {"watchdog_ms": None}, "auth": {"metrics_roles": ["a", None]}, "tls": None}
    chosen = OPEN | {"meridian": {"insecure": True, "config": config}, "broker": {"configData": {"sizes": [10485760, None, 0]}}}
    files = rendered(chosen, "ConfigMap")["data"]
    settings = tomllib.loads(files["meridian.toml"])
    assert "watchdog_ms" not in settings["node"] and settings["auth"] == {"metrics_roles": ["a"]}, settings
    assert "sizes=10485760,0" in files["broker.conf"].splitlines(), files


def main(folder: Path) -> None:
    if not HELM:
        print("NOT RUN: there is no helm; .ci/helm fetches it")
        return
    check_settings()
    with ThreadingHTTPServer(("127.0.0.1", 0), Api) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        clusters = [{"name": "test", "cluster": {"server": f"http://127.0.0.1:{server.server_port}"}}]
        contexts = [{"name": "test", "context": {"cluster": "test", "namespace": "default"}}]
        kubeconfig = folder / "kubeconfig"
        kubeconfig.write_text(json.dumps({"clusters": clusters, "contexts": contexts, "current-context": "test"}))
        check_shards(kubeconfig)
        check_rollout(kubeconfig)
        check_upgrades(kubeconfig)
        server.shutdown()


if __name__ == "__main__":
    main(Path(sys.argv[1]))
