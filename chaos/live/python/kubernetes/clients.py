"""The load of the scenario, and its checks.

Each protocol has two topics or queues. One is consumed all the time. The other is consumed only after each step, so that its
messages must survive the step on the nodes' disks. One more Pulsar topic has the storage class `object`.
"""

import itertools
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from geo.proxy_clients import AmqpPublisher, Endpoint, KafkaPublisher, MqttPublisher, Publisher, PulsarPublisher

from kubernetes.commands import report, wait_for
from kubernetes.consumers import AmqpConsumer, Consumer, KafkaConsumer, MqttConsumer, PulsarConsumer
from kubernetes.release import NAMESPACE, Release

MESSAGE_BYTES = 4096
# Longer pauses are printed with their time, to find them in the logs.
NOTABLE_PAUSE_S = 3
PROTOCOLS: dict[str, tuple[type[Publisher], type[Consumer]]] = {
    "pulsar": (PulsarPublisher, PulsarConsumer),
    "kafka": (KafkaPublisher, KafkaConsumer),
    "mqtt": (MqttPublisher, MqttConsumer),
    "amqp": (AmqpPublisher, AmqpConsumer),
}


@dataclass
class Flow:
    publisher: Publisher
    consumer: Consumer

    def wait_for_delivery(self, since: float) -> None:
        """Waits for the receipt of a new message, and then until the consumer has every message with a receipt."""
        name = self.consumer.name
        try:
            wait_for(f"{name} has a new receipt", lambda: self.publisher.first_receipt(since), 180, is_quiet=True)
            acknowledged = {number for number, _, _ in self.publisher.receipts}
            wait_for(f"{name} has lost nothing", lambda: acknowledged <= self.consumer.received.keys(), 180, is_quiet=True)
        except AssertionError as error:
            missing = [number for number, _, _ in self.publisher.receipts if number not in self.consumer.received]
            error.add_note(f"{len(missing)} messages are missing, beginning with {missing[:20]}")
            error.add_note(f"last errors: publisher {self.publisher.last_error!r}, consumer {self.consumer.last_error!r}")
            raise


@dataclass
class Result:
    step: str
    seconds: float
    has_failover: bool
    # The longest pause of each client, in seconds.
    pauses: dict[str, float]


def longest_pause(client: str, times: list[float], since: float) -> float:
    gaps = [(later - earlier, earlier) for earlier, later in itertools.pairwise(times) if later > since]
    for seconds, began in gaps:
        if seconds > NOTABLE_PAUSE_S:
            clock = time.strftime("%H:%M:%S", time.gmtime(time.time() - time.monotonic() + began))
            report(f"  {client} paused for {seconds:.1f} s from {clock}")
    return max(gaps)[0]


class Clients:
    """With `is_tuned`, they have the manual's settings for a fast failover, and otherwise their defaults."""

    def __init__(self, region: Release, endpoint: Endpoint, is_tuned: bool) -> None:
        def start_flow(protocol: str, name: str) -> Flow:
            publisher_type, consumer_type = PROTOCOLS[protocol]
            if protocol == "kafka":
                # Unlike a topic that a Kafka client creates, this one keeps no records that its group has consumed.
                region.meridian("admin", "topics", "create", f"{NAMESPACE}/{name}")
            consumer = consumer_type(endpoint, is_tuned, name)
            return Flow(publisher_type(endpoint, is_tuned, name, MESSAGE_BYTES), consumer)

        region.meridian("admin", "topics", "create", f"{NAMESPACE}/pulsar-object")
        region.meridian("admin", "topicPolicies", "set-storage-class", f"{NAMESPACE}/pulsar-object", "--class", "object")
        self.live = [start_flow(protocol, protocol) for protocol in PROTOCOLS]
        self.live.append(start_flow("pulsar", "pulsar-object"))
        self.backlogs = [start_flow(protocol, f"{protocol}-backlog") for protocol in PROTOCOLS]
        self.results: list[Result] = []
        for flow in self.live:
            flow.consumer.start()
        self.check_deliveries()

    def check_deliveries(self) -> None:
        now = time.monotonic()
        for flow in self.backlogs:
            flow.consumer.start()
        for flow in self.live + self.backlogs:
            flow.wait_for_delivery(now)
        for flow in self.backlogs:
            flow.consumer.stop()
        count = sum(len(flow.publisher.receipts) for flow in self.live + self.backlogs)
        report(f"  no acknowledged message is lost, of {count} so far")

    @contextmanager
    def checking(self, step: str, has_failover: bool = False) -> Iterator[None]:
        """Checks the deliveries after a step, and records its pauses."""
        report(step)
        began = time.monotonic()
        yield
        self.check_deliveries()
        times = {}
        for flow in self.live + self.backlogs:
            times[f"{flow.consumer.name} publisher"] = [receipt_at for _, _, receipt_at in flow.publisher.receipts]
        for flow in self.live:
            times[f"{flow.consumer.name} consumer"] = list(flow.consumer.received.values())
        pauses = {client: longest_pause(client, own, began) for client, own in times.items()}
        for flow in self.live + self.backlogs:
            if pauses[f"{flow.consumer.name} publisher"] > NOTABLE_PAUSE_S:
                report(f"  last error of the {flow.consumer.name} publisher: {flow.publisher.last_error!r}")
        self.results.append(Result(step, time.monotonic() - began, has_failover, pauses))
        report("  longest pauses: " + ", ".join(f"{client} {seconds:.1f} s" for client, seconds in pauses.items()))

    def stop(self) -> None:
        for flow in self.live + self.backlogs:
            flow.publisher.stop()
        for flow in self.live:
            flow.consumer.stop()
