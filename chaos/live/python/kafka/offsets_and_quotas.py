"""librdkafka against one node: offsets by record time, deleted records, large batches, partitions of keys, and throttle times."""

import sys
import time

import pulsar
from confluent_kafka import OFFSET_END, KafkaError, TopicPartition
from confluent_kafka.admin import OffsetSpec
from kafka_clients import Clients, KafkaServer, error_code, poll, result, run_checks, take, values
from region import run, until


def search(clients, topic, spec):
    found = result(clients.admin.list_offsets({TopicPartition(topic, 0): spec}))
    return found.offset, found.timestamp


def unordered_timestamps(_, clients):
    clients.create("unordered")
    future = int(time.time() * 1000) + 86_400_000
    batches = [[1000, 3000, 2000], [500], [4000, future, 5000], [6000]]
    for batch in batches:
        records = [{"value": b"v" * 100, "timestamp": stamp} for stamp in batch]
        clients.send("unordered", records, {"linger.ms": 100, "compression.type": "zstd"})
    stamps = list(enumerate(stamp for batch in batches for stamp in batch))
    for wanted in (1, 1000, 1001, 3001, 4500, future, future + 1):
        expected = next((each for each in stamps if each[1] >= wanted), (-1, -1))
        assert search(clients, "unordered", OffsetSpec.for_timestamp(wanted)) == expected, wanted
    assert search(clients, "unordered", OffsetSpec.max_timestamp()) == (5, future)
    result(clients.admin.delete_records([TopicPartition("unordered", 0, 2)]))
    assert search(clients, "unordered", OffsetSpec.for_timestamp(2500)) == (4, 4000)


def imported_history(_, clients):
    """Larger than one span of the time index."""
    clients.create("history")
    records = [{"value": b"v" * 10_000, "timestamp": 10 * number + 10} for number in range(1500)]
    clients.send("history", records, {"batch.size": 50_000})
    for offset in (0, 1, 419, 420, 421, 777, 1234, 1499):
        assert search(clients, "history", OffsetSpec.for_timestamp(10 * offset + 5)) == (offset, 10 * offset + 10)
    assert search(clients, "history", OffsetSpec.for_timestamp(15_001)) == (-1, -1)
    assert search(clients, "history", OffsetSpec.max_timestamp()) == (1499, 15_000)


def throttle_times(server, clients):
    clients.create("limited")
    path = "/admin/v2/persistent/public/default/limited"
    server.http("POST", f"{path}/publishRate", {"publishThrottlingRateInMsg": 100, "publishThrottlingRateInByte": -1})
    rate = {"dispatchThrottlingRateInMsg": 100, "dispatchThrottlingRateInByte": -1, "ratePeriodInSecond": 1}
    server.http("POST", f"{path}/dispatchRate", rate)
    produced, fetched = [], []
    offsets = clients.send("limited", values(300), {"batch.num.messages": 50, "throttle_cb": produced.append})
    assert offsets == list(range(300))
    with clients.consumer(settings={"throttle_cb": fetched.append}) as consumer:
        consumer.assign([TopicPartition("limited", 0, 0)])
        assert [record.offset() for record in take(consumer, 300)] == offsets
    for events in (produced, fetched):
        assert 0 < max(event.throttle_time for event in events) <= 0.5


def deleted_records(server, clients):
    def delete(topic, offset):
        return clients.admin.delete_records([TopicPartition(topic, 0, offset)])

    clients.create("purged")
    clients.create("compacted", 1, {"cleanup.policy": "compact"})
    clients.send("purged", values(10), {"linger.ms": 100})
    assert error_code(delete("purged", 11)) == KafkaError.OFFSET_OUT_OF_RANGE
    assert error_code(delete("compacted", 0)) == KafkaError.POLICY_VIOLATION
    assert result(delete("purged", 4)).low_watermark == 4
    server.kill()
    server.start()
    clients = Clients(server.ports["kafka"])
    until("the topic has a leader", lambda: clients.leaders("purged"))
    assert [record.offset() for record in clients.read("purged", offset=1)] == list(range(4, 10))
    assert result(delete("purged", OFFSET_END)).low_watermark == 10
    assert clients.send("purged", values(1)) == [10]
    assert [record.offset() for record in clients.read("purged")] == [10]


def overtaken_consumer(_, clients):
    """The partition is larger than what the client and the node read ahead."""
    clients.create("overtaken")
    clients.send("overtaken", [{"value": b"v" * 100_000}] * 100)
    with clients.consumer(settings={"auto.offset.reset": "error", "queued.min.messages": 1}) as consumer:
        consumer.assign([TopicPartition("overtaken", 0, 0)])
        offsets = [poll(consumer).offset()]
        result(clients.admin.delete_records([TopicPartition("overtaken", 0, 99)]))
        while len(offsets) < 99 and not (record := poll(consumer)).error():
            offsets.append(record.offset())
        assert offsets == list(range(len(offsets)))
        assert record.error() and record.error().code() == KafkaError._AUTO_OFFSET_RESET


def large_batch(server, clients):
    count, path = 20_000, "/admin/v2/persistent/public/default/tiny-partition-0"
    clients.create("tiny", 1, {"cleanup.policy": "compact"})
    records = [{"key": b"%d" % (number % 3), "value": b"%d" % number} for number in range(count)]
    clients.send("tiny", records, {"batch.num.messages": count, "linger.ms": 15_000})
    assert server.http("GET", f"{path}/internalStats")["entriesAddedCounter"] == 1
    client = server.client()
    reader = client.create_reader("tiny-partition-0", pulsar.MessageId.earliest)
    assert [reader.read_next(20_000).data() for _ in records] == [record["value"] for record in records]
    client.close()
    server.ask("PUT", f"{path}/compaction")
    until("the topic is compacted", lambda: server.http("GET", f"{path}/compaction")["status"] == "SUCCESS")
    assert [record.offset() for record in clients.read("tiny")] == [count - 3, count - 2, count - 1]


def partitions_of_keys(server, clients):
    clients.create("keyed", 3)
    keys = [f"key-{number}" for number in range(12)]
    clients.send("keyed", [{"key": key, "value": b"v"} for key in keys], {"partitioner": "murmur2_random"})
    for key in keys:
        server.http("POST", "/topics/persistent/public/default/keyed", {"messages": [{"key": key, "payload": "v"}]})
    url = f"pulsar://127.0.0.1:{server.ports['pulsar']}"
    code, _, error = run("produce", "keyed", "--key", "key-{{n}}", "-m", "v", "-n", "11", "--service-url", url)
    assert code == 0, error
    found = [(record.key(), index) for index in range(3) for record in clients.read("keyed", index)]
    assert (len(found), len(set(found))) == (35, len(keys))


if __name__ == "__main__":
    node = KafkaServer(sys.argv[1])
    checks = [
        unordered_timestamps,
        imported_history,
        throttle_times,
        overtaken_consumer,
        large_batch,
        partitions_of_keys,
        deleted_records,
    ]
    run_checks(checks, [node], node, Clients(node.ports["kafka"]))
