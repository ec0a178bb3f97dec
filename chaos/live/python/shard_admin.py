"""A node with several shards is one broker to the admin API, and its usage stays exact when the count changes."""

import re
import sys

from region import Region, run, until, use_shards

NAMESPACE = "/admin/v2/namespaces/acme/orders"
TOPICS = [f"persistent://acme/orders/t{index}" for index in range(16)]


def path_of(topic):
    return "/admin/v2/" + topic.replace("://", "/")


def publish(node):
    client = node.client()
    for topic in TOPICS:
        client.create_producer(topic).send(b"order")
    client.close()


def metric(node, name):
    return [float(value) for value in re.findall(rf"^{name}{{.*}} (\S+)", node.http("GET", "/metrics"), re.MULTILINE)]


def bundle_of(node, topic):
    return node.http("GET", f"/lookup/v2/topic/{topic.replace('://', '/')}/bundle")


def check_backlogs(node, count):
    backlogs = [node.stats(topic)["subscriptions"]["audit"]["msgBacklog"] for topic in TOPICS]
    assert backlogs == [count] * len(TOPICS), backlogs


def check_reports(node):
    (member,) = node.http("GET", "/admin/v2/cluster/status")["nodes"]
    bundles = [shard["bundles"] for shard in member["shards"]]
    assert len(bundles) == 4 and bundles[0] == 0 and all(bundles[1:]) and sum(bundles) == member["bundles"], member
    assert metric(node, "meridian_shard_bundles") == bundles
    assert metric(node, "pulsar_broker_topics_count") == [len(TOPICS)]
    assert metric(node, "pulsar_broker_msg_backlog") == [len(TOPICS)]
    assert node.http("GET", NAMESPACE + "/bundles")["numBundles"] == 12
    assert len(node.http("GET", "/admin/v2/brokers/standalone")) == 1
    assert node.http("GET", "/admin/v2/brokers/health") == "ok"
    assert node.http("GET", path_of(TOPICS[0]) + "/subscription/audit/position/1") == "order"
    code, table, error = run("admin", "--admin-url", f"http://{node.host}:{node.ports['http']}", "cluster", "status")
    assert code == 0 and member["shards"][3]["pulsarUrl"] in table, (table, error)


def check_moves(node):
    for operation in ("unload", "split?unload=true"):
        node.http("PUT", f"{NAMESPACE}/{bundle_of(node, TOPICS[0])}/{operation}")
        check_backlogs(node, 1)
    node.http("PUT", NAMESPACE + "/unload")
    check_backlogs(node, 1)


def check_restart(node, shards, rounds):
    node.kill()
    use_shards(shards)
    node.start()
    publish(node)
    check_backlogs(node, rounds)
    wanted = rounds * len(TOPICS)
    until(f"usage is {wanted} messages", lambda: node.http("GET", "/admin/v2/tenants/acme/usage")["msgIn"] == wanted)


def main():
    use_shards(4)
    node = Region(sys.argv[1])
    node.http("PUT", "/admin/v2/tenants/acme", {"allowedClusters": ["standalone"]})
    node.http("PUT", NAMESPACE)
    for topic in TOPICS:
        node.http("PUT", path_of(topic))
        node.http("PUT", path_of(topic) + "/subscription/audit")
    publish(node)
    check_reports(node)
    check_moves(node)
    for rounds, shards in enumerate((4, 2, 1, 3), start=2):
        check_restart(node, shards, rounds)
    node.http("DELETE", NAMESPACE + "?force=true")
    until("no topic is loaded", lambda: metric(node, "pulsar_broker_topics_count") == [0])
    node.stop()


if __name__ == "__main__":
    main()
