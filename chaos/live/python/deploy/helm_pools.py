"""The Helm chart with separate storage: two pools that fit Kubernetes' schemas, an autoscaler, and refused values."""

import tomllib
from typing import Any

from helm_chart import CHART, HELM, IMAGE, helm, render

POOLS = {"insecure": True, "separateStorage": True}
ACCESS = {"enabled": True, "domain": "example.com", "replication": {"enabled": True}}
VALUES: dict[str, Any] = {
    **IMAGE,
    "meridian": {**POOLS, "disks": 2, "externalAccess": ACCESS},
    "bookkeeper": {"replicaCount": 4, "nodeSelector": {"disks": "fast"}},
    "broker": {"autoscaling": {"enabled": True, "maxReplicas": 5}},
}
REFUSED: list[tuple[dict[str, Any], str]] = [
    ({"bookkeeper": {"replicaCount": 2}}, "use at least 3"),
    ({"broker": {"replicaCount": 0}}, "at least one broker"),
    ({"broker": {"autoscaling": {"enabled": True, "minReplicas": 9}}}, "must not exceed maxReplicas"),
    ({"meridian": {**POOLS, "witness": {"enabled": True}}}, "a witness has neither"),
]


def main() -> None:
    objects = {(it["kind"], it["metadata"]["name"].removeprefix("east-meridian-")): it for it in render(VALUES)}
    pools = ("broker", "bookie")
    brokers, storage = (objects["StatefulSet", pool]["spec"] for pool in pools)
    assert not {"replicas", "volumeClaimTemplates"} & brokers.keys(), brokers
    assert (storage["replicas"], len(storage["volumeClaimTemplates"])) == (4, 2), storage
    assert [it["template"]["spec"].get("nodeSelector") for it in (brokers, storage)] == [None, {"disks": "fast"}]
    assert objects["HorizontalPodAutoscaler", "broker"]["spec"]["scaleTargetRef"]["name"] == "east-meridian-broker"
    assert objects["Service", "broker"]["spec"]["selector"] == brokers["selector"]["matchLabels"]
    assert {("Service", "broker-4"), ("PodMonitor", "bookie"), ("PodDisruptionBudget", "bookie")} <= objects.keys()
    gateways = [name for _, name in objects if name.endswith("-quic")]
    assert gateways == [f"bookie-{index}-quic" for index in range(4)], gateways
    broker, bookie = (tomllib.loads(objects["ConfigMap", pool]["data"]["meridian.toml"]) for pool in pools)
    assert (broker["node"]["role"], bookie["node"]["role"]) == ("broker", "storage")
    assert broker["node"]["join"] == bookie["node"]["founders"]
    assert "storage" not in broker, broker
    for values, words in REFUSED:
        done = helm(VALUES | values, "template", "east", CHART)
        assert words in done.stderr, (values, done.stderr)


if __name__ == "__main__":
    if HELM:
        main()
    else:
        print("NOT RUN: there is no helm; .ci/helm fetches it")
