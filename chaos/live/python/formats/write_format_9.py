"""Writes the test data of format 9 into OUT: what `kept.py` writes, Kafka transactions, deleted records and a schema."""

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from formats.with_kafka import write_test_data
from kept import fill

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


write_test_data(fill_all)
