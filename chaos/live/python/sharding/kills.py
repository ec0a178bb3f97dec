"""Nodes with shards are killed under load and return with another count. Nothing acknowledged is lost, repeated or reordered.

`NODES` and `KILLS` set the size. The victims are in turn the metadata leader and the owner of a topic.
"""

import os
import sys
import time

from cluster import Cluster
from region import until, use_shards
from workload import Reader, Writer, read_back

NODES, KILLS = int(os.environ.get("NODES", "3")), int(os.environ.get("KILLS", "2"))
NAMESPACE = "/admin/v2/namespaces/public/shop"
TOPICS = [f"persistent://public/shop/orders-{number}" for number in range(4 * NODES)]
# The same total rate with any number of nodes.
REST_S = len(TOPICS) / 60
COUNTS_AFTER_RESTART = (4, 1, 3, 2)


def wait_for_receipts(writers):
    start = time.monotonic()
    until("every topic has new receipts", lambda: all(writer.since(start) >= 3 for writer in writers), 90)
    return time.monotonic() - start


def check(cluster):
    retention = {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1}
    policies = {"bundles": {"numBundles": 64}, "deduplicationEnabled": True, "retention_policies": retention}
    cluster.http("PUT", NAMESPACE, policies)
    until("all nodes know the namespace", lambda: all(node.ask("GET", NAMESPACE)[0] == 200 for node in cluster.nodes))
    client = cluster.client()
    readers, writers = [Reader(client, topic) for topic in TOPICS], [Writer(client, topic, REST_S) for topic in TOPICS]
    for thread in readers + writers:
        thread.start()
    wait_for_receipts(writers)
    owners = {cluster.answered("GET", "/lookup/v2/topic/" + topic.replace("://", "/"))["brokerUrl"] for topic in TOPICS}
    assert len(owners) > len({cluster.by_url(url) for url in owners}), f"no node uses both of its shards: {owners}"

    for kill in range(KILLS):
        victim = cluster.owner(TOPICS[kill % len(TOPICS)]) if kill % 2 else cluster.leader()
        victim.kill()
        print(f"killed node {victim.index}: every topic has receipts after {wait_for_receipts(writers):.1f} s", flush=True)
        use_shards(COUNTS_AFTER_RESTART[kill % len(COUNTS_AFTER_RESTART)])
        victim.start()
        wait_for_receipts(writers)
    leaving = cluster.owner(TOPICS[0])
    leaving.stop()
    wait_for_receipts(writers)
    assert "did not close" not in leaving.logged(), "the graceful stop timed out"

    for writer in writers:
        writer.stop()
    pairs = list(zip(readers, writers, strict=True))
    until("the consumers have every message", lambda: all(r.highest + 1 >= len(w.receipts) for r, w in pairs), 90)
    for reader in readers:
        reader.over.set()
    for reader, writer in pairs:
        reader.stop()
        errors = reader.wrong + read_back(client, writer.topic, len(writer.receipts))
        assert not errors, errors
    assert [node for node in cluster.nodes if not node.running()] == [leaving]
    print(f"verified {sum(len(writer.receipts) for writer in writers)} messages")
    client.close()


if __name__ == "__main__":
    use_shards(2)
    region = Cluster(sys.argv[1], count=NODES)
    try:
        check(region)
    finally:
        for node in region.nodes:
            node.kill()
