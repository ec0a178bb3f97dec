"""Of three nodes one is set aside for a namespace, and two namespaces keep away from each other: also when a node is killed,
comes back, or is shut down by request. Health checks say what each node can do meanwhile."""

import sys

from cluster import Cluster
from region import until

HEALTH = "/admin/v2/brokers/health"
NAMES = ["vip", "left", "right"]
TOPIC = "persistent://public/vip/t"


def broker(node):
    return f"{node.host}:{node.ports['http']}"


def owners(cluster, name):
    """The nodes that serve some topics of a namespace, which are looked up."""
    return {cluster.owner(f"persistent://public/{name}/t{index}") for index in range(8)}


def are_apart(cluster, nodes):
    left, right = owners(cluster, "left"), owners(cluster, "right")
    return not left & right and left | right == nodes


def check_health(*nodes):
    for node in nodes:
        assert node.ask("GET", HEALTH) == (200, "ok")


def furnish(cluster, primary, secondary):
    for name in NAMES:
        cluster.http("PUT", f"/admin/v2/namespaces/public/{name}")
    for name in NAMES[1:]:
        cluster.http("POST", f"/admin/v2/namespaces/public/{name}/antiAffinity", "twins")
    until("all nodes are up", lambda: len(cluster.http("GET", "/admin/v2/brokers")) == 3)
    assert owners(cluster, "vip") == owners(cluster, "default") == set(cluster.nodes)
    policy = {
        "namespaces": ["public/vip"],
        "primary": [broker(primary)],
        "secondary": [broker(secondary)],
        "auto_failover_policy": {"policy_type": "min_available", "parameters": {"min_limit": "1", "usage_threshold": "80"}},
    }
    cluster.http("POST", f"/admin/v2/clusters/{cluster.name}/namespaceIsolationPolicies/vip", policy)


def play(cluster):
    other, secondary, primary = cluster.nodes
    shared = {other, secondary}
    check_health(*cluster.nodes)
    furnish(cluster, primary, secondary)
    assert (owners(cluster, "vip"), owners(cluster, "default")) == ({primary}, shared)
    assert are_apart(cluster, shared)
    client = cluster.client(operation_timeout_seconds=30)
    consumer, producer = client.subscribe(TOPIC, "s"), client.create_producer(TOPIC)
    producer.send(b"before")

    primary.kill()
    until("the secondary takes over", lambda: owners(cluster, "vip") == {secondary})
    producer.send(b"after")
    until("the consumer has followed", lambda: consumer.receive(30_000).data() == b"after")
    client.close()
    assert are_apart(cluster, shared)
    check_health(*shared)
    primary.start()
    check_health(primary)

    secondary.kill()
    served = [{primary}, {other}, {other}]
    until("the twins share a node, and not the primary", lambda: [owners(cluster, name) for name in NAMES] == served)
    secondary.start()
    until("the twins part again", lambda: are_apart(cluster, shared), 60)

    assert primary.ask("POST", "/admin/v2/brokers/shutdown?maxConcurrentUnloadPerSec=20")[0] == 204
    assert primary.process.wait(timeout=20) == 0
    until("the secondary serves", lambda: owners(cluster, "vip") == {secondary})
    secondary.kill()
    until("a node without a majority says so", lambda: other.ask("GET", HEALTH)[0] == 503)
    assert other.http("GET", "/livez") == "ok"
    other.kill()


def main(folder):
    cluster = Cluster(folder, extra="load_balancer_interval_seconds = 1\n")
    try:
        play(cluster)
    finally:
        cluster.stop()


main(sys.argv[1])
