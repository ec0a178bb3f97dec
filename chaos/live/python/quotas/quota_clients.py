"""Stock clients of each protocol that publish or consume a number of messages with a given role."""

import json
import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import pulsar
import websocket
from confluent_kafka import OFFSET_BEGINNING, TopicPartition
from kafka.kafka_clients import Clients, take
from pika.adapters.blocking_connection import BlockingChannel
from region import Region
from services.fixtures import TIMEOUT, Mqtt, Server, amqp_channel
from tokens import Keys

PAYLOAD = b"x" * 1000


def start_server(folder: str, keys: Keys, name: str = "east", *flags: str) -> Server:
    config = keys.config(Path(folder, "auth.toml"))
    config.write_text(f"{config.read_text()}\n[server]\nshard_port_base = 0\n")
    server = Server(folder, name, "--config", str(config), *flags, protocols=("kafka", "mqtt", "amqp"))
    server.token = keys.token("admin")
    return server


def seconds_of(action: Callable[..., object], *arguments: object) -> float:
    started = time.monotonic()
    action(*arguments)
    return time.monotonic() - started


class Tenant:
    """Has the admin `boss` and the namespace `n`."""

    def __init__(self, node: Region, keys: Keys, name: str, **quotas: object) -> None:
        self.node, self.keys, self.namespace, self.path = node, keys, f"{name}/n", f"/admin/v2/tenants/{name}"
        node.http("PUT", self.path, {"allowedClusters": ["east"], "adminRoles": ["boss"], **quotas})
        node.http("PUT", f"/admin/v2/namespaces/{self.namespace}")
        retention = {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1}
        node.http("POST", f"/admin/v2/namespaces/{self.namespace}/retention", retention)

    def role(self, name: str) -> Role:
        self.node.http("POST", f"/admin/v2/namespaces/{self.namespace}/permissions/{name}", ["produce", "consume"])
        return Role(self.node, self.namespace, self.keys.token(name))

    def usage(self) -> dict[str, int]:
        return self.node.http("GET", f"{self.path}/usage")

    def throttles(self) -> set[tuple[str, str]]:
        return {(one["limit"], one["owner"]) for one in self.node.http("GET", f"{self.path}/throttling")["throttles"]}


class Role:
    def __init__(self, node: Region, namespace: str, token: str) -> None:
        self.node, self.namespace, self.token = node, namespace, token

    def pulsar_client(self) -> closing:
        return closing(self.node.client(authentication=pulsar.AuthenticationToken(self.token)))

    def kafka(self) -> Clients:
        login = {"sasl.mechanism": "PLAIN", "sasl.username": self.namespace, "sasl.password": f"token:{self.token}"}
        return Clients(self.node.ports["kafka"], settings={"security.protocol": "SASL_PLAINTEXT", **login})

    def mqtt(self) -> Mqtt:
        return Mqtt(self.node, prepare=lambda paho: paho.username_pw_set(self.namespace, f"token:{self.token}"))

    def amqp(self) -> BlockingChannel:
        return amqp_channel(self.node, self.namespace, ("x", f"token:{self.token}"))

    def socket(self, kind: str, path: str) -> closing:
        url = f"ws://127.0.0.1:{self.node.ports['http']}/ws/v2/{kind}/persistent/{self.namespace}/{path}"
        return closing(websocket.create_connection(url, TIMEOUT, header=[f"Authorization: Bearer {self.token}"]))

    def publish_pulsar(self, topic: str, count: int, payload: bytes = PAYLOAD, **options: object) -> None:
        with self.pulsar_client() as client:
            producer = client.create_producer(f"persistent://{self.namespace}/{topic}", **options)
            for _ in range(count):
                producer.send(payload)

    def publish_kafka(self, topic: str, count: int) -> None:
        self.kafka().send(topic, [{"value": PAYLOAD}] * count, {"batch.num.messages": 1})

    def publish_websocket(self, topic: str, count: int) -> None:
        with self.socket("producer", topic) as socket:
            for _ in range(count):
                socket.send(json.dumps({"payload": "eHh4" * 334}))
                assert json.loads(socket.recv())["result"] == "ok"

    def publish_mqtt(self, topic: str, count: int) -> None:
        with self.mqtt() as client:
            for sent in [client.paho.publish(topic, PAYLOAD, 1) for _ in range(count)]:
                assert not client.wait(sent.mid).is_failure

    def publish_amqp(self, queue: str, count: int) -> None:
        with (channel := self.amqp()).connection:
            for _ in range(count):
                channel.basic_publish("", queue, PAYLOAD, mandatory=True)

    def consume_pulsar(self, topic: str, count: int) -> None:
        with self.pulsar_client() as client:
            reader = client.create_reader(f"persistent://{self.namespace}/{topic}", pulsar.MessageId.earliest)
            for _ in range(count):
                reader.read_next(TIMEOUT * 1000)

    def consume_kafka(self, topic: str, count: int) -> None:
        with self.kafka().consumer() as consumer:
            consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
            take(consumer, count)

    def consume_websocket(self, topic: str, count: int) -> None:
        with self.socket("reader", f"{topic}?messageId=earliest") as socket:
            for _ in range(count):
                socket.send(json.dumps({"messageId": json.loads(socket.recv())["messageId"]}))

    def consume_amqp(self, queue: str, count: int) -> None:
        with (channel := self.amqp()).connection:
            messages = channel.consume(queue, auto_ack=True, inactivity_timeout=TIMEOUT)
            assert all(next(messages)[0] for _ in range(count))
