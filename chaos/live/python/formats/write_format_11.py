"""Writes the test data of format 11 into OUT: what `kept.py` writes, a compacted Kafka topic, and released bundles."""

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from formats.with_kafka import write_test_data
from kept import fill
from region import until

TOPIC, GROUP, TIMEOUT = "from-kafka", "readers", 30
PATH = f"/admin/v2/persistent/public/default/{TOPIC}-partition-0"
# No retention limit can be reached while the data is kept.
CONFIGS = {"cleanup.policy": "compact", "max.compaction.lag.ms": "1000", "retention.bytes": "1000000001", "retention.ms": "-1"}
KEYS = [b"\xff", b"/w==", b"text"]


def fill_all(server):
    held, settings = fill(server), {"bootstrap.servers": server.addresses["kafka"]}
    admin = AdminClient(settings)
    admin.create_topics([NewTopic(TOPIC, 1, 3, config=CONFIGS)])[TOPIC].result(TIMEOUT)
    texts = [f"record {number}" for number in range(2 * len(KEYS))]
    producer = Producer(settings | {"enable.idempotence": True})
    for key, text in zip(2 * KEYS, texts, strict=True):
        producer.produce(TOPIC, text, key)
    assert producer.flush(TIMEOUT) == 0
    until("the topic is compacted", lambda: server.http("GET", f"{PATH}/compaction")["status"] == "SUCCESS", 60)
    consumer = Consumer(settings | {"group.id": GROUP})
    consumer.commit(offsets=[TopicPartition(TOPIC, 0, 1)], asynchronous=False)
    consumer.close()
    # The group's offset was compacted away, so it continues at the first latest value.
    held["groups"] = {GROUP: {"topic": TOPIC, "offset": len(KEYS), "texts": texts[len(KEYS) :]}}
    retention = f"persistent/public/default/{TOPIC}/retention"
    held["policies"][retention] = server.http("GET", f"/admin/v2/{retention}")
    return held


write_test_data(fill_all)
