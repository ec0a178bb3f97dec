"""Consumers that name their zone get every record in order, while few bytes cross zones; also when a node is killed."""

import base64
import json
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import Any

import websocket
from cluster import Cluster
from confluent_kafka import TopicPartition
from confluent_kafka.admin import NewTopic
from java_client import CLASSES, FAST_START
from kafka_clients import Clients, result, run_checks
from limbo import metric
from listener_nodes import consecutive_ports
from offload.stores import Directory
from offload.tiered import toml
from region import free_ports, run, until

ZONES, PARTITIONS = "abc", range(6)
# The metric includes heartbeats and the commit of each flush, which do not grow with the batches.
RECORD_BYTES, BATCH_RECORDS, ROUNDS = 1000, 128, 15
ROUND_BYTES = len(PARTITIONS) * BATCH_RECORDS * RECORD_BYTES
CROSSED, READ = "meridian_cross_zone_sent_bytes_total", "meridian_zone_read_bytes_total"
TOPICS = "/admin/v2/persistent/public/default"
QUIET = {"log_level": 2}


class ZonedCluster(Cluster):
    """One node in each zone, and a listener for the zone `a` on all."""

    def config(self, index: int, ports: dict[str, int], founders: Any = None, join: Any = None) -> str:
        ports["kafka"], ports["zone_http"] = free_ports(2)
        ports["zone_kafka"] = consecutive_ports(4)[0]
        listener = f"a:kafka://127.0.0.1:{ports['zone_kafka']},a:http://127.0.0.1:{ports['zone_http']}"
        server = f'[server]\nkafka_port = {ports["kafka"]}\nadvertised_listeners = "{listener}"\nbind_addresses = "{listener}"\n'
        config: str = super().config(index, ports, founders, join)
        return config.replace("[server]\n", server).replace("[node]\n", f'[node]\nzone_reads = true\nzone = "{ZONES[index]}"\n')


def value(partition: int, offset: int) -> bytes:
    return (b"%d %d " % (offset, partition) * RECORD_BYTES)[:RECORD_BYTES]


def total(name: str) -> float:
    return float(metric([node for node in cluster.nodes if node.running()], name))


class Topic:
    def __init__(self, name: str, factor: int = 3) -> None:
        self.name, self.end = name, 0
        result(clients.admin.create_topics([NewTopic(name, len(PARTITIONS), factor)]))
        until(f"{name} has its leaders", lambda: len(clients.leaders(name)) == len(PARTITIONS))
        self.producer = clients.producer({"enable.idempotence": True, "linger.ms": 1000, "message.timeout.ms": 90_000})

    def publish(self, rounds: int = 1) -> None:
        """Each round is one batch for each partition."""
        for _ in range(rounds):
            for partition in PARTITIONS:
                for offset in range(self.end, self.end + BATCH_RECORDS):
                    self.producer.produce(self.name, value(partition, offset), partition=partition)
            assert self.producer.flush(90) == 0
            self.end += BATCH_RECORDS


class Reader:
    def __init__(self, topic: Topic, consumer: Any) -> None:
        self.topic, self.consumer, self.next = topic, consumer, [0 for _ in PARTITIONS]
        consumer.assign([TopicPartition(topic.name, partition, 0) for partition in PARTITIONS])

    def catch_up(self) -> None:
        while min(self.next) < self.topic.end:
            record = self.consumer.poll(60)
            assert record is not None and not record.error(), (self.next, record and record.error())
            partition, offset = record.partition(), record.offset()
            assert (offset, record.value()) == (self.next[partition], value(partition, offset)), (partition, offset, self.next)
            self.next[partition] += 1


@contextmanager
def readers(topic: Topic, racks: tuple[str, ...] = tuple(ZONES)) -> Iterator[list[Reader]]:
    with ExitStack() as stack:
        yield [Reader(topic, stack.enter_context(clients.consumer(settings={"client.rack": rack}))) for rack in racks]


def follow(topic: Topic, group: list[Reader], rounds: int) -> None:
    for _ in range(rounds):
        topic.publish()
        for reader in group:
            reader.catch_up()


@contextmanager
def measured(what: str, published: int, low: float, high: float) -> Iterator[None]:
    """Checks the bytes that nodes send to other zones, as a multiple of the published ones."""
    before = total(CROSSED)
    yield
    ratio = (total(CROSSED) - before) / published
    print(f"{what}: {ratio:.3f}", flush=True)
    assert low <= ratio <= high, (what, ratio, total("meridian_zone_read_fallback_bytes_total"))


def check_traffic(name: str, copies: int) -> Topic:
    """`copies` is the number of replicas outside the owner's zone."""
    topic, published = Topic(name), ROUNDS * ROUND_BYTES
    with measured(f"{name}, writes", published, copies, copies + 0.1):
        topic.publish(ROUNDS)
    with ExitStack() as stack:
        with measured(f"{name}, reads of a backlog", published, 0, 0.1):
            group = stack.enter_context(readers(topic))
            for reader in group:
                reader.catch_up()
        read = total(READ)
        with measured(f"{name}, writes and reads at the tail", published, copies, 1.02 * copies + 0.1):
            follow(topic, group, ROUNDS)
        assert total(READ) - read >= 2 * published
    return topic


def disk() -> None:
    topic, read = check_traffic("disk", 2), total(READ)
    with readers(topic, ("", "elsewhere")) as group:
        follow(topic, group, 1)
    assert total(READ) == read, "the leaders serve clients without a known zone"


def java() -> None:
    """A zone's listener makes up for a low replication factor."""
    classes = CLASSES.with_name("java-kafka")
    for name, factor, port, rack in (("java-rack", 3, "kafka", "b"), ("java-listener", 1, "zone_kafka", "")):
        topic = Topic(name, factor)
        topic.publish(ROUNDS)
        command, read = ["java", *FAST_START, "-cp", f"{classes}:{classes}/*", "KafkaZoneReader"], total(READ)
        arguments = [f"127.0.0.1:{cluster.nodes[0].ports[port]}", rack, name, str(topic.end * len(PARTITIONS))]
        with measured(name, ROUNDS * ROUND_BYTES, 0, 0.1):
            subprocess.run([*command, *arguments], check=True, timeout=120)
        assert total(READ) > read


def websocket_consumer() -> None:
    """Kafka's batches are converted for it, and so come from their owners."""
    topic, body = Topic("web"), value(0, 0) * 30
    url = f"ws://127.0.0.1:{cluster.nodes[0].ports['zone_http']}/ws/v2/consumer/persistent/public/default/web/all"
    with closing(websocket.create_connection(url, timeout=30)) as socket, closing(cluster.client()) as client:
        producer, read = client.create_producer("web", batching_enabled=False), total(READ)
        for _ in range(60):
            producer.send(body)
            assert base64.b64decode(json.loads(socket.recv())["payload"]) == body
        assert total(READ) > read
        topic.publish()
        expected = [value(partition, offset) for partition in PARTITIONS for offset in range(topic.end)]
        assert sorted(base64.b64decode(json.loads(socket.recv())["payload"]) for _ in expected) == sorted(expected)


def killed_node() -> None:
    topic = Topic("killed")
    with readers(topic) as group:
        follow(topic, group, 3)
        victim = cluster.owner("persistent://public/default/killed-partition-0")
        topic.publish(3)
        victim.kill()
        follow(topic, group, 5)
        victim.start()

        def is_local_again() -> bool:
            read = total(READ)
            follow(topic, group, 1)
            return total(READ) - read >= 2 * ROUND_BYTES

        until("every consumer reads in its zone again", is_local_again, 120)


@contextmanager
def object_storage() -> Iterator[None]:
    policy = "/admin/v2/namespaces/public/default/storageClass"
    cluster.http("POST", policy, "object")
    try:
        yield
    finally:
        cluster.http("POST", policy, "disk")


def object_class() -> None:
    with object_storage():
        check_traffic("object", 0)


def encrypted_and_offloaded() -> None:
    url = f"http://127.0.0.1:{cluster.any().ports['http']}"
    code, _, error = run("admin", "--admin-url", url, "tenants", "encrypt", "public")
    assert code == 0, error
    check_traffic("encrypted", 2)
    with object_storage():
        topic = Topic("offloaded")
        topic.publish(2 * ROUNDS + 10)

        def is_released(partition: int) -> bool:
            stats = cluster.http("GET", f"{TOPICS}/offloaded-partition-{partition}/internalStats")
            return bool(stats["ledgers"][0].get("bookkeeperDeleted"))

        until("the first ledgers are released", lambda: all(map(is_released, PARTITIONS)), 60)
        with measured("offloaded", (2 * ROUNDS + 10) * ROUND_BYTES, 0, 0.1), readers(topic) as group:
            follow(topic, group, 1)


def opted_out() -> None:
    """First one node lacks the setting, as during an upgrade, and then all do."""
    topic = Topic("opted-out")
    for nodes in (cluster.nodes[:1], cluster.nodes[1:]):
        for node in nodes:
            node.stop()
            Path(node.config).write_text(Path(node.config).read_text().replace("zone_reads = true", ""))
            node.start()
        with readers(topic) as group:
            follow(topic, group, 2)
        assert metric(nodes, READ) == 0
    assert {node.rack for node in clients.admin.describe_cluster().result(20).nodes} == {None}


if __name__ == "__main__":
    folder = Path(sys.argv[1]).resolve()
    assert run("master-key", "create", "--out", str(folder / "master.key"))[0] == 0
    settings = toml(Directory(folder), 2 * ROUNDS + 5, flush_interval_ms=50, journal_seconds=2)
    cluster = ZonedCluster(str(folder), extra=f'{settings}[encryption]\nmaster_key_file = "{folder / "master.key"}"\n')
    clients = Clients(*(node.ports["kafka"] for node in cluster.nodes), settings=QUIET)
    until("every node is advertised", lambda: len(clients.admin.list_topics(timeout=20).brokers) >= len(ZONES))
    run_checks([disk, java, websocket_consumer, object_class, encrypted_and_offloaded, killed_node, opted_out], cluster.nodes)
