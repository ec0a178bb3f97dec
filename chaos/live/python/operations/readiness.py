"""A node without a majority, the object store or a master key is not ready, and serves no topics that another node can."""

import sys
from contextlib import ExitStack
from pathlib import Path
from urllib.parse import urlparse

from cluster import Cluster
from kafka.kafka_clients import run_checks
from limbo import metric
from members import move, nodes, number
from offload.object_class import POLICY
from offload.proxy import error, exchange, serve
from offload.stores import SeaweedFS
from offload.tiered import toml
from operations.nodes import TOPICS, Traffic, edit_config, is_ready, wait_until_ready, why_not_ready
from region import run, until
from upgrade import go_on


class Gate:
    """The store as one node sees it."""

    def __init__(self):
        self.is_open = True
        self.url = f"http://127.0.0.1:{serve(self.respond, stack)}"

    def respond(self, request, body):
        if not self.is_open:
            return error(403, "AccessDenied")
        return exchange(store.port, request.command, request.path, dict(request.headers), body)


def bundles(node):
    return nodes(cluster)[number(cluster, node)]["bundles"]


def restart(node):
    node.stop()
    node.start()


def a_node_without_a_majority_is_alive_but_not_ready():
    alone, *others = cluster.nodes
    for node in others:
        node.freeze()
    until("the node is not ready", lambda: "majority" in why_not_ready(alone))
    assert alone.ask("GET", "/livez")[0] == 200
    for node in others:
        node.thaw()
    wait_until_ready(cluster)


def a_node_that_loses_the_store_gives_its_topics_away():
    node = cluster.nodes[2]
    move(cluster, TOPICS[0], node)
    gates[2].is_open = False
    until("the node is not ready", lambda: "object store" in why_not_ready(node), 60)
    assert metric([node], "meridian_node_ready") == 0
    report = run("doctor", "--admin-url", f"http://127.0.0.1:{cluster.nodes[0].ports['http']}")[1]
    assert "is not ready, because it cannot use the object store" in report, report
    until("it has no bundles", lambda: bundles(node) == 0, 90)
    go_on(traffic.writers)


def a_node_that_starts_without_the_store_is_never_ready():
    node = cluster.nodes[2]
    restart(node)
    assert not is_ready(node)
    cluster.http("PUT", "/admin/v2/namespaces/public/default/unload")
    go_on(traffic.writers)
    assert bundles(node) == 0 and not is_ready(node)
    gates[2].is_open = True
    wait_until_ready(cluster)


def an_outage_of_the_store_leaves_all_nodes_ready():
    def failures(node):
        return node.logged().count("this node cannot use the object store")

    before = [failures(node) for node in cluster.nodes]
    for gate in gates:
        gate.is_open = False
    pairs = list(zip(cluster.nodes, before, strict=True))
    until("every node has noticed", lambda: all(failures(node) > count for node, count in pairs), 60)
    wait_until_ready(cluster)
    for gate in gates:
        gate.is_open = True
    go_on(traffic.writers)
    wait_until_ready(cluster)


def a_node_with_a_wrong_master_key_is_not_ready():
    node = cluster.nodes[1]
    code, _, said = run("admin", "--admin-url", f"http://127.0.0.1:{node.ports['http']}", "tenants", "encrypt", "public")
    assert code == 0, said
    edit_config(node, "right.key", "wrong.key")
    restart(node)
    until("the node is not ready", lambda: "master key" in why_not_ready(node))
    until("it has no bundles", lambda: bundles(node) == 0, 90)
    go_on(traffic.writers)
    edit_config(node, "wrong.key", "right.key")
    restart(node)
    wait_until_ready(cluster)


def nothing_is_lost():
    traffic.verify()
    stack.close()


if __name__ == "__main__":
    folder, stack = Path(sys.argv[1]).resolve(), ExitStack()
    folder.mkdir(parents=True, exist_ok=True)
    store = SeaweedFS(folder, stack).wait()
    for name in ("right.key", "wrong.key"):
        assert run("master-key", "create", "--out", str(folder / name))[0] == 0
    login = {"s3_access_key_id": "node", "s3_secret_access_key": store.SECRET}
    encryption = f'[encryption]\nmaster_key_file = "{folder / "right.key"}"\n'
    cluster = Cluster(str(folder), extra=toml(store, 50, flush_interval_ms=20, **login) + encryption)

    gates = [Gate() for _ in cluster.nodes]
    for one, gate in zip(cluster.nodes, gates, strict=True):
        edit_config(one, urlparse(store.proxy.url).netloc, urlparse(gate.url).netloc)
    cluster.stop()
    cluster.start()
    wait_until_ready(cluster)
    cluster.http("POST", POLICY, "object")
    traffic = Traffic(cluster)
    go_on(traffic.writers)
    checks = [
        a_node_without_a_majority_is_alive_but_not_ready,
        a_node_that_loses_the_store_gives_its_topics_away,
        a_node_that_starts_without_the_store_is_never_ready,
        an_outage_of_the_store_leaves_all_nodes_ready,
        a_node_with_a_wrong_master_key_is_not_ready,
        nothing_is_lost,
    ]
    run_checks(checks, cluster.nodes)
