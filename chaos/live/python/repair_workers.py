"""A node that missed entries copies them itself. It and the leader are killed meanwhile, and it still gets every entry."""

import os
import sys
from pathlib import Path

import pulsar
from cluster import Cluster, Node
from region import QUIET, until
from repair import lacking, metric

COPIED = "replication_worker_NUM_BYTES_WRITTEN"
MESSAGE_BYTES = 128 << 10


class Nodes:
    """Some nodes of a cluster, for `metric`."""

    def __init__(self, *nodes: Node) -> None:
        self.nodes = nodes


def publish_closed_ledgers(cluster: Cluster, topics: int, mib: int, size: int = MESSAGE_BYTES) -> list[bytes]:
    """Returns the random prefix of each message."""
    urls = ",".join(f"{node.host}:{node.ports['pulsar']}" for node in cluster.nodes if node.running())
    client = pulsar.Client(f"pulsar://{urls}", logger=QUIET, operation_timeout_seconds=60)
    prefixes, filler = [], os.urandom(size - 16)
    results: list[pulsar.Result] = []
    for number in range(topics):
        topic = f"persistent://public/default/repaired-{number}"
        client.subscribe(topic, "retains").close()
        producer = client.create_producer(topic, send_timeout_millis=0, block_if_queue_full=True, max_pending_messages=64)
        for _ in range((mib << 20) // topics // size):
            prefixes.append(os.urandom(16))
            producer.send_async(prefixes[-1] + filler, lambda result, _: results.append(result))
        until("all receipts", lambda: len(results) == len(prefixes), 120)
        producer.close()
        cluster.owner(topic).http("PUT", f"/admin/v2/{topic.replace('://', '/')}/unload")
    client.close()
    assert set(results) == {pulsar.Result.Ok}, set(results)
    return prefixes


def has_all(node: Node, prefixes: list[bytes]) -> bool:
    logs = [path.read_bytes() for path in sorted(Path(node.folder, "data", "log").glob("log-*"))]
    return all(any(prefix in log for log in logs) for prefix in prefixes)


def main(directory: str) -> None:
    cluster = Cluster(directory, extra=f"re_replication_bytes_per_second = {4 << 20}")
    try:
        leader = cluster.leader()
        target = next(node for node in cluster.nodes if node is not leader)
        sources = Nodes(*(node for node in cluster.nodes if node is not target))
        target.kill()
        until("the node is declared dead", lambda: len(cluster.answered("GET", "/admin/v2/brokers/east")) == 2)
        prefixes = publish_closed_ledgers(cluster, topics=2, mib=16)
        target.start()
        until("the target copies", lambda: metric(Nodes(target), COPIED) >= MESSAGE_BYTES, 60)
        target.kill()
        target.start()
        until("the target copies again", lambda: metric(Nodes(target), COPIED) > 0 or has_all(target, prefixes), 60)
        assert metric(sources, COPIED) < MESSAGE_BYTES, "messages passed through another node"
        leader = cluster.leader()
        leader.kill()
        leader.start()
        until("the target has every message", lambda: lacking(cluster) == 0 and has_all(target, prefixes), 120)
        until("all repairs have ended", lambda: metric(cluster, "meridian_repairs_running") == 0)
    finally:
        cluster.stop()


if __name__ == "__main__":
    main(sys.argv[1])
