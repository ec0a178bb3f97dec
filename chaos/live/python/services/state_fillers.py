"""Clients that grow one kind of a tenant's state. Each step adds some, and raises `RefusedError` with the protocol's error."""

import struct
from collections.abc import Iterator
from contextlib import closing, contextmanager
from itertools import count
from typing import Any

from kafka.kafka_wire import Connection, partition_zero, string
from pika.exceptions import AMQPConnectionError, ChannelClosedByBroker
from services.fixtures import Mqtt, Server, amqp_channel

OFFSET_COMMIT, SASL_HANDSHAKE, INIT_PRODUCER_ID, SASL_AUTHENTICATE, DELETE_GROUPS = 8, 17, 22, 36, 42
COORDINATOR_NOT_READY = (14, 15, 16)
PERSISTENT = {"clean": False, "SessionExpiryInterval": 3600}


class RefusedError(Exception):
    pass


class Namespace:
    def __init__(self, server: Server, name: str) -> None:
        self.server, self.name = server, name
        # Connections whose state must outlast their filler.
        self.held: list[Any] = []
        server.http("PUT", f"/admin/v2/namespaces/{name}")
        server.http("PUT", f"/admin/v2/persistent/{name}/t")

    def mqtt(self, client_id: str = "", **options: Any) -> Mqtt:
        client = Mqtt(self.server, client_id, prepare=lambda paho: paho.username_pw_set(self.name), check=False, **options)
        check_mqtt(client.reason)
        return client

    @contextmanager
    def amqp(self) -> Iterator[Any]:
        try:
            channel = amqp_channel(self.server, self.name, heartbeat=0)
            with channel.connection:
                yield channel
        except (ChannelClosedByBroker, AMQPConnectionError) as error:
            raise RefusedError(repr(error)) from error

    def kafka(self) -> Connection:
        connection, login = Connection(self.server.ports["kafka"]), f"\0{self.name}\0unused".encode()
        connection.call(SASL_HANDSHAKE, 1, string("PLAIN"))
        connection.call(SASL_AUTHENTICATE, 0, struct.pack(">i", len(login)) + login)
        return connection


def check_mqtt(*reasons: Any) -> None:
    for reason in reasons:
        if reason.is_failure:
            raise RefusedError(str(reason))


def check_kafka(code: int) -> None:
    if code and code not in COORDINATOR_NOT_READY:
        raise RefusedError(f"Kafka error {code}")


def commit(connection: Connection, group: str, metadata: str = "") -> int:
    body = string(group) + struct.pack(">ihq", -1, 0, -1) + partition_zero("t") + struct.pack(">q", 0) + string(metadata)
    return int.from_bytes(connection.call(OFFSET_COMMIT, 2, body)[-2:])


def mqtt_subscriptions(namespace: Namespace) -> Iterator[None]:
    for number in count():
        with namespace.mqtt(f"device-{number}", **PERSISTENT) as client:
            _, packet_id = client.paho.subscribe([(f"plant/{number}/{n}/{'x' * 200}", 1) for n in range(200)])
            check_mqtt(*client.wait(packet_id))
        yield


def mqtt_retained(namespace: Namespace) -> Iterator[None]:
    with namespace.mqtt() as client:
        for number in count():
            check_mqtt(client.publish(f"retained/{number}", bytes(100_000), retain=True))
            yield


def mqtt_queues(namespace: Namespace) -> Iterator[None]:
    """The subscriber stays connected and acknowledges nothing, because the queue of an offline one would move to disk."""
    stalled = namespace.mqtt("stalled", **PERSISTENT)
    namespace.held.append(stalled)
    stalled.paho.manual_ack_set(True)
    check_mqtt(stalled.subscribe("queued"))
    with namespace.mqtt() as client:
        while True:
            check_mqtt(client.publish("queued", bytes(100_000)))
            yield


def amqp_queues(namespace: Namespace) -> Iterator[None]:
    with namespace.amqp() as channel:
        for number in count():
            channel.exchange_declare(f"e{number}", durable=True)
            channel.queue_declare(f"q{number}", durable=True)
            channel.basic_publish("", f"q{number}", bytes(100_000))
            yield


def amqp_bindings(namespace: Namespace) -> Iterator[None]:
    with namespace.amqp() as channel:
        for number in count():
            channel.exchange_bind("amq.fanout", "amq.topic", f"{number}{'.x' * 100}", {"note": "x" * 15_000})
            yield


def kafka_groups(namespace: Namespace) -> Iterator[None]:
    with closing(namespace.kafka()) as connection:
        for first in count(step=10):
            for number in range(first, first + 10):
                check_kafka(commit(connection, f"g{number}", "x" * 4000))
            yield


def kafka_transactional_ids(namespace: Namespace) -> Iterator[None]:
    with closing(namespace.kafka()) as connection:
        for number in count():
            response = connection.call(INIT_PRODUCER_ID, 0, string(f"{number:0200}") + struct.pack(">i", 60_000))
            check_kafka(int.from_bytes(response[4:6]))
            yield


def subscriptions(namespace: Namespace) -> Iterator[None]:
    for number in count():
        status, body = namespace.server.ask("PUT", f"/admin/v2/persistent/{namespace.name}/t/subscription/s{number}")
        if status >= 400:
            raise RefusedError(f"{status} {body}")
        yield


FILLERS = (
    mqtt_subscriptions,
    mqtt_retained,
    mqtt_queues,
    amqp_queues,
    amqp_bindings,
    kafka_groups,
    kafka_transactional_ids,
    subscriptions,
)


def fill(fillers: list[Iterator[None]], rounds: int) -> list[tuple[int, str]]:
    """Runs the fillers in turn until all are refused. Returns the completed steps and the error of each."""
    refusals: dict[int, tuple[int, str]] = {}
    for steps in range(rounds):
        for index in sorted(set(range(len(fillers))) - refusals.keys()):
            try:
                next(fillers[index])
            except RefusedError as error:
                refusals[index] = steps, str(error)
        if len(refusals) == len(fillers):
            return [refusals[index] for index in sorted(refusals)]
    raise AssertionError(f"after {rounds} rounds, only these are refused: {refusals}")
