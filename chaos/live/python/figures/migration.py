"""Compares `meridian migrate --once` with a plain consumer of the same source. The goal is a ratio of 0.7.

The consumers are the official Python clients, in batches. The migration's time includes its plan, settings and finish.
"""

import argparse
import os
import time
from contextlib import ExitStack
from typing import Any

import pulsar
from confluent_kafka import OFFSET_BEGINNING, TopicPartition
from kafka.kafka_clients import Clients, KafkaServer
from migrate.fixture import ExternalPulsar, Migration, from_pulsar
from region import Region


def pulsar_consumer(source: Any, topic: str, options: argparse.Namespace) -> float:
    """Fills the topic, and returns the seconds that reading it takes."""
    source.http("PUT", f"/admin/v2/persistent/public/default/{topic}/partitions", options.partitions)
    source.http("PUT", f"/admin/v2/persistent/public/default/{topic}/subscription/plain")
    client, value = source.client(), os.urandom(options.size)
    producer = client.create_producer(topic, batching_enabled=True, block_if_queue_full=True)
    for number in range(options.messages):
        producer.send_async(value, None)
        if number % 10_000 == 0:
            producer.flush()
    producer.flush()
    started, count, policy = time.monotonic(), 0, pulsar.ConsumerBatchReceivePolicy(1000, -1, 10)
    consumer = client.subscribe(topic, "plain", receiver_queue_size=10_000, batch_receive_policy=policy)
    while count < options.messages:
        count += len(consumer.batch_receive())
    seconds = time.monotonic() - started
    client.close()
    return seconds


def kafka_consumer(port: int, topic: str, options: argparse.Namespace) -> float:
    """Fills the topic, and returns the seconds that reading it takes."""
    clients, value = Clients(port), os.urandom(options.size)
    clients.create(topic, options.partitions)
    producer = clients.producer({"linger.ms": 20})
    for number in range(options.messages):
        producer.produce(topic, value, partition=number % options.partitions)
        if number % 50_000 == 0:
            producer.flush()
    producer.flush()
    started, count = time.monotonic(), 0
    with clients.consumer(settings={"fetch.queue.backoff.ms": 10}) as consumer:
        consumer.list_topics(topic, 20)
        consumer.assign([TopicPartition(topic, index, OFFSET_BEGINNING) for index in range(options.partitions)])
        while count < options.messages:
            count += len(consumer.consume(min(1000, options.messages - count), 1))
        return time.monotonic() - started


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory")
    parser.add_argument("--messages", type=int, default=1_000_000)
    parser.add_argument("--size", type=int, default=256, help="bytes per message")
    parser.add_argument("--partitions", type=int, default=4)
    parser.add_argument("--pulsar-ports", help="of a Pulsar on this machine, such as 6650,8080; by default a second Meridian")
    parser.add_argument("--kafka-port", type=int, help="of a Kafka on this machine; by default a second Meridian")
    options = parser.parse_args()
    with ExitStack() as stack:
        stack.callback((second := KafkaServer(options.directory, "source")).kill)
        stack.callback((target := Region(options.directory, "target")).kill)
        source = ExternalPulsar(options.pulsar_ports) if options.pulsar_ports else second
        port = options.kafka_port or second.ports["kafka"]
        for name, flags in (("pulsar", from_pulsar(source)), ("kafka", [f"--from=kafka://127.0.0.1:{port}"])):
            topic = f"{name}-{os.getpid()}"
            seconds = pulsar_consumer(source, topic, options) if name == "pulsar" else kafka_consumer(port, topic, options)
            started = time.monotonic()
            assert Migration([target], *flags, f"--topic={topic}").once()["messages"] == options.messages
            plain, copy = options.messages / seconds, options.messages / (time.monotonic() - started)
            print(f"{name}: consumer {plain:,.0f} msg/s, migration {copy:,.0f} msg/s, ratio {copy / plain:.2f}", flush=True)


if __name__ == "__main__":
    main()
