"""A standalone node becomes the first of three. Its old messages get three replicas, and survive the loss of its disk."""

import sys
from pathlib import Path

from cluster import Cluster, list_of
from kafka.kafka_clients import run_checks
from members import nodes, refused
from operations.nodes import edit_config, empty_disk, wait_until_ready
from workload import prepare, read_back

# The first has closed ledgers. The ledgers of the others stay open, and only the last one is used before the disk is lost.
TOPICS = [f"persistent://public/default/{name}" for name in ("closed", "idle", "used")]
MESSAGES = 50


def make_standalone(node):
    node.kill()
    empty_disk(node)
    edit_config(node, founders_line, "")


def a_second_pod_of_a_standalone_node_does_not_start():
    node = cluster.nodes[1]
    directory = Path(node.folder, "kubernetes")
    directory.mkdir()
    (directory / "name").write_text("east-1")
    (directory / "namespace").write_text("prod")
    setting = f'kubernetes_dir = "{directory}"\n'
    edit_config(node, "[node]\n", "[node]\n" + setting)
    refused(node, "separate region", "broker.replicaCount")
    edit_config(node, setting, "")


def old_messages_survive_the_replacement_of_the_first_node():
    first = cluster.nodes[0]
    first.start()
    prepare(cluster)
    client = cluster.client()
    for topic in TOPICS:
        client.subscribe(topic, "kept").close()
        producer = client.create_producer(topic)
        for number in range(MESSAGES):
            producer.send(str(number).encode())
        producer.close()
    client.close()
    first.http("PUT", "/admin/v2/persistent/public/default/closed/unload")
    first.kill()

    for node in cluster.nodes:
        edit_config(node, "[node]\n", "[node]\n" + founders_line)
    cluster.start()
    client = cluster.client()
    assert not read_back(client, TOPICS[-1], MESSAGES)
    first.process.terminate()
    assert first.process.wait(120) == 0
    empty_disk(first)
    first.start()
    wait_until_ready(cluster)

    for topic in TOPICS:
        assert not read_back(client, topic, MESSAGES)
        assert "kept" in cluster.answered("GET", "/admin/v2/" + topic.replace("://", "/") + "/subscriptions")
    assert sorted(nodes(cluster)) == [2, 3, 4]
    client.close()


if __name__ == "__main__":
    cluster = Cluster(str(Path(sys.argv[1]).absolute()), extra="stop_wait_seconds = 600")
    founders_line = f"founders = {list_of(cluster.founders)}\n"
    for member in cluster.nodes:
        make_standalone(member)
    checks = [a_second_pod_of_a_standalone_node_does_not_start, old_messages_survive_the_replacement_of_the_first_node]
    run_checks(checks, cluster.nodes)
