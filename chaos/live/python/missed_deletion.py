"""A node that was stopped or cut off while topics were deleted frees their ledgers when it returns, and keeps all others."""

import sys
import urllib.request

from cluster import Cluster, Node
from region import until

PREFIX, ADMIN = "persistent://public/default/", "/admin/v2/persistent/public/default/"


def ledgers(node):
    with urllib.request.urlopen(f"http://{node.host}:{node.ports['http']}/metrics", timeout=30) as response:
        lines = response.read().decode().splitlines()
    return sum(int(float(line.split()[-1])) for line in lines if line.startswith("meridian_disk_ledgers"))


def create(cluster, topic):
    client = cluster.client()
    client.subscribe(PREFIX + topic, "s").close()
    client.create_producer(PREFIX + topic).send(topic.encode())
    client.close()
    # Closed ledgers stay as they are when their owner changes.
    cluster.owner(PREFIX + topic).http("PUT", f"{ADMIN}{topic}/unload")


def miss_deletion(cluster, topic, leave, come_back):
    absent = cluster.nodes[2]
    before = ledgers(absent)
    create(cluster, topic)
    until("the node has the topic's ledgers", lambda: ledgers(absent) >= before + 2)
    leave(absent)
    absent.unwell = True
    until("the others give the node up", lambda: len(cluster.answered("GET", "/admin/v2/brokers/east")) == 2, 60)
    present = cluster.nodes[:2]
    path = f"{ADMIN}{topic}?force=true"
    until("the topic's owner deletes it", lambda: any(node.ask("DELETE", path)[0] in (204, 404) for node in present), 60)
    come_back(absent)
    absent.unwell = False
    until("the node frees the topic's ledgers", lambda: 0 < ledgers(absent) <= before, 60)
    until("the node takes part again", lambda: len(cluster.answered("GET", "/admin/v2/brokers/east")) == 3, 60)


def main():
    cluster = Cluster(sys.argv[1])
    create(cluster, "kept")
    until("every node has the ledgers that stay", lambda: all(ledgers(node) >= 2 for node in cluster.nodes))
    miss_deletion(cluster, "while-stopped", Node.stop, Node.start)
    miss_deletion(cluster, "while-frozen", Node.freeze, Node.thaw)
    client = cluster.client()
    assert client.subscribe(PREFIX + "kept", "s").receive(30_000).data() == b"kept"
    client.close()
    cluster.stop()


main()
