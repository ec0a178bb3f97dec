"""The kinds of state in the drill. `change` acts in the primary region; `verify` expects the result in the next primary.

A kind may also have `before_failover`, which runs between the two if the move will be unplanned.
"""

from contextlib import closing

import pulsar
from confluent_kafka import TopicPartition
from kafka.kafka_clients import TIMEOUT, Clients, result, take, values
from region import until
from services.fixtures import Mqtt, amqp_channel, amqp_take

NAMESPACE = "public/default"
TOPICS = f"/admin/v2/persistent/{NAMESPACE}"


def kafka(site):
    return Clients(*(node.ports["kafka"] for node in site.nodes), settings={"log_level": 2})


def publish(site, topic, texts):
    with closing(site.node.client()) as client:
        producer = client.create_producer(f"persistent://{NAMESPACE}/{topic}")
        for text in texts:
            producer.send(text.encode())


def read_all(site, topic):
    with closing(site.node.client()) as client:
        reader, texts = client.create_reader(f"persistent://{NAMESPACE}/{topic}", pulsar.MessageId.earliest), []
        while reader.has_message_available():
            texts.append(reader.read_next(TIMEOUT * 1000).data().decode())
        return texts


class PlainSubscription:
    """Its consumer never asks for replication, and leaves every second message in the backlog."""

    def consume(self, site, count, acknowledged):
        with closing(site.node.client()) as client:
            consumer = client.subscribe(f"persistent://{NAMESPACE}/jobs", "app", pulsar.ConsumerType.Shared)
            messages = [consumer.receive(TIMEOUT * 1000) for _ in range(count)]
            for message in messages[acknowledged]:
                consumer.acknowledge(message)
            consumer.close()
        return [message.data().decode() for message in messages]

    def change(self, site, turn):
        self.consume(site, 0, slice(0))
        texts = [f"{turn}-{number}" for number in range(10)]
        publish(site, "jobs", texts)
        assert (got := self.consume(site, 10, slice(0, None, 2))) == texts, got
        self.waiting = texts[1::2]

    def verify(self, site, _turn):
        assert (got := self.consume(site, 5, slice(None))) == self.waiting, got


class DeletedSubscription:
    def change(self, site, turn):
        publish(site, "audit", ["one"])
        site.http("PUT", f"{TOPICS}/audit/subscription/s{turn}")
        if turn:
            site.http("DELETE", f"{TOPICS}/audit/subscription/s{turn - 1}")

    def verify(self, site, turn):
        assert (got := site.http("GET", f"{TOPICS}/audit/subscriptions")) == [f"s{turn}"], got


class RecreatedKafkaTopic:
    """Its successor has another number of partitions, and a group has read half of it."""

    def change(self, site, turn):
        clients = kafka(site)
        if turn:
            result(clients.admin.delete_topics(["events"]))
            until("the topic is deleted", lambda: "events" not in clients.topics())
        clients.create("events", 3 - turn % 2)
        clients.send("events", [record | {"partition": 0} for record in values(10, 100 * turn)])
        with clients.consumer("app") as consumer:
            first = consumer.get_watermark_offsets(TopicPartition("events", 0))[1] - 10
            consumer.commit(offsets=[TopicPartition("events", 0, first + 5)], asynchronous=False)
            self.committed = first + 5

    def before_failover(self, standby, _turn, _is_primary_running):
        """Kafka's offsets are no part of the drain status outside a switchover."""
        path = f"/admin/v2/kafka/{NAMESPACE}/groups/app"
        until(
            "the standby has the offsets",
            lambda: [one["offset"] for one in standby.ask("GET", path)[1].get("partitions", [])] == [self.committed],
        )

    def verify(self, site, turn):
        clients = kafka(site)
        assert len(clients.leaders("events")) == 3 - turn % 2
        assert (got := [int(record.value()) for record in clients.read("events")]) == [100 * turn + n for n in range(10)], got
        with clients.consumer("app", {"auto.offset.reset": "latest"}) as consumer:
            consumer.assign([TopicPartition("events", 0)])
            assert (got := [int(record.value()) for record in take(consumer, 5)]) == [100 * turn + n for n in range(5, 10)], got


class DeletedRecords:
    def change(self, site, turn):
        clients = kafka(site)
        if not turn:
            clients.create("log")
        offsets = clients.send("log", values(10, 100 * turn))
        result(clients.admin.delete_records([TopicPartition("log", 0, offsets[7])]))

    def verify(self, site, turn):
        assert (got := [int(record.value()) for record in kafka(site).read("log")]) == [100 * turn + n for n in (7, 8, 9)], got


class Truncation:
    def change(self, site, turn):
        publish(site, "history", ["old"] * 3)
        site.http("DELETE", f"{TOPICS}/history/truncate")
        publish(site, "history", [f"new-{turn}"])

    def verify(self, site, turn):
        assert (got := read_all(site, "history")) == [f"new-{turn}"], got


class Termination:
    def change(self, site, turn):
        publish(site, f"ended-{turn}", ["last"])
        site.http("POST", f"{TOPICS}/ended-{turn}/terminate")

    def verify(self, site, turn):
        with closing(site.node.client()) as client:
            try:
                client.create_producer(f"persistent://{NAMESPACE}/ended-{turn}")
            except pulsar.TopicTerminated:
                assert read_all(site, f"ended-{turn}") == ["last"]
            else:
                raise AssertionError("the terminated topic accepts a producer")


class Settings:
    """A quota, a rate that is otherwise per region, a topic's policy and a revocation."""

    def change(self, site, turn):
        tenant = site.http("GET", "/admin/v2/tenants/public")
        site.http("POST", "/admin/v2/tenants/public", tenant | {"maxTopics": 500 + turn})
        site.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/publishRate", {"publishThrottlingRateInMsg": 9000 + turn})
        site.http("POST", f"{TOPICS}/jobs/maxProducers", 50 + turn)
        site.must("admin", "tokens", "revoke", "--subject", f"leaver{turn}")
        if turn:
            site.must("admin", "tokens", "restore", "--subject", f"leaver{turn - 1}")

    def verify(self, site, turn):
        assert site.http("GET", "/admin/v2/tenants/public")["maxTopics"] == 500 + turn
        assert site.http("GET", f"/admin/v2/namespaces/{NAMESPACE}/publishRate")["publishThrottlingRateInMsg"] == 9000 + turn
        assert site.http("GET", f"{TOPICS}/jobs/maxProducers?applied=true") == 50 + turn
        assert [one["subject"] for one in site.http("GET", "/admin/v2/meridian/revoked-tokens")] == [f"leaver{turn}"]


def meter(site):
    return Mqtt(site.node, "meter", clean=False, SessionExpiryInterval=3600)


class MqttSession:
    def change(self, site, turn):
        with meter(site) as client:
            client.subscribe("commands")
        with Mqtt(site.node) as client:
            client.publish("commands", b"%d" % turn)
            client.publish("config", b"%d" % turn, retain=True)

    def verify(self, site, turn):
        with meter(site) as client:
            assert client.session_present
            # A failover may repeat earlier messages.
            while client.take(1)[0].payload != b"%d" % turn:
                pass
            client.subscribe("commands")
        with Mqtt(site.node) as client:
            client.subscribe("config")
            assert client.take(1)[0].payload == b"%d" % turn


class AmqpQueue:
    def change(self, site, turn):
        channel = amqp_channel(site.node)
        channel.exchange_declare("orders", "topic", durable=True)
        channel.queue_declare("billing", durable=True)
        channel.queue_bind("billing", "orders", f"paid.{turn}")
        channel.basic_publish("orders", f"paid.{turn}", b"before")
        channel.connection.close()

    def verify(self, site, turn):
        channel = amqp_channel(site.node)
        channel.basic_publish("orders", f"paid.{turn}", b"after")
        assert (got := [body for _, _, body in amqp_take(channel, "billing", 2)]) == [b"before", b"after"], got
        channel.connection.close()


def basic_kinds():
    kinds = (PlainSubscription, DeletedSubscription, RecreatedKafkaTopic, DeletedRecords, Truncation, Termination, Settings)
    return [kind() for kind in (*kinds, MqttSession, AmqpQueue)]
