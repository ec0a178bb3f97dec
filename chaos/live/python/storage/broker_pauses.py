"""The pause of Pulsar and Kafka clients, for both storage classes, while brokers join and leave.

Usage: broker_pauses.py DIRECTORY [ROUNDS]

A producer's figure is the longest time from a send to its receipt, and a consumer's that from a send to its delivery. Clients
have their default backoffs. The row "steady" shows the same without any change.
"""

import os
import sys
import threading
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from kafka.kafka_clients import Clients
from members import admin
from offload.stores import Directory
from pulsar import Result
from region import until
from storage.node_roles import Pools

PARTITIONS = 4
INTERVAL_S = float(os.environ.get("SEND_INTERVAL_S", "0.05"))


class Load:
    """Sends the next number to every partition at a fixed rate, without waiting for receipts."""

    def __init__(self, cluster: Pools) -> None:
        self.sent_at: list[float] = []
        # The latency of each number, by kind of client and partition.
        self.latencies: dict[str, list[dict[int, float]]] = {}
        self.pulsar, self.kafka = cluster.client(), Clients(cluster.nodes[0].ports["kafka"])
        self.senders: list[Any] = []
        self.consumers: list[Any] = []
        for storage_class in ("disk", "object"):
            for protocol, connect in (("pulsar", self.connect_pulsar), ("kafka", self.connect_kafka)):
                topic = f"{protocol}-{storage_class}"
                self.kafka.create(topic, PARTITIONS)
                code, _, error = admin(cluster, "topicPolicies", "set-storage-class", topic, "--class", storage_class)
                assert code == 0, error
                self.latencies |= {f"{topic} {side}": [{} for _ in range(PARTITIONS)] for side in ("producer", "consumer")}
                connect(topic)
        threading.Thread(target=self.publish, daemon=True).start()

    def record(self, kind: str, partition: int, value: Any) -> None:
        self.latencies[kind][partition].setdefault(int(value), time.monotonic() - self.sent_at[int(value)])

    def connect_pulsar(self, topic: str) -> None:
        def confirmed(partition: int, value: bytes, result: Any, _id: Any) -> None:
            if result == Result.Ok:
                self.record(f"{topic} producer", partition, value)

        def received(partition: int, consumer: Any, message: Any) -> None:
            self.record(f"{topic} consumer", partition, message.data())
            consumer.acknowledge(message)

        names = [f"{topic}-partition-{index}" for index in range(PARTITIONS)]
        for index, name in enumerate(names):
            self.consumers.append(self.pulsar.subscribe(name, "app", message_listener=partial(received, index)))
        producers = [self.pulsar.create_producer(name) for name in names]
        self.senders.append(lambda index, value: producers[index].send_async(value, partial(confirmed, index, value)))

    def connect_kafka(self, topic: str) -> None:
        def report(side: str, error: Any, message: Any) -> None:
            if not error:
                self.record(f"{topic} {side}", message.partition(), message.value())

        def poll(client: Any) -> None:
            while True:
                message = client.poll(1)
                if client is consumer and message is not None:
                    report("consumer", message.error(), message)

        settings = {key: value for key, value in self.kafka.settings.items() if "backoff" not in key}
        producer = Producer(settings | {"enable.idempotence": True, "on_delivery": partial(report, "producer")})
        consumer = Consumer(settings | {"group.id": topic, "enable.auto.commit": False})
        consumer.assign([TopicPartition(topic, index, OFFSET_BEGINNING) for index in range(PARTITIONS)])
        for client in (producer, consumer):
            threading.Thread(target=poll, args=(client,), daemon=True).start()
        self.senders.append(lambda index, value: producer.produce(topic, value, partition=index))

    def publish(self) -> None:
        while True:
            value = b"%d" % len(self.sent_at)
            self.sent_at.append(time.monotonic())
            for send in self.senders:
                for index in range(PARTITIONS):
                    send(index, value)
            time.sleep(INTERVAL_S)

    def await_flow(self) -> int:
        """Waits until all clients have every number so far and those of the next two seconds, and returns their count."""
        count = len(self.sent_at) + round(2 / INTERVAL_S)
        wanted = set(range(count))
        for kind, partitions in self.latencies.items():
            for seen in partitions:
                until(f"the {kind} has every message", partial(wanted.issubset, seen), 60)
        return count


def check(cluster: Pools, rounds: int) -> None:
    broker = cluster.add("broker")
    load = Load(cluster)
    load.await_flow()
    pauses: dict[tuple[str, str], list[float]] = defaultdict(list)

    @contextmanager
    def measure(event: str) -> Iterator[None]:
        first = len(load.sent_at)
        yield
        numbers = range(first, load.await_flow())
        for kind, partitions in load.latencies.items():
            pauses[event, kind].append(max(seen[number] for seen in partitions for number in numbers))

    def is_even() -> bool:
        former, new = cluster.bundles("broker")[-2:]
        return bool(new > 0 and abs(former - new) <= 1)

    for _ in range(rounds):
        with measure("steady"):
            pass
        with measure("joins"):
            successor = cluster.add("broker")
            until("the new broker has its share", is_even)
        with measure("leaves"):
            broker.stop()
        broker = successor
    for (event, kind), seconds in pauses.items():
        print(f"{event:7}{kind:23} median {median(seconds):.2f} s, max {max(seconds):.2f} s", flush=True)


if __name__ == "__main__":
    store = Directory(Path(sys.argv[1]).resolve())
    os.environ |= {f"MERIDIAN_OFFLOAD__{name.upper()}": value for name, value in store.settings.items()}
    pools = Pools(sys.argv[1])
    try:
        check(pools, int(sys.argv[2]) if sys.argv[2:] else 2)
    finally:
        pools.stop()
    os._exit(0)
