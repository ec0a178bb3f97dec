"""Messages and CloudEvents cross every ordered pair of protocols, as docs/reference/message-model.md describes."""

import queue
import random
import sys
from datetime import UTC, datetime

import pulsar
from cloudevents.core.v1.event import CloudEvent
from endpoints import KEY, TOPIC, Amqp091, Amqp10, Http, Kafka, Message, Mqtt5, Pulsar
from services.fixtures import TIMEOUT, Server, run_checks

BINARY = bytes(range(256))
MESSAGES = [
    Message(b"no headers"),
    Message('{"ü": 1}'.encode(), {"Trace-Id": "a b", "größe": "€ 5%", "empty": "", "count": "007"}, "application/json"),
    Message(BINARY, content_type="application/octet-stream", key="a.b"),
    Message(b"", {"payload": "empty"}),
    Message(b"request", correlation_id="call-1", reply_to="replies"),
    # Without a specversion, these are ordinary headers.
    Message(b"no event", {"id": "1", "type": "t"}),
]
ATTRIBUTES = {
    "specversion": "1.0",
    "id": "7",
    "source": "/plant/7?line=a%20b",
    "type": "com.example.measured",
    "subject": 'größe "€"',
    "time": datetime(2026, 1, 2, 3, 4, 5, 250_000, UTC),
    "dataschema": "urn:example:measurement",
    "partitionkey": KEY,
    "priority": "high",
}
DATA = {"application/json": {"mm": [1, 2.5]}, "application/octet-stream": BINARY, "text/plain": "grüße\n"}
EVENTS = [CloudEvent(ATTRIBUTES | {"datacontenttype": content_type}, data) for content_type, data in DATA.items()]


class Endpoints:
    def __init__(self, node, *kinds):
        self.queue_readers, self.others = [Amqp091(node), Amqp10(node)], [kind(node) for kind in kinds]

    def all(self):
        return self.others + self.queue_readers

    def reader_groups(self):
        """The AMQP consumers share a queue, so everything is sent once for each."""
        return [[*self.others, reader] for reader in self.queue_readers]


def check_pairs(endpoints, writers, send, take, expected):
    """Reports all mismatches, not only the first."""
    mismatches = set()
    for writer in writers:
        for readers in endpoints.reader_groups():
            send(writer)
            for reader in readers:
                pair = f"{type(writer).__name__} to {type(reader).__name__}"
                try:
                    results = list(zip(take(reader), expected(reader), strict=True))
                except Exception as error:
                    raise AssertionError("\n".join([pair, *mismatches])) from error
                mismatches |= {f"{pair}: {got!r:.600} != {wanted!r:.600}" for got, wanted in results if got != wanted}
    assert not mismatches, "\n".join(sorted(mismatches))


def messages_cross_every_pair(endpoints, _):
    def send(writer):
        for message in MESSAGES:
            writer.send(message)

    check_pairs(endpoints, endpoints.all(), send, lambda reader: reader.take(len(MESSAGES)), lambda _: MESSAGES)


def events_cross_every_pair(endpoints, _):
    def send(writer):
        for mode in ("binary", "structured"):
            for event in EVENTS:
                writer.send_event(event, mode)

    def contents(events):
        return [(event.get_attributes(), event.get_data()) for event in events]

    expected = contents(EVENTS * 2)
    check_pairs(endpoints, endpoints.all(), send, lambda reader: contents(reader.take_events(len(expected))), lambda _: expected)


def typed_headers_are_text_outside_amqp(endpoints, _):
    typed = Message(b"typed", {"count": -7, "large": 2**40, "flag": True, "raw": b"\xff\0"})
    text = Message(b"typed", {"count": "-7", "large": str(2**40), "flag": "true", "raw": "/wA="})

    def expected(reader):
        return [typed if reader in endpoints.queue_readers else text]

    check_pairs(endpoints, endpoints.queue_readers, lambda writer: writer.send(typed), lambda reader: reader.take(1), expected)


class Partitioned(Endpoints):
    """MQTT and AMQP clients on a topic with three partitions."""

    def __init__(self, node):
        node.http("PUT", f"/admin/v2/persistent/public/default/{TOPIC}/partitions", 3)
        super().__init__(node, Mqtt5)
        self.client = node.client()

    def check(self, writers, send, messages):
        """Only the messages of one key have an order."""

        def by_key(unsorted):
            return sorted(unsorted, key=lambda message: message.key)

        check_pairs(self, writers, send, lambda reader: by_key(reader.take(len(messages))), lambda _: by_key(messages))

    def check_producer(self, messages, **options):
        """Returns the message ids."""
        receipts, ids = queue.Queue(), []

        def send(producer):
            for each in messages:
                producer.send_async(each.payload, lambda *receipt: receipts.put(receipt), each.properties(), each.key)
            producer.flush()
            for result, message_id in (receipts.get(timeout=TIMEOUT) for _ in messages):
                assert result == pulsar.Result.Ok, result
                ids.append(message_id)

        self.check([self.client.create_producer(TOPIC, **options)], send, messages)
        return ids


NUMBERED = [Message(b"%d " % number * 50, {"number": str(number)}, key=f"device/{number % 8}") for number in range(24)]


def compressed_batches_are_unpacked(_, partitioned):
    for codec in pulsar.CompressionType.__members__.values():
        options = {"compression_type": codec, "batching_enabled": True, "batching_max_publish_delay_ms": 60_000}
        ids = partitioned.check_producer(NUMBERED, **options)
        assert {each.partition() for each in ids} == {0, 1, 2} and max(each.batch_index() for each in ids) > 0


def chunks_are_joined(_, partitioned):
    # Above the limit of 5 MiB for an entry, also when compressed.
    messages = [Message(random.randbytes(6 << 20), {"size": "large"}), Message(b"next")]
    partitioned.check_producer(messages, chunking_enabled=True, compression_type=pulsar.CompressionType.LZ4)


def partitions_keep_the_order_of_a_key(_, partitioned):
    def send(writer):
        for message in NUMBERED:
            writer.send(message)

    partitioned.check(partitioned.all(), send, NUMBERED)


if __name__ == "__main__":
    nodes = [Server(sys.argv[1], protocols=("mqtt", "amqp", "kafka")), Server(sys.argv[1], "partitioned")]
    checks = [
        messages_cross_every_pair,
        events_cross_every_pair,
        typed_headers_are_text_outside_amqp,
        compressed_batches_are_unpacked,
        partitions_keep_the_order_of_a_key,
        chunks_are_joined,
    ]
    run_checks(checks, nodes, Endpoints(nodes[0], Pulsar, Kafka, Http, Mqtt5), Partitioned(nodes[1]))
