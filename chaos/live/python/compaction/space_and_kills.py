"""On three nodes with encryption at rest, compaction frees storage and survives kills during a run. Readers, table views and key
lookups give the latest values throughout."""

import os
import sys
from pathlib import Path

import pulsar
from cluster import Cluster
from compacted_topic import CompactedTopic
from kept import encryption_in
from region import run, until

KEYS = 3_000
LARGE_BYTES, LARGE_COUNT = 32 << 10, 400
SAMPLE = ["still", "large-3", "canary-0", "canary-1", "canary-7", f"canary-{KEYS - 1}", "unknown"]


def overwrite(topic, client, version):
    """Large single messages, and compressed batches in which some messages stay live and some are deleted."""
    topic.write(client, ((f"large-{n % 10}", "v" + os.urandom(LARGE_BYTES // 2).hex()) for n in range(LARGE_COUNT)))
    small = ((f"canary-{n}", "" if n % 7 == version else f"canary value {version} {n}") for n in range(0, KEYS, version + 1))
    topic.write(client, small, batching_enabled=True, batching_max_messages=50, compression_type=pulsar.CompressionType.LZ4)


def assert_space_is_freed(topic, cluster):
    limit = LARGE_BYTES * LARGE_COUNT // 4
    until("old ledgers are freed", lambda: cluster.answered("GET", f"{topic.admin}/stats")["storageSize"] < limit, 60)


def kill_during_a_run(topic, cluster, client, victims):
    cluster.owner(topic.name).http("PUT", f"{topic.admin}/compaction")
    for step in ("kill", "launch", "ready"):
        for node in victims:
            getattr(node, step)()
    cluster.answered("GET", f"{topic.admin}/stats")
    topic.assert_current(client)
    topic.assert_lookups(cluster.any(), SAMPLE)


def assert_clients_are_served(topic, cluster, client):
    view = client.create_table_view(topic.name, schema=pulsar.schema.StringSchema())
    assert (len(view), view.get("still")) == (len(topic.live()), "written once")
    # The view closes with the client. Python client 3.13 can crash just after `view.close()`.
    consumer = client.subscribe(
        topic.name, "s", is_read_compacted=True, initial_position=pulsar.InitialPosition.Earliest, batch_index_ack_enabled=True
    )
    for _ in topic.live():
        consumer.acknowledge(consumer.receive(30_000))
    until("no backlog", lambda: cluster.any().stats(topic.name)["subscriptions"]["s"]["msgBacklog"] == 0)
    for node in cluster.nodes:
        topic.assert_lookups(node, SAMPLE)
    code, value, error = run("get", topic.name, "still", "--admin-url", f"http://127.0.0.1:{cluster.any().ports['http']}")
    assert (code, value.strip()) == (0, "written once"), (code, value, error)
    assert cluster.any().ask("GET", f"{topic.keys}/{'k' * 20_000}")[0] in (400, 412, 414)


def main(directory):
    assert run("master-key", "create", "--out", os.path.join(directory, "master.key"))[0] == 0
    cluster = Cluster(directory, extra=encryption_in(directory))
    # A threshold keeps the messages until the first run; this one is never reached.
    cluster.http("PUT", "/admin/v2/namespaces/public/default/compactionThreshold", 1 << 40)
    topic, client = CompactedTopic("public/default/prices"), cluster.client(operation_timeout_seconds=60)
    topic.write(client, [("still", "written once")])
    overwrite(topic, client, 0)
    topic.assert_lookups(cluster.any(), SAMPLE)
    kill_during_a_run(topic, cluster, client, [cluster.owner(topic.name)])
    topic.compact(cluster.owner(topic.name))
    topic.assert_compacted(client)
    assert_space_is_freed(topic, cluster)

    overwrite(topic, client, 1)
    topic.assert_lookups(cluster.any(), SAMPLE)
    kill_during_a_run(topic, cluster, client, cluster.nodes)
    topic.compact(cluster.owner(topic.name))
    topic.assert_compacted(client)
    assert_space_is_freed(topic, cluster)
    assert_clients_are_served(topic, cluster, client)
    client.close()
    cluster.stop()
    files = [path for path in Path(directory).glob("east-*/data/**/*") if path.is_file()]
    assert files and not [path for path in files if b"canary value" in path.read_bytes()]


main(sys.argv[1])
os._exit(0)
