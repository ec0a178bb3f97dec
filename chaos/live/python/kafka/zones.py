"""Consumers that name their zone get every record in order, while few bytes cross zones; also when a node is killed."""

import base64
import json
import os
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import Any

import pulsar
import websocket
from cluster import QUIET as QUIET_LOGGER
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
# A batch has at most 16 KiB, the default of Kafka's Java producer. A round has several for each partition.
RECORD_BYTES, BATCH_BYTES, BATCH_RECORDS, ROUND_BATCHES, ROUNDS, LEDGER_ROUNDS = 1000, 16384, 16, 8, 8, 25
ROUND_BYTES = len(PARTITIONS) * ROUND_BATCHES * BATCH_RECORDS * RECORD_BYTES
# What one node's flush of the class `object` may send through Raft, whatever its size, with its share of merges.
FLUSH_BYTES_MAX = 4000
# Heartbeats, and the bounds that each follower requests once a second. Only the slow run has this allowance and the one above.
BYTES_PER_SECOND_MAX = 8000
CROSSED, READ = "meridian_cross_zone_sent_bytes_total", "meridian_zone_read_bytes_total"
TOPICS = "/admin/v2/persistent/public/default"
QUIET = {"log_level": 2}


class ZonedCluster(Cluster):
    """One node in each zone, and a listener for the zone `a` on all."""

    def config(self, index: int, ports: dict[str, int], founders: Any = None, join: Any = None) -> str:
        ports["kafka"], ports["zone_http"] = free_ports(2)
        ports["zone_kafka"], ports["zone_pulsar"] = consecutive_ports(8)[::4]
        listener = ",".join(f"a:{scheme}://127.0.0.1:{ports['zone_' + scheme]}" for scheme in ("kafka", "http", "pulsar"))
        server = f'[server]\nkafka_port = {ports["kafka"]}\nadvertised_listeners = "{listener}"\nbind_addresses = "{listener}"\n'
        config: str = super().config(index, ports, founders, join)
        config = config.replace("[node]\n", "[node]\nload_balancer_shedding_enabled = false\n")  # Owners stay while measured.
        return config.replace("[server]\n", server).replace("[node]\n", f'[node]\nzone_reads = true\nzone = "{ZONES[index]}"\n')


def value(partition: int, offset: int) -> bytes:
    return (b"%d %d " % (offset, partition) * RECORD_BYTES)[:RECORD_BYTES]


def total(name: str) -> float:
    return float(metric([node for node in cluster.nodes if node.running()], name))


def from_producers() -> float:
    """The bytes that nodes have received from clients of other zones."""
    lines = []
    for node in cluster.nodes:
        with urllib.request.urlopen(f"http://127.0.0.1:{node.ports['http']}/metrics", timeout=10) as page:
            lines += [line for line in page.read().decode().splitlines() if line.startswith("meridian_cross_zone_received")]
    return sum(float(line.split()[-1]) for line in lines if 'peer="client"' in line)


class Topic:
    """Its producer is in the zone `a`. With idempotence, librdkafka has only one batch of a partition in flight."""

    def __init__(self, name: str, factor: int = 3, is_idempotent: bool = False) -> None:
        self.name, self.end = name, 0
        result(clients.admin.create_topics([NewTopic(name, len(PARTITIONS), factor)]))
        until(f"{name} has its leaders", lambda: len(clients.leaders(name)) == len(PARTITIONS))
        servers = ",".join(f"127.0.0.1:{node.ports['zone_kafka']}" for node in cluster.nodes)
        settings = {
            "enable.idempotence": is_idempotent,
            "linger.ms": 100,
            "message.timeout.ms": 90_000,
            "batch.size": BATCH_BYTES,
        }
        self.producer = clients.producer({**settings, "bootstrap.servers": servers})

    def publish(self, rounds: int = 1, batches: int = ROUND_BATCHES) -> None:
        for _ in range(rounds):
            for offset in range(self.end, self.end + batches * BATCH_RECORDS):
                for partition in PARTITIONS:
                    self.producer.produce(self.name, value(partition, offset), partition=partition)
            assert self.producer.flush(90) == 0
            self.end += batches * BATCH_RECORDS

    def stored_bytes(self) -> list[int]:
        """Of each partition, with the headers of the batches."""
        return [cluster.http("GET", f"{TOPICS}/{self.name}-partition-{index}/stats")["bytesInCounter"] for index in PARTITIONS]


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


def follow(topic: Topic, group: list[Reader], rounds: int, batches: int = ROUND_BATCHES) -> None:
    for _ in range(rounds):
        topic.publish(1, batches)
        for reader in group:
            reader.catch_up()


@contextmanager
def measured(what: str, published: int, low: float, high: float, per_second: int = 0) -> Iterator[None]:
    """Checks all bytes that nodes send to other zones, as a multiple of the published ones."""
    before, started = total(CROSSED), time.monotonic()
    yield
    ratio = (total(CROSSED) - before) / published
    print(f"{what}, all bytes from nodes: {ratio:.3f}", flush=True)
    high += per_second * (time.monotonic() - started) / published
    assert low <= ratio <= high, (what, ratio, total("meridian_zone_read_fallback_bytes_total"))


@contextmanager
def read_in_zones(what: str, topic: Topic, start: int) -> Iterator[None]:
    """One reader per zone reads the bytes from `start`. Those of two readers cross zones, unless their nodes read them."""
    before = total(READ)
    yield
    ratio = 2 - (total(READ) - before) / (sum(topic.stored_bytes()) - start)
    print(f"{what}, message bytes to readers: {ratio:.3f}", flush=True)
    assert ratio <= 0.1, (what, ratio)


def check_traffic(name: str, copies: int) -> Topic:
    """`copies` is the number of replicas outside the owner's zone. Each has 2% of headers."""
    topic, published, high, received = Topic(name), ROUNDS * ROUND_BYTES, 1.02 * copies + 0.1, from_producers()
    with measured(f"{name}, writes", published, copies, copies + 0.1):
        topic.publish(ROUNDS)
    print(f"{name}, writes, message bytes from the producer: {(from_producers() - received) / published:.3f}", flush=True)
    with ExitStack() as stack:
        with read_in_zones(what := f"{name}, reads of a backlog", topic, 0), measured(what, published, 0, 0.1):
            group = stack.enter_context(readers(topic))
            for reader in group:
                reader.catch_up()
        what = f"{name}, writes and reads at the tail"
        with read_in_zones(what, topic, sum(topic.stored_bytes())), measured(what, published, copies, high):
            follow(topic, group, ROUNDS)
        what, published = f"{name}, the same with one batch at a time", 3 * published // ROUND_BATCHES
        flushes = 0 if copies else 3 * ROUNDS * len(ZONES) * FLUSH_BYTES_MAX / published
        with (
            read_in_zones(what, topic, sum(topic.stored_bytes())),
            measured(what, published, copies, high + flushes, BYTES_PER_SECOND_MAX),
        ):
            follow(topic, group, 3 * ROUNDS, 1)
    return topic


def disk() -> None:
    topic, read = check_traffic("disk", 2), total(READ)
    with readers(topic, ("", "elsewhere")) as group:
        follow(topic, group, 1)
    assert total(READ) == read, "the leaders serve clients without a known zone"


def run_java(program: str, port: str, rack: str, topic: Topic) -> None:
    classes, records = CLASSES.with_name("java-kafka"), ROUNDS * ROUND_BYTES // RECORD_BYTES
    arguments = [f"127.0.0.1:{cluster.nodes[0].ports[port]}", rack, topic.name, str(records)]
    subprocess.run(["java", *FAST_START, "-cp", f"{classes}:{classes}/*", program, *arguments], check=True, timeout=120)


def java() -> None:
    """A zone's listener makes up for a low replication factor."""
    for name, factor, port, rack in (("java-rack", 3, "kafka", "b"), ("java-listener", 1, "zone_kafka", "")):
        topic, read = Topic(name, factor), total(READ)
        topic.publish(ROUNDS)
        with measured(name, ROUNDS * ROUND_BYTES, 0, 0.1):
            run_java("KafkaZoneReader", port, rack, topic)
        assert total(READ) > read


def rack_aware_producer() -> None:
    """KIP-1123: with the class `object`, no message of such a producer leaves its zone."""
    with object_storage():
        topic, received = Topic("rack-aware"), from_producers()
        owners = [cluster.owner(f"persistent://public/default/{topic.name}-partition-{index}") for index in PARTITIONS]
        assert set(owners) == set(cluster.nodes), "every zone has a leader"
        with measured(topic.name, ROUNDS * ROUND_BYTES, 0, 0.1):
            run_java("KafkaZoneWriter", "zone_kafka", "a", topic)
        print(f"{topic.name}, message bytes from the producer: {from_producers() - received:.0f}", flush=True)
        assert {owner for owner, stored in zip(owners, topic.stored_bytes(), strict=True) if stored} == {cluster.nodes[0]}


class PulsarClient:
    """A producer and a consumer on the listener of the zone `a`."""

    def __init__(self, topic: str) -> None:
        cluster.http("PUT", f"{TOPICS}/{topic}/partitions", len(PARTITIONS))
        self.client = pulsar.Client(f"pulsar://127.0.0.1:{cluster.nodes[0].ports['zone_pulsar']}", logger=QUIET_LOGGER)
        self.consumer = self.client.subscribe(topic, "all", consumer_type=pulsar.ConsumerType.Shared, receiver_queue_size=10)
        self.producer = self.client.create_producer(topic, batching_enabled=False, send_timeout_millis=0)
        self.sent: set[bytes] = set()

    def publish(self, count: int, records: int = BATCH_RECORDS) -> set[bytes]:
        bodies = {value(0, len(self.sent) + number) * records for number in range(count)}
        for body in bodies:
            self.producer.send_async(body, lambda *_: None)
        self.producer.flush()
        self.sent |= bodies
        return bodies

    def receive(self, missing: set[bytes]) -> None:
        while missing:
            message = self.consumer.receive(90_000)
            assert message.data() in self.sent
            missing.discard(message.data())
            self.consumer.acknowledge(message)

    def close(self) -> None:
        self.client.close()


def check_pulsar(name: str) -> None:
    """Sends more than the windows of a tunnel hold. The consumer reads little ahead, so it gets most of it while measured."""
    with closing(PulsarClient(name)) as client:
        read, bodies = total(READ), client.publish(900)
        with measured(f"{name}, reads of one consumer", sum(map(len, bodies)), 0, 0.1):
            client.receive(bodies)
        assert total(READ) > read
        client.receive(client.publish(len(PARTITIONS), 2000))


def pulsar_consumer() -> None:
    check_pulsar("pulsar-disk")
    with object_storage():
        check_pulsar("pulsar-object")


def pulsar_libraries() -> None:
    """Java and Go use the proxy, and the CLI connects to the owner."""
    url = f"pulsar://127.0.0.1:{cluster.nodes[0].ports['zone_pulsar']}"
    names = (f"persistent://public/default/library-{number}" for number in range(100))
    remote, received = (name for name in names if cluster.owner(name) is not cluster.nodes[0]), from_producers()
    for command in (["java", *FAST_START, "-cp", f"{CLASSES}:{CLASSES}/*", "Exchange"], [str(CLASSES.with_name("go"))]):
        subprocess.run(command, env={**os.environ, "URL": url, "TOPIC": next(remote)}, check=True, timeout=120)
    assert from_producers() == received
    code, _, error = run("produce", next(remote), "--service-url", url, "-m", "direct")
    assert code == 0, error
    until("the owner counts the message", lambda: from_producers() > received)


def pulsar_failures() -> None:
    """First an owner is killed, and then the proxy."""
    with closing(PulsarClient("pulsar-killed")) as client:
        for victim in (cluster.nodes[1], cluster.nodes[0]):
            bodies = client.publish(200)
            victim.kill()
            victim.start()
            client.receive(bodies | client.publish(60))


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
    topic = Topic("killed", is_idempotent=True)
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
        topic.publish(LEDGER_ROUNDS + 2)

        def is_released(partition: int) -> bool:
            stats = cluster.http("GET", f"{TOPICS}/offloaded-partition-{partition}/internalStats")
            return bool(stats["ledgers"][0].get("bookkeeperDeleted"))

        until("the first ledgers are released", lambda: all(map(is_released, PARTITIONS)), 60)
        with measured("offloaded", (LEDGER_ROUNDS + 2) * ROUND_BYTES, 0, 0.1), readers(topic) as group:
            follow(topic, group, 1)


def opted_out() -> None:
    """First one node lacks the setting, as during an upgrade, and then all do."""
    topic = Topic("opted-out", is_idempotent=True)
    for nodes in (cluster.nodes[:1], cluster.nodes[1:]):
        for node in nodes:
            node.stop()
            Path(node.config).write_text(Path(node.config).read_text().replace("zone_reads = true", ""))
            node.start()
        with readers(topic) as group:
            follow(topic, group, 2)
        with closing(PulsarClient(f"opted-out-{len(nodes)}")) as client:
            client.receive(client.publish(12))
        assert metric(nodes, READ) == 0
    assert {node.rack for node in clients.admin.describe_cluster().result(20).nodes} == {None}


if __name__ == "__main__":
    folder = Path(sys.argv[1]).resolve()
    assert run("master-key", "create", "--out", str(folder / "master.key"))[0] == 0
    settings = toml(Directory(folder), LEDGER_ROUNDS * ROUND_BATCHES, flush_interval_ms=50, journal_seconds=2)
    cluster = ZonedCluster(str(folder), extra=f'{settings}[encryption]\nmaster_key_file = "{folder / "master.key"}"\n')
    clients = Clients(*(node.ports["kafka"] for node in cluster.nodes), settings=QUIET)
    until("every node is advertised", lambda: len(clients.admin.list_topics(timeout=20).brokers) >= len(ZONES))
    checks = [disk, java, websocket_consumer, object_class, rack_aware_producer, pulsar_consumer, encrypted_and_offloaded]
    run_checks([*checks, pulsar_libraries, pulsar_failures, killed_node, opted_out], cluster.nodes)
