"""One WebSocket of /ws/v3/consumer reads a list or a pattern of topics that three nodes serve, under permissions and quotas."""

import base64
import json
import os
import sys
from pathlib import Path
from urllib.parse import urlencode

import websocket
from cluster import Cluster
from members import move
from region import until
from tokens import Keys

PARTITIONS = 6
NAMESPACE = "persistent://acme/shop"
ADMIN = "/admin/v2/persistent/acme/shop"
TENANT = {"allowedClusters": ["east"]}
LIST = f"{NAMESPACE}/orders-parts,{NAMESPACE}/orders-plain"
PATTERN = f"{NAMESPACE}/orders-.*"

keys = Keys(sys.argv[1], "secret")
cluster = Cluster(sys.argv[1], extra=Path(keys.config(os.path.join(sys.argv[1], "auth.toml"))).read_text())
TOKENS = {role: keys.token(role) for role in ("admin", "app", "guest")}
for node in cluster.nodes:
    node.token = TOKENS["admin"]


def connect(path, role, **query):
    node = cluster.nodes[0]
    url = f"ws://{node.host}:{node.ports['http']}/ws/{path}?{urlencode(query)}"
    return websocket.create_connection(url, header=[f"Authorization: Bearer {TOKENS[role]}"], timeout=60, redirect_limit=0)


def status(role, **query):
    """The HTTP status of a handshake."""
    try:
        connect("v3/consumer/probe", role, subscriptionType="Shared", **query).close()
    except websocket.WebSocketBadStatusException as error:
        return error.status_code
    return 101


def publish(local):
    """Publishes the topic's own name, with a number as context like the example in Pulsar's documentation."""
    producer = connect(f"v2/producer/persistent/acme/shop/{local}", "admin", initialSequenceId=-1)
    producer.send(json.dumps({"payload": base64.b64encode(f"{NAMESPACE}/{local}".encode()).decode(), "context": 5}))
    response = json.loads(producer.recv())
    assert (response["result"], response["context"]) == ("ok", "5"), response
    producer.close()


def receive(consumer, names):
    """Receives and acknowledges one message from each of these topics."""
    topics = []
    for _ in names:
        message = json.loads(consumer.recv())
        assert base64.b64decode(message["payload"]).decode() == message["topic"], message
        consumer.send(json.dumps({"messageId": message["messageId"]}))
        topics.append(message["topic"])
    assert sorted(topics) == sorted(f"{NAMESPACE}/{name}" for name in names), topics


def backlog(local, subscription):
    stats = cluster.owner(f"{NAMESPACE}/{local}").stats(f"{NAMESPACE}/{local}")
    return stats["subscriptions"][subscription]["msgBacklog"]


def create_topics():
    """Returns the names of the topics and partitions, of which every node serves some."""
    cluster.http("PUT", "/admin/v2/tenants/acme", TENANT)
    cluster.http("PUT", "/admin/v2/namespaces/acme/shop", {"bundles": {"numBundles": 64}})
    cluster.http("POST", "/admin/v2/namespaces/acme/shop/permissions/app", ["consume"])
    cluster.http("PUT", f"{ADMIN}/orders-parts/partitions", PARTITIONS)
    names = [f"orders-parts-partition-{index}" for index in range(PARTITIONS)] + ["orders-plain"]
    for name, node in zip(names, cluster.nodes, strict=False):
        move(cluster, f"{NAMESPACE}/{name}", node)
    assert {cluster.owner(f"{NAMESPACE}/{name}") for name in names} == set(cluster.nodes)
    publish("other")
    cluster.owner(f"{NAMESPACE}/other").http("POST", f"{ADMIN}/other/permissions/guest", ["consume"])
    return names


def a_list_and_a_pattern_read_every_topic(names):
    consumers = {"list": connect("v3/consumer/list", "app", topics=LIST)}
    until("the node lists the new topic", lambda: f"{NAMESPACE}/orders-plain" in cluster.http("GET", ADMIN))
    consumers["pattern"] = connect("v3/consumer/pattern", "app", topicsPattern=PATTERN)
    for name in ["other", *names]:
        publish(name)
    for consumer in consumers.values():
        receive(consumer, names)
    until("all is acknowledged", lambda: not any(backlog(name, subscription) for name in names for subscription in consumers))
    consumers["list"].close()

    cluster.owner(f"{NAMESPACE}/orders-plain").http("DELETE", f"{ADMIN}/orders-plain?force=true")
    publish("orders-new")
    receive(consumers["pattern"], ["orders-new"])
    assert f"{NAMESPACE}/orders-plain" not in cluster.http("GET", ADMIN), "a pattern creates no topic"
    consumers["pattern"].close()


def permissions_and_quotas_apply():
    until("a permission on one topic is enough for it", lambda: status("guest", topics=f"{NAMESPACE}/other") == 101)
    assert status("guest", topics=f"{NAMESPACE}/other,{NAMESPACE}/orders-parts") == 403
    assert status("guest", topicsPattern=f"{NAMESPACE}/other") == 403
    assert status("app", topicsPattern=f"{NAMESPACE}/(") == 412
    cluster.http("POST", "/admin/v2/tenants/acme", {**TENANT, "lookupRate": PARTITIONS - 2})
    assert status("app", topicsPattern=PATTERN) == 101, "lookups over the rate are repeated"
    cluster.http("POST", "/admin/v2/tenants/acme", {**TENANT, "maxConsumers": 0})
    until("the quota on consumers refuses", lambda: status("app", topicsPattern=PATTERN) == 409)
    assert status("app", topics=LIST) == 409


a_list_and_a_pattern_read_every_topic(create_topics())
permissions_and_quotas_apply()
for node in cluster.nodes:
    assert "panicked" not in node.logged()
cluster.stop()
