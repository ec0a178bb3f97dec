"""librdkafka against one node: offsets by record time, deleted records, and throttle times."""

import sys
import time

from confluent_kafka import OFFSET_END, KafkaError, TopicPartition
from confluent_kafka.admin import OffsetSpec
from kafka_clients import Clients, KafkaServer, error_code, result, run_checks, take, values
from region import until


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
    """Larger than one scan."""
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


if __name__ == "__main__":
    node = KafkaServer(sys.argv[1])
    checks = [unordered_timestamps, imported_history, throttle_times, deleted_records]
    run_checks(checks, [node], node, Clients(node.ports["kafka"]))
