"""A producer and a consumer for each protocol, with one interface. All use the topic `mqtt`, which is also an AMQP queue.

`send` and `take` use the protocol's own header names. `encode` and `decode` apply its CloudEvents binding.
"""

import base64
import json
import urllib.parse
import urllib.request
from dataclasses import dataclass, field, replace

import pika
import proton
from cloudevents.core.bindings import amqp as amqp_binding
from cloudevents.core.bindings import http as http_binding
from cloudevents.core.bindings import kafka as kafka_binding
from cloudevents.core.bindings import rabbitmq as rabbitmq_binding
from cloudevents.core.formats.json import JSONFormat
from confluent_kafka import TopicPartition
from kafka import kafka_clients
from proton.utils import BlockingConnection
from services.fixtures import TIMEOUT, Mqtt, amqp_channel, amqp_take, amqp_url

TOPIC, KEY = "mqtt", "plant/7/größe"
FIELDS = ("content_type", "correlation_id", "reply_to")


@dataclass
class Message:
    payload: bytes
    headers: dict = field(default_factory=dict)
    content_type: str | None = None
    correlation_id: str | None = None
    reply_to: str | None = None
    key: str | None = KEY

    def fields(self):
        return {name: getattr(self, name) for name in FIELDS if getattr(self, name) is not None}

    def properties(self):
        return self.headers | {name.replace("_", "-"): value for name, value in self.fields().items()}

    @classmethod
    def from_properties(cls, payload, properties, key=KEY):
        headers = {name: value for name, value in properties.items() if not name.startswith("meridian.")}
        return cls(payload, headers, *(headers.pop(name.replace("_", "-"), None) for name in FIELDS), key)


class Endpoint:
    """Has Kafka's binding, which is also the stored form."""

    binding = kafka_binding

    def send_event(self, event, mode):
        self.send(self.encode(getattr(self.binding, f"to_{mode}_event")(event)))

    def take_events(self, count):
        return [self.decode(message) for message in self.take(count)]

    def encode(self, bound):
        return Message.from_properties(bound.value, {name: value.decode() for name, value in bound.headers.items()})

    def decode(self, message):
        headers = {name: value.encode() for name, value in message.properties().items()}
        return kafka_binding.from_kafka_event(kafka_binding.KafkaMessage(headers, None, message.payload))


class Pulsar(Endpoint):
    def __init__(self, node):
        self.client = node.client()
        self.producer, self.consumer = self.client.create_producer(TOPIC), self.client.subscribe(TOPIC, "pulsar")

    def send(self, message):
        self.producer.send(message.payload, message.properties(), message.key)

    def take(self, count):
        messages = [self.consumer.receive(TIMEOUT * 1000) for _ in range(count)]
        return [Message.from_properties(each.data(), each.properties(), each.partition_key()) for each in messages]


class Kafka(Endpoint):
    def __init__(self, node):
        clients = kafka_clients.Clients(node.ports["kafka"])
        self.producer, self.consumer = clients.producer(), clients.consumer().thing
        self.producer.list_topics(TOPIC, TIMEOUT)
        self.consumer.assign([TopicPartition(TOPIC, 0, 0)])

    def send(self, message):
        self.producer.produce(TOPIC, message.payload, message.key, headers=message.properties())
        assert self.producer.flush(TIMEOUT) == 0

    def take(self, count):
        for record in kafka_clients.take(self.consumer, count):
            headers = {name: value.decode() for name, value in record.headers() or ()}
            yield Message.from_properties(record.value(), headers, record.key().decode())


class Http:
    def __init__(self, node):
        self.url, self.last = f"http://127.0.0.1:{node.ports['http']}/topics/persistent/public/default/{TOPIC}", "earliest"

    def post(self, body, headers):
        with urllib.request.urlopen(urllib.request.Request(self.url, body, headers), timeout=TIMEOUT) as response:
            assert [result["errorCode"] for result in json.load(response)["messagePublishResults"]] == [0]

    def lines(self, count):
        query = urllib.parse.urlencode({"from": self.last, "max": count, "cloudEvents": "true"})
        with urllib.request.urlopen(f"{self.url}?{query}", timeout=TIMEOUT) as response:
            lines = [json.loads(line) for line in response if line.strip()]
        self.last = lines[-1]["messageId"]
        return lines

    def send(self, message):
        own = {
            "payloadBase64": base64.b64encode(message.payload).decode(),
            "key": message.key,
            "properties": message.properties(),
        }
        self.post(json.dumps({"messages": [own]}).encode(), {"Content-Type": "application/json"})

    def take(self, count):
        for line in self.lines(count):
            payload = line["payload"].encode() if "payload" in line else base64.b64decode(line["payloadBase64"])
            yield Message.from_properties(payload, line["properties"], line["key"])

    def send_event(self, event, mode):
        bound = getattr(http_binding, f"to_{mode}_event")(event)
        self.post(bound.body, bound.headers)

    def take_events(self, count):
        return [JSONFormat().read(None, json.dumps(line["cloudEvent"])) for line in self.lines(count)]


class Mqtt5(Endpoint):
    """The SDK lacks MQTT's binding, which is Kafka's without the prefix."""

    def __init__(self, node):
        self.client = Mqtt(node)
        assert not self.client.subscribe("#").is_failure

    def send(self, message):
        fields = {
            "UserProperty": list(message.headers.items()),
            "ContentType": message.content_type,
            "CorrelationData": (message.correlation_id or "").encode(),
            "ResponseTopic": message.reply_to,
        }
        reason = self.client.publish(message.key, message.payload, **{name: value for name, value in fields.items() if value})
        assert not reason.is_failure, reason

    def take(self, count):
        for message in self.client.take(count):
            get = vars(message.properties).get
            fields = get("ContentType"), get("CorrelationData", b"").decode() or None, get("ResponseTopic")
            yield Message(message.payload, dict(get("UserProperty", ())), *fields, message.topic)

    def encode(self, bound):
        message = super().encode(bound)
        return replace(message, headers={name.removeprefix("ce_"): value for name, value in message.headers.items()})

    def decode(self, message):
        return super().decode(replace(message, headers={f"ce_{name}": value for name, value in message.headers.items()}))


class Amqp091(Endpoint):
    binding = rabbitmq_binding

    def __init__(self, node):
        self.channel = amqp_channel(node, heartbeat=0)
        self.channel.queue_declare(TOPIC, durable=True)
        self.channel.queue_bind(TOPIC, "amq.fanout")

    def send(self, message):
        properties = pika.BasicProperties(headers=message.headers or None, **message.fields())
        self.channel.basic_publish("amq.fanout", message.key, message.payload, properties, mandatory=True)

    def take(self, count):
        for method, properties, body in amqp_take(self.channel, TOPIC, count):
            yield Message(body, properties.headers or {}, *(getattr(properties, name) for name in FIELDS), method.routing_key)

    def encode(self, bound):
        return Message(bound.body, bound.headers, bound.content_type)

    def decode(self, message):
        return self.binding.from_rabbitmq_event(
            self.binding.RabbitMQMessage(message.headers, message.content_type, message.payload)
        )


class Amqp10(Endpoint):
    binding = amqp_binding

    def __init__(self, node):
        self.connection = BlockingConnection(amqp_url(node), timeout=TIMEOUT)
        self.sender = self.connection.create_sender(TOPIC)

    def send(self, message):
        fields = message.fields() | {"subject": message.key, "properties": message.headers}
        # `inferred` selects a data section.
        self.sender.send(proton.Message(message.payload, inferred=True, **fields))

    def take(self, count):
        receiver = self.connection.create_receiver(TOPIC, credit=count)
        for _ in range(count):
            message = receiver.receive()
            receiver.accept()
            # Proton turns an absent content type into the symbol "None".
            fields = None if message.content_type == "None" else message.content_type, message.correlation_id, message.reply_to
            yield Message(bytes(message.body), dict(message.properties or {}), *fields, message.subject)
        receiver.close()

    def encode(self, bound):
        return Message(bound.application_data, bound.application_properties, bound.properties["content-type"])

    def decode(self, message):
        properties = {"content-type": message.content_type}
        return self.binding.from_amqp_event(self.binding.AMQPMessage(properties, message.headers, message.payload))
