"""Checks of standard Kafka behaviour. They use only the Kafka port, and also hold for Apache Kafka."""

import select
import ssl
import struct
import time
from contextlib import closing

from confluent_kafka import (
    OFFSET_END,
    TIMESTAMP_CREATE_TIME,
    ConsumerGroupState,
    ConsumerGroupTopicPartitions,
    KafkaError,
    TopicPartition,
)
from confluent_kafka.admin import ConfigResource, NewPartitions, NewTopic
from kafka_clients import TIMEOUT, error_code, poll, result, take, values
from kafka_wire import API_VERSIONS, METADATA, PRODUCE, Connection, batch, request
from region import until


def contents(records):
    return [(record.offset(), record.value()) for record in records]


def numbered(count, first=0):
    """The `contents` of a partition that holds `values`."""
    return [(number, b"%d" % number) for number in range(first, first + count)]


def auto_creation(server, clients):
    assert clients.send("automatic", values(3)) == [0, 1, 2]
    assert clients.leaders("automatic") == {0: server.ports["kafka"]}
    assert contents(clients.read("automatic")) == numbered(3)


def acks_and_idempotence(server, clients):
    clients.create("acks")
    for index, settings in enumerate([{"acks": 1}, {"acks": "all"}, {"enable.idempotence": True}]):
        offsets = clients.send("acks", values(100, 100 * index), {"batch.num.messages": 7, **settings})
        assert offsets == list(range(100 * index, 100 * index + 100)), (settings, offsets)
    clients.send("acks", values(100, 300), {"batch.num.messages": 7, "acks": 0})
    until("the records without acknowledgement are stored", lambda: len(clients.read("acks")) >= 400)
    assert contents(clients.read("acks")) == numbered(400)


def compression(server, clients):
    clients.create("compressed")
    sent = []
    for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
        # librdkafka sends a batch uncompressed unless compression shrinks it.
        payloads = [f"{codec} {number} ".encode() * 200 for number in range(50)]
        clients.send("compressed", [{"value": value} for value in payloads], {"compression.type": codec, "linger.ms": 100})
        sent += payloads
    assert contents(clients.read("compressed")) == list(enumerate(sent))


def record_fields(server, clients):
    clients.create("fields")
    now = int(time.time() * 1000)
    sent = [
        (b"key", b"value", [("a", b"1"), ("b", b"2")], now),
        (None, b"no key", None, now - 5000),
        (b"", b"", None, now + 1),
        (b"null value", None, None, now + 2),
        (b"\x00\xff", b"\xfe\x00", [("twice", b"1"), ("twice", b"\xff"), ("null", None), ("empty", b"")], now + 3),
        (b"large", bytes(range(256)) * 3000, None, now + 4),
    ]
    clients.send("fields", [dict(zip(("key", "value", "headers", "timestamp"), record, strict=True)) for record in sent])
    for record, (key, value, headers, timestamp) in zip(clients.read("fields"), sent, strict=True):
        assert (record.key(), record.headers(), record.timestamp()) == (key, headers, (TIMESTAMP_CREATE_TIME, timestamp)), key
        assert record.value() == value, key


def watermarks_and_seek(server, clients):
    clients.create("seek")
    with clients.consumer() as consumer:
        assert consumer.get_watermark_offsets(TopicPartition("seek", 0), TIMEOUT) == (0, 0)
        clients.send("seek", values(100), {"batch.num.messages": 10})
        assert consumer.get_watermark_offsets(TopicPartition("seek", 0), TIMEOUT) == (0, 100)
        consumer.assign([TopicPartition("seek", 0, 35)])
        assert contents(take(consumer, 10)) == numbered(10, 35)
        for offset in (3, 97, 0, 50):
            consumer.seek(TopicPartition("seek", 0, offset))
            assert contents(take(consumer, 3)) == numbered(3, offset)
    assert clients.read("seek", offset=100) == []


def offsets_by_time(server, clients):
    """Each group of records is both stamped and sent after its time, so the result is the same by either clock."""
    clients.create("times")
    times = []
    for first in (0, 10, 20):
        times.append(int(time.time() * 1000) + 2)
        until("the clock advances", lambda: time.time() * 1000 > times[-1] + 1)
        clients.send("times", values(10, first))
    with clients.consumer() as consumer:
        queries = [0, *times, times[-1] + 3_600_000]
        found = [consumer.offsets_for_times([TopicPartition("times", 0, at)], TIMEOUT)[0].offset for at in queries]
    assert found == [0, 0, 10, 20, OFFSET_END], found


def offset_out_of_range(server, clients):
    clients.create("range")
    clients.send("range", values(5))
    with closing(Connection(server.ports["kafka"])) as connection:
        connection.start_fetch("range", 6, 100)
        assert connection.finish_fetch("range")[0] == KafkaError.OFFSET_OUT_OF_RANGE
    assert contents(clients.read("range", offset=1000)) == numbered(5), "the consumer resets to the earliest offset"


def long_poll(server, clients):
    clients.create("poll")
    with closing(Connection(server.ports["kafka"])) as connection:
        connection.start_fetch("poll", 0, 100)
        assert connection.finish_fetch("poll") == (0, 0, b"")
        # Longer than the socket's timeout.
        connection.start_fetch("poll", 0, 25_000)
        assert not select.select([connection.socket], [], [], 0.3)[0], "the fetch did not wait"
        clients.send("poll", [{"value": b"wake up"}])
        code, high_watermark, records = connection.finish_fetch("poll")
        assert (code, high_watermark) == (0, 1) and b"wake up" in records, (code, high_watermark, records)


def topic_admin(server, clients):
    admin, config = clients.admin, {"retention.ms": "3600000", "retention.bytes": str(64 << 20), "cleanup.policy": "delete"}
    cluster = admin.describe_cluster(request_timeout=TIMEOUT).result()
    assert cluster.cluster_id and [node.port for node in cluster.nodes] == [server.ports["kafka"]]
    clients.create("managed", 2, config)
    described = result(admin.describe_configs([ConfigResource("topic", "managed")]))
    assert {name: described[name].value for name in config} == config
    assert error_code(admin.create_topics([NewTopic("managed", 2)])) == KafkaError.TOPIC_ALREADY_EXISTS
    assert error_code(admin.create_topics([NewTopic("bad/name", 1)])) == KafkaError.TOPIC_EXCEPTION
    assert error_code(admin.create_topics([NewTopic("bad", 1, config={"retention.ms": "x"})])) == KafkaError.INVALID_CONFIG
    result(admin.create_topics([NewTopic("validated", 1)], validate_only=True))
    result(admin.create_partitions([NewPartitions("managed", 4)]))
    until("the new partitions have leaders", lambda: len(clients.leaders("managed")) == 4)
    assert error_code(admin.create_partitions([NewPartitions("managed", 3)])) == KafkaError.INVALID_PARTITIONS
    assert clients.send("managed", [{"value": b"0", "partition": 3}]) == [0]
    assert (contents(clients.read("managed", 3)), clients.read("managed", 0)) == (numbered(1), [])
    assert error_code(admin.delete_topics(["missing"])) == KafkaError.UNKNOWN_TOPIC_OR_PART
    assert not clients.topics() & {"bad", "validated", "missing", "managed-partition-0"}


def delete_and_recreate(server, clients):
    clients.create("again", 2)
    clients.send("again", [{"value": b"old", "partition": 0}] * 5)
    assert len(clients.read("again")) == 5
    result(clients.admin.delete_topics(["again"]))
    until("the topic is gone", lambda: "again" not in clients.topics())
    clients.create("again", 3)
    assert clients.send("again", [{"value": b"0", "partition": 0}]) == [0]
    assert contents(clients.read("again")) == numbered(1)


def recreate_under_idempotent_producer(server, clients):
    producer, reports = clients.producer({"enable.idempotence": True}), []
    for value in (b"old", b"new"):
        clients.create("replaced")
        producer.list_topics("replaced", TIMEOUT)
        producer.produce("replaced", value, on_delivery=lambda error, message: reports.append((error, message.offset())))
        assert producer.flush(TIMEOUT) == 0
        assert contents(clients.read("replaced")) == [(0, value)]
        result(clients.admin.delete_topics(["replaced"]))
        until("the topic is gone", lambda: "replaced" not in clients.topics())
    assert reports == [(None, 0)] * 2, reports


def group_admin(server, clients):
    admin = clients.admin
    clients.create("grouped")
    clients.send("grouped", values(5))
    with clients.consumer("team", {"client.id": "member"}) as consumer:
        consumer.subscribe(["grouped"])
        consumer.commit(take(consumer, 3)[-1], asynchronous=False)
        group = result(admin.describe_consumer_groups(["team"]))
        (member,) = group.members
        assert (group.state, member.client_id) == (ConsumerGroupState.STABLE, "member")
        assert member.assignment.topic_partitions == [TopicPartition("grouped", 0)]
        assert "team" in clients.groups()
        assert error_code(admin.delete_consumer_groups(["team"])) == KafkaError.NON_EMPTY_GROUP
    query = [ConsumerGroupTopicPartitions("team")]
    offsets = result(admin.list_consumer_group_offsets(query)).topic_partitions
    assert [(each.topic, each.partition, each.offset) for each in offsets] == [("grouped", 0, 3)]
    until("the member has left", lambda: not result(admin.describe_consumer_groups(["team"])).members)
    result(admin.delete_consumer_groups(["team"]))
    assert "team" not in clients.groups()
    assert result(admin.list_consumer_group_offsets(query)).topic_partitions == []
    assert error_code(admin.delete_consumer_groups(["team"])) == KafkaError.GROUP_ID_NOT_FOUND


def bad_input(server, clients):
    port, huge = server.ports["kafka"], struct.pack(">i", 2**31 - 1)
    clients.create("raw")
    memory = server.memory()
    closers = {
        "huge length": huge + bytes(16),
        "negative length": struct.pack(">i", -2) + bytes(16),
        "truncated header": struct.pack(">ih", 2, METADATA),
        "unknown key": request(9999, 0),
        "unknown version": request(METADATA, 999, bytes(8)),
        "huge array": request(METADATA, 1, huge),
        "huge compact array": request(METADATA, 9, b"\0\xff\xff\xff\xff\x07"),
        "huge nested array": request(PRODUCE, 3, struct.pack(">hhiih", -1, 1, 1000, 1, 1) + b"t" + huge),
    }
    for name, data in closers.items():
        with closing(Connection(port)) as connection:
            print(f"  {name}", flush=True)
            connection.socket.sendall(data)
            connection.read_until_closed()
    with closing(Connection(port)) as connection:
        try:
            ssl.create_default_context().wrap_socket(connection.socket, server_hostname="localhost")
        except ssl.SSLError, ConnectionError:
            pass
        else:
            raise AssertionError("the plaintext port completed a TLS handshake")
    with closing(Connection(port)) as connection:
        # A client that is too new gets an error in version 0, and retries on the same connection.
        assert struct.unpack_from(">h", connection.call(API_VERSIONS, 999, b"\0")) == (KafkaError.UNSUPPORTED_VERSION,)
        assert struct.unpack_from(">h", connection.call(API_VERSIONS, 0)) == (0,)
        assert connection.produce("raw", batch(b"0")) == (0, 0)
        # INVALID_MSG is librdkafka's name for CORRUPT_MESSAGE.
        assert connection.produce("raw", batch(b"intact").replace(b"intact", b"broken"))[0] == KafkaError.INVALID_MSG
        for records in (batch(b"x", count=2**31 - 1), batch(b"truncated")[:-4]):
            assert connection.produce("raw", records)[0] in (KafkaError.INVALID_MSG, KafkaError.INVALID_RECORD)
        assert connection.produce("raw", batch(b"1")) == (0, 1)
    assert server.memory() - memory < 200 << 20
    assert contents(clients.read("raw")) == numbered(2)


def restart(server, clients):
    clients.create("durable")
    clients.send("durable", values(20), {"enable.idempotence": True})
    with clients.consumer("resuming") as consumer:
        consumer.subscribe(["durable"])
        take(consumer, 12)
        consumer.commit(offsets=[TopicPartition("durable", 0, 12, "note")], asynchronous=False)
    server.kill()
    server.start()
    assert clients.send("durable", values(5, 20), {"enable.idempotence": True}) == [20, 21, 22, 23, 24]
    with clients.consumer("resuming", {"enable.partition.eof": True}) as consumer:
        consumer.subscribe(["durable"])
        assert contents(take(consumer, 13)) == numbered(13, 12)
        assert poll(consumer).error().code() == KafkaError._PARTITION_EOF
        (committed,) = consumer.committed([TopicPartition("durable", 0)], TIMEOUT)
        assert (committed.offset, committed.metadata) == (12, "note")
    assert contents(clients.read("durable")) == numbered(25)


CHECKS = [
    auto_creation,
    acks_and_idempotence,
    compression,
    record_fields,
    watermarks_and_seek,
    offsets_by_time,
    offset_out_of_range,
    long_poll,
    topic_admin,
    delete_and_recreate,
    recreate_under_idempotent_producer,
    group_admin,
    bad_input,
    restart,
]
