"""Three nodes with write caching are killed together. None, one or all of them have lost power."""

import os
import sys

from cluster import Cluster, Node
from limbo import metric
from region import drain, until
from storage.power_loss import lose_power


def check(cluster, without_power):
    topic, tail = f"persistent://public/default/lost-{without_power}", b"tail of round %d" % without_power
    client = cluster.client()
    producer, kept = client.create_producer(topic), [b"%d" % number for number in range(5)]
    for text in kept:
        producer.send(text)
    # The new cursor waits for the fsync of those messages.
    client.subscribe(topic, "holds").close()
    producer.send(tail)
    # All stop together, so that none recovers another's ledgers.
    for step in (lambda node: node.process.kill(), Node.kill):
        for node in cluster.nodes:
            step(node)
    client.shutdown()
    for node in cluster.nodes[:without_power]:
        lose_power(os.path.join(node.folder, "data"), tail)
    cluster.start()
    client = cluster.client()
    client.create_producer(topic).send(b"new")
    expected = [*kept, *([] if without_power == 3 else [tail]), b"new"]
    assert [text.encode() for text in drain(client, topic, len(expected))] == expected
    assert any(f"{topic} uses write caching" in node.logged() for node in cluster.nodes) == (without_power == 3)
    client.close()


if __name__ == "__main__":
    region = Cluster(os.path.abspath(sys.argv[1]), extra="[storage]\nwrite_caching = true\nfsync_interval_ms = 1000\n")
    for count in (0, 1, 3):
        until("all nodes are up", lambda: metric(region.nodes, "meridian_members_up") == 9)
        check(region, count)
    until("ledgers are checked", lambda: metric(region.nodes, "replication_worker_NUM_FULL_OR_PARTIAL_LEDGERS_REPLICATED"), 90)
    until("none is left in limbo", lambda: metric(region.nodes, "meridian_ledgers_in_limbo") == 0, 90)
    assert metric(region.nodes, "meridian_ledgers_without_copies") == 0
    region.stop()
    os._exit(0)
