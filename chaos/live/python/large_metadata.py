"""Metadata that exceeds its cache reaches a node as a snapshot, and is read from that file after every node is killed."""

import os
import sys
from pathlib import Path

from cluster import Cluster
from region import until

# Each topic takes 30 KB. Together they are several times the log that precedes a snapshot.
TOPICS = 1200
NAMESPACE = "/admin/v2/persistent/public/default"


def properties(number):
    return {f"key{index}": f"{number:04}" * 25 for index in range(270)}


def snapshot_bytes(node):
    snapshot = Path(node.folder, "data", "meta", "snapshot")
    return snapshot.stat().st_size if snapshot.exists() else 0


def expect_topics(node, numbers):
    names = {f"persistent://public/default/t{number}" for number in numbers}
    until(f"node {node.index} lists the topics", lambda: set(node.ask("GET", f"{NAMESPACE}/partitioned")[1]) == names, 60)
    for number in numbers[::50]:
        assert node.http("GET", f"{NAMESPACE}/t{number}/properties") == properties(number), (node.index, number)


def create(node, number):
    node.http("PUT", f"{NAMESPACE}/t{number}/partitions", 1)
    node.http("PUT", f"{NAMESPACE}/t{number}/properties", properties(number))


def main():
    cluster = Cluster(sys.argv[1])
    try:
        create(cluster.any(), 0)
        leader = cluster.leader()
        absent = next(node for node in cluster.nodes if node is not leader)
        absent.stop()
        for number in range(1, TOPICS):
            create(leader, number)
        leader.http("DELETE", f"{NAMESPACE}/t0/partitions")
        numbers = range(1, TOPICS)
        until("the leader has written a snapshot", lambda: snapshot_bytes(leader) > 10 << 20, 60)

        absent.start()
        expect_topics(absent, numbers)
        assert snapshot_bytes(absent) > 10 << 20

        for node in cluster.nodes:
            node.kill()
        cluster.start()
        for node in cluster.nodes:
            expect_topics(node, numbers)
        cluster.client().create_producer("t1").send(b"after the restart")
    finally:
        cluster.stop()


main()
os._exit(0)
