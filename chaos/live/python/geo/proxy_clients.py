"""A stock client of each protocol that knows only the proxy's address, and publishes numbers one at a time.

With `is_tuned` a client has the manual's settings for a fast failover, and otherwise its library's defaults.
"""

import http.client
import itertools
import json
import queue
import threading
import time
import urllib.error
import urllib.request
from contextlib import closing, suppress
from dataclasses import dataclass
from typing import Any

import paho.mqtt.client as paho
import pika
import pulsar
from confluent_kafka import KafkaException, Producer
from geo.kinds import NAMESPACE
from kafka.kafka_clients import TIMEOUT, Clients
from region import QUIET
from services.fixtures import Mqtt, amqp_channel

HOST = "127.0.0.1"
PUBLISH_INTERVAL_S, RETRY_INTERVAL_S = 0.1, 0.25
KAFKA_SETTINGS = {
    "socket.timeout.ms": 2000,
    "socket.connection.setup.timeout.ms": 1000,
    "reconnect.backoff.max.ms": 500,
    "retry.backoff.max.ms": 500,
    "topic.metadata.refresh.interval.ms": 1000,
}


@dataclass(frozen=True)
class Endpoint:
    """The address of the clients, and their login. Without a token, they use the default namespace."""

    ports: dict[str, int]
    host: str = HOST
    namespace: str = NAMESPACE
    token: str | None = None

    @property
    def login(self) -> tuple[str, str]:
        return f"admin@{self.namespace}", f"token:{self.token}"

    @property
    def mqtt_host(self) -> str:
        """For `Mqtt`, which takes an endpoint in place of a node."""
        return self.host

    def pulsar_client(self, **options: Any) -> pulsar.Client:
        authentication = pulsar.AuthenticationToken(self.token) if self.token else None
        return pulsar.Client(f"pulsar://{self.host}:{self.ports['pulsar']}", authentication, logger=QUIET, **options)

    def kafka_settings(self) -> dict[str, Any]:
        settings = {"bootstrap.servers": f"{self.host}:{self.ports['kafka']}", "log_level": 2}
        if self.token:
            user, password = self.login
            settings |= {"security.protocol": "sasl_plaintext", "sasl.mechanism": "PLAIN"}
            settings |= {"sasl.username": user, "sasl.password": password}
        return settings

    def log_in_mqtt(self, client: paho.Client) -> None:
        if self.token:
            client.username_pw_set(*self.login)

    def amqp_channel(self, **parameters: Any) -> pika.adapters.blocking_connection.BlockingChannel:
        if self.token:
            parameters |= {"virtual_host": self.namespace, "login": self.login}
        return amqp_channel(self.ports["amqp"], host=self.host, **parameters)


class Publisher:
    """A subclass has `send`, which returns after a receipt or raises one of its `errors`, and `read`, which returns payloads.

    `name` is that of the topic or queue. Numbers are padded with spaces to `size` bytes.
    """

    def __init__(self, endpoint, is_tuned, name=None, size=0):
        self.endpoint = endpoint
        self.is_tuned = is_tuned
        self.name = name or (self.protocol if is_tuned else f"{self.protocol}-defaults")
        self.size = size
        # The number, the time of the send and the time of the receipt.
        self.receipts, self.received, self.last_error = [], set(), None
        self.stopping = threading.Event()
        self.prepare()
        self.thread = threading.Thread(target=self.publish, daemon=True)
        self.thread.start()

    def prepare(self):
        pass

    def publish(self):
        for number in itertools.count():
            sent_at, pause = time.monotonic(), PUBLISH_INTERVAL_S
            try:
                self.send(str(number).ljust(self.size).encode())
                self.receipts.append((number, sent_at, time.monotonic()))
            except self.errors as error:
                self.last_error, pause = error, RETRY_INTERVAL_S
            if self.stopping.wait(pause):
                return

    def stop(self):
        self.stopping.set()
        self.thread.join()

    def first_receipt(self, since):
        """The time of the first receipt for a message that was sent after `since`."""
        assert self.thread.is_alive(), f"the {self.name} client has failed"
        return next((receipt_at for _, sent_at, receipt_at in self.receipts if sent_at > since), None)

    def missing(self, numbers):
        self.received.update(map(int, self.read()))
        return numbers - self.received


class PulsarPublisher(Publisher):
    """The Python client has no settings for keep-alive or backoff, so the tuned one is recreated after an error."""

    protocol, errors = "pulsar", pulsar.PulsarException
    client = producer = None

    def prepare(self):
        self.topic = f"{self.endpoint.namespace}/{self.name}"

    def send(self, payload):
        options = {"connection_timeout_ms": 1000, "operation_timeout_seconds": 1} if self.is_tuned else {}
        try:
            self.client = self.client or self.endpoint.pulsar_client(**options)
            options = {"send_timeout_millis": 2000} if self.is_tuned else {}
            self.producer = self.producer or self.client.create_producer(self.topic, **options)
            self.producer.send(payload)
        except self.errors:
            if self.is_tuned:
                self.client.shutdown()
                self.client = self.producer = None
            raise

    def read(self):
        with closing(self.endpoint.pulsar_client()) as client:
            reader = client.create_reader(self.topic, pulsar.MessageId.earliest)
            while reader.has_message_available():
                yield reader.read_next(TIMEOUT * 1000).data()


class KafkaPublisher(Publisher):
    protocol, errors = "kafka", KafkaException

    def prepare(self):
        clients = Clients(settings=self.endpoint.kafka_settings())
        if self.name not in clients.topics():
            clients.create(self.name)
        settings = KAFKA_SETTINGS if self.is_tuned else {}
        self.producer = Producer(self.endpoint.kafka_settings() | settings)

    def send(self, payload):
        reports = []
        self.producer.produce(self.name, payload, on_delivery=lambda error, _message: reports.append(error))
        self.producer.flush()
        if reports != [None]:
            raise KafkaException(*reports)

    def read(self):
        return [record.value() for record in Clients(settings=self.endpoint.kafka_settings()).read(self.name)]


class MqttPublisher(Publisher):
    """paho reconnects and sends the message again by itself. A persistent session collects the messages."""

    protocol, errors = "mqtt", ConnectionError

    def subscriber(self):
        client_id = f"{self.name}-subscriber"
        return Mqtt(self.endpoint, client_id, clean=False, prepare=self.endpoint.log_in_mqtt, SessionExpiryInterval=86_400)

    def prepare(self):
        with self.subscriber() as subscriber:
            assert not subscriber.subscribe(self.name).is_failure
        self.reasons = queue.Queue()
        self.client = paho.Client(paho.CallbackAPIVersion.VERSION2, self.name, protocol=paho.MQTTv5)
        self.client.on_publish = lambda _client, _data, _id, reason, _properties: self.reasons.put(reason)
        if self.is_tuned:
            self.client.reconnect_delay_set(1, 1)
        self.endpoint.log_in_mqtt(self.client)
        self.client.connect(self.endpoint.host, self.endpoint.ports["mqtt"])
        self.client.loop_start()

    def send(self, payload):
        self.client.publish(self.name, payload, qos=1)
        if (reason := self.reasons.get()).is_failure:
            raise ConnectionError(reason)

    def read(self):
        with self.subscriber() as subscriber:
            assert subscriber.session_present
            # Up to a message that is newer than the subscriber's connection.
            newest, payloads = self.receipts[-1][0], []
            while not payloads or int(payloads[-1]) <= newest:
                payloads.append(subscriber.take(1)[0].payload)
        # paho has acknowledged these too.
        return payloads + [message.payload for message in subscriber.messages.queue]


class AmqpPublisher(Publisher):
    """pika does not reconnect, so the application does. It needs no settings."""

    protocol, errors = "amqp", (pika.exceptions.AMQPError, pika.adapters.utils.connection_workflow.AMQPConnectorException)

    def prepare(self):
        self.channel = self.endpoint.amqp_channel()
        self.channel.queue_declare(self.name, durable=True)

    def send(self, payload):
        try:
            self.channel = self.channel or self.endpoint.amqp_channel()
            self.channel.basic_publish("", self.name, payload, pika.BasicProperties(delivery_mode=2), mandatory=True)
        except self.errors:
            if self.channel:
                with suppress(*self.errors):
                    self.channel.connection.close()
            self.channel = None
            raise

    def read(self):
        channel = self.endpoint.amqp_channel()
        with closing(channel.connection):
            # Up to a message that is newer than the consumer. The rest stays in the queue.
            newest = self.receipts[-1][0]
            for method, _properties, body in channel.consume(self.name, inactivity_timeout=TIMEOUT):
                assert method, f"no message in {self.name} within {TIMEOUT} s"
                yield body
                if int(body) > newest:
                    channel.basic_ack(method.delivery_tag, multiple=True)
                    return


class HttpPublisher(Publisher):
    protocol, errors = "http", (OSError, http.client.HTTPException)

    def request(self, url, body, timeout):
        try:
            return urllib.request.urlopen(url, body, timeout)
        except urllib.error.HTTPError as error:
            # urllib does not follow the redirect of a POST to the topic's owner.
            if error.code != 307:
                raise
            return self.request(error.headers["Location"], body, timeout)

    def prepare(self):
        self.url = f"http://{self.endpoint.host}:{self.endpoint.ports['http']}/topics/persistent/{NAMESPACE}/{self.name}"

    def send(self, payload):
        with self.request(self.url, payload, 2 if self.is_tuned else None) as response:
            (result,) = json.load(response)["messagePublishResults"]
        assert result["errorCode"] == 0, result

    def read(self):
        # Up to a message that is newer than the request.
        newest = self.receipts[-1][0]
        with self.request(f"{self.url}?from=earliest", None, TIMEOUT) as lines:
            for line in lines:
                yield (payload := json.loads(line)["payload"])
                if int(payload) > newest:
                    return


PUBLISHERS = (PulsarPublisher, KafkaPublisher, MqttPublisher, AmqpPublisher, HttpPublisher)
