"""One consumer reads a backlog of many partitions with records of different sizes, from memory and after a crash from the log.
It gets every record once and in order, also while it pauses most partitions."""

import sys
from collections import Counter

from confluent_kafka import OFFSET_BEGINNING, TopicPartition
from kafka_clients import Clients, KafkaServer, run_checks, take

PARTITIONS, RECORDS = 150, 40
SIZES = [10, 3_000, 30_000]


def value(partition, offset):
    return (b"%d:%d" % (partition, offset)).ljust(SIZES[partition % len(SIZES)], b".")


def read_all(settings):
    seen = Counter()

    def read(count):
        for record in take(consumer, count):
            partition = record.partition()
            assert (record.offset(), record.value()) == (seen[partition], value(partition, seen[partition])), partition
            seen[partition] += 1

    with clients.consumer(settings={"queued.max.messages.kbytes": 2048, "fetch.queue.backoff.ms": 5, **settings}) as consumer:
        consumer.assign([TopicPartition("wide", partition, OFFSET_BEGINNING) for partition in range(PARTITIONS)])
        read(500)
        consumer.pause(paused := [TopicPartition("wide", partition) for partition in range(10, PARTITIONS)])
        read(sum(RECORDS - seen[partition] for partition in range(10)))
        consumer.resume(paused)
        read(PARTITIONS * RECORDS - seen.total())


def from_memory():
    for settings in [{}, {"fetch.wait.max.ms": 0}, {"fetch.min.bytes": 1 << 20}, {"max.partition.fetch.bytes": 1000}]:
        read_all(settings)


def from_the_log():
    node.kill()
    node.start()
    read_all({})


if __name__ == "__main__":
    node = KafkaServer(sys.argv[1])
    clients = Clients(node.ports["kafka"])
    clients.create("wide", PARTITIONS)
    records = [{"partition": one, "value": value(one, offset)} for offset in range(RECORDS) for one in range(PARTITIONS)]
    clients.send("wide", records, {"batch.size": 16_384})
    run_checks([from_memory, from_the_log], [node])
