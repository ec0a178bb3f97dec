"""Topics on three nodes are created and deleted whole.

One is deleted under producers, whose Metadata requests recreate it with one partition.
No other partition may remain: it would acknowledge records that no consumer is assigned.
"""

import struct
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from cluster import Node
from confluent_kafka.admin import ConfigResource, NewTopic
from failover import KafkaCluster
from kafka_clients import Clients, result, run_checks
from kafka_wire import METADATA, Connection, batch, string
from region import until

PARTITIONS, ROUNDS = 6, 8


def delete_under_load(cluster, clients, topic):
    def produce(port, partition):
        with closing(Connection(port)) as connection:
            while not stop.wait(0.005):
                if connection.produce(topic, batch(b"x"), partition)[0] == 0:
                    written.add(partition)
                else:
                    connection.call(METADATA, 1, struct.pack(">i", 1) + string(topic))

    def remaining():
        return [name[-1] for name in cluster.http("GET", "/admin/v2/persistent/public/default") if f"/{topic}-" in name]

    stop, written = threading.Event(), set()
    clients.create(topic, PARTITIONS)
    with ThreadPoolExecutor(3 * PARTITIONS) as pool:
        tasks = [pool.submit(produce, node.ports["kafka"], index) for node in cluster.nodes for index in range(PARTITIONS)]
        try:
            until("every partition has records", lambda: len(written) == PARTITIONS)
            result(clients.admin.delete_topics([topic]))
            until("only the new topic's partition remains", lambda: remaining() == ["0"])
        finally:
            stop.set()
    for task in tasks:
        task.result()


def no_orphans(cluster):
    clients = Clients(*(node.ports["kafka"] for node in cluster.nodes))
    for number in range(ROUNDS):
        delete_under_load(cluster, clients, f"topic{number}")


def killed_creation(cluster):
    """A topic that exists after a crash has its configs."""

    def created():
        return [name for name in cluster.http("GET", "/admin/v2/persistent/public/default/partitioned") if "/table" in name]

    ports = [node.ports["kafka"] for node in cluster.nodes]
    first, config = Clients(*ports), {"cleanup.policy": "compact", "retention.ms": "-1"}
    first.admin.create_topics([NewTopic(f"table{number}", 1, config=config) for number in range(1000)])
    until("the first topics exist", created)
    for step in (Node.kill, Node.launch, Node.ready):
        for node in cluster.nodes:
            step(node)
    clients = Clients(*ports)
    for name in created()[::50]:
        stored = result(clients.admin.describe_configs([ConfigResource("topic", name.rsplit("/", 1)[1])]))
        assert {key: stored[key].value for key in config} == config, name


if __name__ == "__main__":
    three = KafkaCluster(sys.argv[1])
    run_checks([no_orphans, killed_creation], three.nodes, three)
