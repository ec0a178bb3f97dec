"""Writes the test data of format 8 into OUT: what `kept.py` writes, Kafka's record batches, and a group's offset."""

from confluent_kafka import Consumer, Producer, TopicPartition
from formats.with_kafka import write_test_data
from kept import fill

NAME, GROUP, COMMITTED = "from-kafka", "readers", 7
TOPIC = f"persistent://public/default/{NAME}"


def fill_all(server):
    held, texts = fill(server), []
    server.http("PUT", f"/admin/v2/persistent/public/default/{NAME}/subscription/all")
    settings = {"bootstrap.servers": server.addresses["kafka"]}
    for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
        producer = Producer(settings | {"compression.type": codec, "enable.idempotence": True, "linger.ms": 100})
        for number in range(4):
            texts.append(f"{codec} {number} " * 20)
            producer.produce(NAME, texts[-1], key=codec)
        assert producer.flush(20) == 0
    consumer = Consumer(settings | {"group.id": GROUP})
    consumer.commit(offsets=[TopicPartition(NAME, 0, COMMITTED)], asynchronous=False)
    consumer.close()
    held["unread"][f"{TOPIC} all"] = texts
    held["groups"] = {GROUP: {"topic": NAME, "offset": COMMITTED, "texts": texts[COMMITTED:]}}
    return held


write_test_data(fill_all)
