"""Pulsar 5's new Java client (`clients/java/V5Client.java`) produces and consumes on ordinary and partitioned topics: on three
nodes, through a restart and added partitions, and through a standby region and a switchover. Unsupported uses are refused."""

import os
import subprocess
import sys
from pathlib import Path

from cluster import Cluster
from members import move
from region import joined, run, until

CLASSES = Path(os.environ.get("MERIDIAN_CLIENTS", "")) / "java"


class Client:
    def __init__(self, url):
        command = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{CLASSES}:{CLASSES}/*", "V5Client", url]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def result(self, command, name):
        print(command, name, file=self.process.stdin, flush=True)
        for line in self.process.stdout:
            if line.startswith("result "):
                return line.removeprefix("result ").strip()
        raise AssertionError(f"the client exited during {command} {name}")

    def do(self, name, *commands):
        for command in commands:
            result = self.result(command, name)
            assert result == "ok", f"{command} {name}: {result}"

    def close(self):
        self.process.stdin.close()
        assert self.process.wait(30) == 0


def admin_path(topic):
    return "/admin/v2/" + topic.replace("://", "/")


def partition_stats(cluster, topic, index):
    partition = f"{topic}-partition-{index}"
    return cluster.owner(partition).stats(partition)


def check_refusals(client, cluster, topic):
    cluster.http("PUT", "/admin/v2/namespaces/public/closed", {"autoTopicCreationOverride": {"allowAutoTopicCreation": False}})
    for command, name, reason in [
        ("open", "topic://public/default/new", "use persistent://public/default/new"),
        ("open", "persistent://public/closed/missing", "does not exist"),
        ("stream", topic, "a stream consumer needs a scalable topic"),
        ("group", topic, "with a consumer group needs a scalable topic"),
        ("namespace", "public/default", "reads only scalable topics"),
    ]:
        result = client.result(command, name)
        assert reason in result, f"{command} {name}: {result}"


def within_a_region(folder):
    cluster = Cluster(folder, "local")
    client, topic = Client(cluster.url()), "persistent://public/auto/orders"
    creation = {"allowAutoTopicCreation": True, "topicType": "partitioned", "defaultNumPartitions": 3}
    cluster.http("PUT", "/admin/v2/namespaces/public/auto", {"autoTopicCreationOverride": creation, "bundles": {"numBundles": 4}})
    for node in cluster.nodes:
        until("every node has the namespace", lambda n=node: "public/auto" in n.http("GET", "/admin/v2/namespaces/public"))
    for name in ("short-name", topic):
        client.do(name, "open", "exchange", "resume")
    assert all(partition_stats(cluster, topic, index)["msgInCounter"] > 0 for index in range(3))
    client.do("jobs", "dead-letter")
    check_refusals(client, cluster, topic)

    # The lookup sessions are on this node. Only reopened ones hear of the added partition.
    owner = cluster.owner(topic)
    owner.stop()
    owner.start()
    client.do(topic, "exchange")

    # The added partition gets the subscription before the client hears of it, even when another node serves that partition.
    first, added = cluster.owner(topic + "-partition-0"), topic + "-partition-3"
    if cluster.owner(added) is first:
        move(cluster, added, next(node for node in cluster.nodes if node is not first))
    assert cluster.owner(added) is not cluster.owner(topic + "-partition-0")
    status, answer = first.ask("POST", admin_path(topic) + "/partitions", 4)
    assert status == 204, (status, answer)
    assert "queue" in partition_stats(cluster, topic, 3)["subscriptions"]

    def uses_added_partition():
        client.do(topic, "exchange")
        return partition_stats(cluster, topic, 3)["msgInCounter"] > 0

    until("the client uses the added partition", uses_added_partition, 60)
    client.close()
    cluster.stop()


def between_regions(folder):
    regions, topic = joined(folder), "persistent://acme/orders/moving"
    east, west = regions["east"], regions["west"]

    def switch_over(to):
        admin = f"http://127.0.0.1:{east.ports['http']}"
        code, _, error = run("geo", "switchover", "--to", to, "--namespace", "acme/orders", "--admin-url", admin)
        assert code == 0, error

    east.http("PUT", admin_path(topic) + "/partitions", 2)
    until("west has the topic", lambda: topic in west.http("GET", "/admin/v2/persistent/acme/orders/partitioned"))
    switch_over("west")
    client = Client(f"pulsar://127.0.0.1:{east.ports['pulsar']}")
    client.do(topic, "open", "exchange")
    assert len(west.stats(topic + "-partition-0")["publishers"]) == 1
    # From here on the standby region redirects lookups, and no longer serves the layout itself.
    for region in regions.values():
        region.http("POST", "/admin/v2/namespaces/acme/orders/replicateSubscriptionState", True)
    client.do(topic + "-replicated", "open", "exchange")
    assert len(west.stats(topic + "-replicated")["subscriptions"]["queue"]["consumers"]) == 1
    switch_over("east")
    for name in (topic, topic + "-replicated"):
        client.do(name, "exchange")
    assert len(east.stats(topic + "-partition-0")["publishers"]) == 1
    client.close()
    for region in regions.values():
        region.stop()


if (CLASSES / "V5Client.class").exists():
    within_a_region(sys.argv[1])
    between_regions(sys.argv[1])
else:
    print("NOT RUN: the Java client is not built", flush=True)
