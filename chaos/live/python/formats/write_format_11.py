"""Writes the test data of format 11 into OUT: what `kept.py` writes, a compacted Kafka topic, and released bundles."""

import os
import sys
import tempfile

from cluster import Cluster
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from kept import KAFKA_PORT_VARIABLE, PLANS, Loopback, alone_in, fill, pack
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


def main(out, scratch):
    os.environ[KAFKA_PORT_VARIABLE] = "0"
    alone = alone_in(scratch)
    held = fill_all(alone)
    alone.stop()
    pack(out, "alone", {"data": alone.folder}, held)
    region = Cluster(scratch, net=Loopback(), plans=PLANS)
    held = fill_all(region.nodes[0])
    region.stop()
    folders = {f"data-{node.index}": os.path.join(node.folder, "data") for node in region.nodes}
    pack(out, "three", folders | {"identity": region.identity}, held)


os.makedirs(sys.argv[1], exist_ok=True)
with tempfile.TemporaryDirectory() as temporary:
    main(os.path.abspath(sys.argv[1]), temporary)
sys.stdout.flush()
os._exit(0)
