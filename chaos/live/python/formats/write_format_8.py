"""Writes the test data of format 8 into OUT: what `kept.py` writes, Kafka's record batches, and a group's offset."""

import os
import sys
import tempfile

from cluster import Cluster
from confluent_kafka import Consumer, Producer, TopicPartition
from kept import KAFKA_PORT_VARIABLE, PLANS, Loopback, alone_in, fill, pack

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
