"""While the object store is down, only topics of the class `object` wait. Afterwards they have each message once, in order."""

import shutil
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pika
import pulsar
from confluent_kafka import TopicPartition
from kafka.kafka_clients import TIMEOUT, Clients, run_checks, take, values
from limbo import metric
from offload.object_class import POLICY, TOPICS, start
from offload.stores import Directory
from offload.tiered import diagnose
from region import drain, until
from services.fixtures import Mqtt, amqp_channel, amqp_take
from workload import prepare

FLOOD_MIB = 150
# Longer than an attempt to load a topic.
OUTAGE_SECONDS = 20


@contextmanager
def outage() -> Iterator[None]:
    moved = store.root.rename(store.root.with_name("unmounted"))
    try:
        yield
    finally:
        moved.rename(store.root)


def publishing() -> None:
    client, channel = node.client(), amqp_channel(node)
    kafka = clients.producer({"enable.idempotence": True, "message.timeout.ms": 0})
    flood, disk = client.create_producer("flood", send_timeout_millis=0), client.create_producer("disk")
    clients.create("kafka")
    channel.queue_declare("queue", durable=True)
    channel.basic_publish("", "queue", b"before")
    kafka.list_topics("kafka", 10)
    results: list[pulsar.Result] = []
    with outage():
        for number in range(100):
            kafka.produce("kafka", b"%d" % number)
        try:
            channel.basic_publish("", "queue", b"during")
        except pika.exceptions.NackError:
            print("the AMQP publish is refused")
        else:
            raise AssertionError("a publish was confirmed without the store")
        for number in range(FLOOD_MIB):
            flood.send_async(b"%08d" % number * (1 << 17), lambda result, _: results.append(result))
        node.client().create_producer("disk", send_timeout_millis=3_000).send(b"another connection")
        until("the topics are stalled", lambda: metric([node], "meridian_journal_stalled_topics") == 3)
        disk.send(b"the same connection")
        assert "object store does not confirm" in node.http("GET", f"{TOPICS}/flood/stats")["publishingHeld"]
        assert "refuse messages" in diagnose(node)[1]
        assert metric([node], "meridian_journal_pending_bytes") < 100 << 20 and not results
    until("every message has a receipt", lambda: results == [pulsar.Result.Ok] * FLOOD_MIB, 120)
    assert kafka.flush(60) == 0
    assert [int(text[:8]) for text in drain(client, "flood", FLOOD_MIB)] == list(range(FLOOD_MIB))
    assert [int(record.value()) for record in clients.read("kafka")] == list(range(100))
    channel.basic_publish("", "queue", b"after")
    client.close()


def kafka_loads() -> None:
    """One producer and one consumer use both classes. `cold` is not loaded, and `loaded` has nothing in the caches."""
    for topic, partitions, name in (("cold", 12, "object"), ("loaded", 1, "object"), ("fast", 1, "disk")):
        clients.create(topic, partitions, {"storage.class": name})
    clients.send("loaded", [{"value": bytes(2_000)}] * 3_100, {"batch.num.messages": 1})
    node.http("PUT", f"{TOPICS}/loaded/unload")
    clients.send("cold", [record | {"partition": index} for index, record in enumerate(values(12))])
    node.kill()
    node.start()
    clients.send("loaded", values(1))
    producer = clients.producer({"enable.idempotence": True, "message.timeout.ms": 0})
    producer.list_topics("fast", TIMEOUT)
    with clients.consumer() as consumer:
        with outage():
            consumer.assign([TopicPartition("cold", 0, 0), TopicPartition("loaded", 0, 30), TopicPartition("fast", 0, 0)])
            for index in range(12):
                producer.produce("cold", b"during", partition=index)
            end, delays = time.monotonic() + OUTAGE_SECONDS, []
            while (started := time.monotonic()) < end:
                producer.produce("fast", b"x")
                assert take(consumer, 1)[0].topic() == "fast"
                delays.append(time.monotonic() - started)
            print(f"{len(delays)} round trips on the disks; the slowest in seconds: {sorted(delays)[-3:]}")
            assert sum(delay for delay in delays if delay > 2) < 10
        assert producer.flush(60) == 0
        assert [record.value() for record in take(consumer, 3_073) if record.topic() == "cold"] == [b"0", b"during"]


def service_loads() -> None:
    """A publish to a queue that cannot be loaded delays no other channel of its connection."""
    channel = amqp_channel(node)
    for queue in ("cold-queue", "fast-queue"):
        channel.queue_declare(queue, durable=True)
    node.http("POST", f"{TOPICS}/fast-queue/storageClass", "disk")
    channel.basic_publish("", "cold-queue", b"before")
    with Mqtt(node) as mqtt:
        assert not mqtt.publish("a", b"before").is_failure
    node.kill()
    with outage():
        node.start()
        started, channel = time.monotonic(), amqp_channel(node)
        channel.connection.channel().basic_publish("", "cold-queue", b"during")
        channel.basic_publish("", "fast-queue", b"x")
        amqp_take(channel, "fast-queue", 1)
        assert time.monotonic() - started < 10
    assert [body for *_, body in amqp_take(channel, "cold-queue", 2)] == [b"before", b"during"]
    with Mqtt(node) as mqtt:
        assert not mqtt.publish("a", b"after").is_failure


def restart() -> None:
    client = node.client()
    producer = client.create_producer("restarted", send_timeout_millis=0)
    producer.send(b"0")
    with outage():
        producer.send_async(b"1", lambda *_: None)
        until("the journal holds the message", lambda: metric([node], "meridian_journal_pending_bytes"))
        started = time.monotonic()
        node.stop()
        print(f"the node stops in {time.monotonic() - started:.1f} s")
        assert "topics did not close" not in node.logged()
        node.start()
        client.create_producer("disk").send(b"after the restart")
    producer.send(b"2")
    assert drain(client, "restarted", 3) == ["0", "1", "2"]


def lost_objects() -> None:
    client = node.client()
    client.create_producer("lost").send(b"lost")
    client.close()
    node.stop()
    shutil.rmtree(store.root / node.name / ".journal")
    node.start()
    node.http("DELETE", f"{TOPICS}/lost?force=true")
    node.client().create_producer("lost").send(b"new")


if __name__ == "__main__":
    store = Directory(Path(sys.argv[1]).resolve())
    node = start(store.root.parent, store)
    prepare(node)
    node.http("POST", POLICY, "object")
    node.http("PUT", f"{TOPICS}/disk")
    node.http("POST", f"{TOPICS}/disk/storageClass", "disk")
    clients = Clients(node.ports["kafka"])
    run_checks([publishing, kafka_loads, service_loads, restart, lost_objects], [node])
