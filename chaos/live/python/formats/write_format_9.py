"""Writes the test data of format 9 into OUT: what `kept.py` writes, Kafka transactions, deleted records and a schema."""

import os
import sys
import tempfile

from cluster import Cluster
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from kept import KAFKA_PORT_VARIABLE, PLANS, Loopback, alone_in, fill, pack

TOPIC, GROUP, TIMEOUT = "from-kafka", "readers", 30
TEXTS = [f"record {number}" for number in range(10)]


def fill_all(server):
    held, settings = fill(server), {"bootstrap.servers": server.addresses["kafka"]}
    admin = AdminClient(settings)
    admin.create_topics([NewTopic(TOPIC, 1)])[TOPIC].result(TIMEOUT)
    consumer = Consumer(settings | {"group.id": GROUP})
    producer = Producer(settings | {"transactional.id": "writer"})
    producer.init_transactions(TIMEOUT)
    for texts, offset, end in ((["aborted"] * 2, 1, producer.abort_transaction), (TEXTS, 7, producer.commit_transaction)):
        producer.begin_transaction()
        for text in texts:
            producer.produce(TOPIC, text)
        assert producer.flush(TIMEOUT) == 0
        producer.send_offsets_to_transaction([TopicPartition(TOPIC, 0, offset)], consumer.consumer_group_metadata(), TIMEOUT)
        end(TIMEOUT)
    consumer.close()
    for future in admin.delete_records([TopicPartition(TOPIC, 0, 4)]).values():
        future.result(TIMEOUT)
    schema = '"string"'
    registered = server.http("POST", f"/schema-registry/subjects/{TOPIC}-key/versions", {"schema": schema})
    # The second group has no offset, so it starts at the first record that is not deleted.
    starts = {GROUP: 7, "new": 4}
    held["groups"] = {group: {"topic": TOPIC, "offset": start, "texts": TEXTS[start - 2 :]} for group, start in starts.items()}
    held["registry"] = {registered["id"]: schema}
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
