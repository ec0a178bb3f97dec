"""A stock consumer of each protocol for the publishers of `geo.proxy_clients`. It acknowledges each number that it receives."""

import threading
import time
from abc import ABC, abstractmethod
from contextlib import closing, suppress
from typing import Any

import paho.mqtt.client as paho
import pulsar
from confluent_kafka import Consumer as GroupConsumer
from confluent_kafka import TopicPartition
from geo.proxy_clients import KAFKA_SETTINGS, RETRY_INTERVAL_S, AmqpPublisher, Endpoint
from paho.mqtt.enums import CallbackAPIVersion
from paho.mqtt.packettypes import PacketTypes
from services.fixtures import mqtt_properties

POLL_TIMEOUT_S = 0.5


class Consumer(ABC):
    """Its subscription exists from its creation on, and keeps the messages while the consumer is stopped."""

    def __init__(self, endpoint: Endpoint, is_tuned: bool, name: str) -> None:
        self.endpoint = endpoint
        self.is_tuned = is_tuned
        self.name = name
        # The time of each number's first delivery.
        self.received: dict[int, float] = {}
        self.last_error: object = None
        self.stopping = threading.Event()
        self.create_subscription()

    @abstractmethod
    def create_subscription(self) -> None: ...

    @abstractmethod
    def consume(self) -> None:
        """Runs until `stopping` is set."""

    def record(self, payload: bytes) -> None:
        self.received.setdefault(int(payload), time.monotonic())

    def start(self) -> None:
        self.stopping.clear()
        self.thread = threading.Thread(target=self.consume, daemon=True)
        self.thread.start()

    def stop(self) -> None:
        self.stopping.set()
        self.thread.join(120)
        assert not self.thread.is_alive(), f"the consumer of {self.name} does not stop"


class PulsarConsumer(Consumer):
    def subscribe(self, client: pulsar.Client) -> pulsar.Consumer:
        return client.subscribe(f"{self.endpoint.namespace}/{self.name}", "app", pulsar.ConsumerType.Shared)

    def create_subscription(self) -> None:
        with closing(self.endpoint.pulsar_client()) as client:
            self.subscribe(client)

    def consume(self) -> None:
        options = {"connection_timeout_ms": 1000} if self.is_tuned else {}
        with closing(self.endpoint.pulsar_client(**options)) as client:
            consumer = self.subscribe(client)
            while not self.stopping.is_set():
                with suppress(pulsar.Timeout):
                    message = consumer.receive(int(POLL_TIMEOUT_S * 1000))
                    self.record(message.data())
                    consumer.acknowledge(message)


class KafkaConsumer(Consumer):
    def connect(self) -> closing[GroupConsumer]:
        settings = self.endpoint.kafka_settings() | {"group.id": self.name, "auto.offset.reset": "error"}
        return closing(GroupConsumer(settings | (KAFKA_SETTINGS if self.is_tuned else {})))

    def create_subscription(self) -> None:
        with self.connect() as consumer:
            consumer.commit(offsets=[TopicPartition(self.name, 0, 0)], asynchronous=False)

    def consume(self) -> None:
        with self.connect() as consumer:
            consumer.subscribe([self.name])
            while not self.stopping.is_set():
                message = consumer.poll(POLL_TIMEOUT_S)
                if message is None:
                    continue
                if message.error():
                    self.last_error = message.error()
                else:
                    self.record(message.value() or b"")


class MqttConsumer(Consumer):
    def create_subscription(self) -> None:
        """The publisher creates the session. The consumer never subscribes, so a lost session shows as lost messages."""

    def consume(self) -> None:
        def on_message(_client: paho.Client, _data: Any, message: paho.MQTTMessage) -> None:
            self.record(bytes(message.payload))

        client = paho.Client(CallbackAPIVersion.VERSION2, f"{self.name}-subscriber", protocol=paho.MQTTv5)
        client.on_message = on_message
        if self.is_tuned:
            client.reconnect_delay_set(1, 1)
        self.endpoint.log_in_mqtt(client)
        session = mqtt_properties(PacketTypes.CONNECT, SessionExpiryInterval=86_400)
        client.connect_async(self.endpoint.host, self.endpoint.ports["mqtt"], clean_start=False, properties=session)
        client.loop_start()
        self.stopping.wait()
        client.disconnect()
        client.loop_stop()


class AmqpConsumer(Consumer):
    def create_subscription(self) -> None:
        """The publisher declares the queue."""

    def consume(self) -> None:
        """pika does not reconnect, so the application does."""
        while not self.stopping.is_set():
            try:
                self.consume_on_new_connection()
            except AmqpPublisher.errors as error:
                self.last_error = error
                self.stopping.wait(RETRY_INTERVAL_S)

    def consume_on_new_connection(self) -> None:
        channel = self.endpoint.amqp_channel()
        with closing(channel.connection):
            for method, _properties, body in channel.consume(self.name, inactivity_timeout=POLL_TIMEOUT_S):
                if method:
                    self.record(body)
                    channel.basic_ack(method.delivery_tag)
                if self.stopping.is_set():
                    return
