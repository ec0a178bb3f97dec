"""Three nodes lose nothing while topics change their storage class, and while an owner is killed or paused."""

import sys
from pathlib import Path

from cluster import Cluster
from kafka.kafka_clients import run_checks
from limbo import metric
from offload.object_class import POLICY, data_format
from offload.stores import Directory
from offload.tiered import toml
from region import until
from upgrade import go_on, is_whole
from workload import Reader, Writer, prepare, read_back

TOPICS = [f"persistent://public/default/numbers-{index}" for index in range(6)]


def class_changes() -> None:
    for name in ("object", "disk", "object", "disk", "object"):
        cluster.http("POST", POLICY, name)
        go_on(writers)
    until("all nodes have format 18", lambda: {data_format(Path(node.folder, "data")) for node in cluster.nodes} == {18})


def killed_owner() -> None:
    owner = cluster.owner(TOPICS[0])
    owner.kill()
    go_on(writers)
    owner.start()
    until("the region is whole", lambda: is_whole(cluster), 90)


def paused_owner() -> None:
    owner = cluster.owner(TOPICS[0])
    owner.unwell = True
    owner.freeze()
    until("another node takes over", lambda: cluster.owner(TOPICS[0]) is not owner, 60)
    cluster.any().client().create_producer(TOPICS[0]).send(b"newcomer")
    owner.thaw()
    owner.unwell = False
    go_on(writers)


def nothing_is_lost() -> None:
    for writer in writers:
        writer.stop()
    pairs = list(zip(readers, writers, strict=True))
    until("the consumers have everything", lambda: all(one.highest + 1 >= len(other.receipts) for one, other in pairs), 60)
    for reader, writer in pairs:
        wrong = reader.wrong or read_back(client, writer.topic, len(writer.receipts))
        assert not wrong, wrong
    until("no ledger is under-replicated", lambda: metric(cluster.nodes, "auditor_NUM_UNDER_REPLICATED_LEDGERS") == 0, 120)


if __name__ == "__main__":
    folder = Path(sys.argv[1]).resolve()
    cluster = Cluster(str(folder), extra=toml(Directory(folder), 50, flush_interval_ms=20, journal_seconds=2))
    prepare(cluster)
    client = cluster.client()
    readers, writers = [Reader(client, topic) for topic in TOPICS], [Writer(client, topic, 0.01) for topic in TOPICS]
    for thread in (*readers, *writers):
        thread.start()
    run_checks([class_changes, killed_owner, paused_owner, nothing_is_lost], cluster.nodes)
