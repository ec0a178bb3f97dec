"""The other side of a migration or a connector: a second Meridian, or the Kafka on this machine's `KAFKA_PORT`."""

import os

from kafka_clients import TIMEOUT, Clients, KafkaServer, result
from region import until


class OtherCluster(Clients):
    def __init__(self, folder):
        self.nodes = [] if "KAFKA_PORT" in os.environ else [KafkaServer(str(folder), "other")]
        self.port = self.nodes[0].ports["kafka"] if self.nodes else int(os.environ["KAFKA_PORT"])
        super().__init__(self.port, settings={"log_level": 2})
        self.transactional, self.sent = None, 0

    def new_topic(self, name, partitions=1, config=None):
        self.create(topic := f"{name}-{os.getpid()}", partitions, config)
        return topic

    def recreate(self, topic):
        result(self.admin.delete_topics([topic]))
        until("the topic is deleted", lambda: topic not in self.topics())
        self.create(topic)

    def restart(self):
        for node in self.nodes:
            node.kill()
            node.start()
        self.transactional = None

    def publish(self, topic, count):
        """Aborts a few records, and then commits `count`, with binary keys and headers and some null values."""
        if self.transactional is None:
            settings = {"transactional.id": topic, "compression.type": "lz4", "batch.num.messages": 10}
            self.transactional = self.producer({**settings, "partitioner": "murmur2"})
            self.transactional.list_topics(topic, TIMEOUT)
            self.transactional.init_transactions(60)
        producer = self.transactional
        for size, end in ((9, producer.abort_transaction), (count, producer.commit_transaction)):
            producer.begin_transaction()
            for number in range(self.sent, self.sent + size):
                key, headers = bytes([number % 256]) * (1 + number % 9), [("n", b"%d" % number), ("raw", b"\xff")]
                producer.produce(topic, b"%d" % number if number % 50 else None, key, headers=headers)
            self.sent += size
            assert producer.flush(TIMEOUT) == 0
            end(TIMEOUT)


def contents(records):
    return [(record.key(), record.value(), record.headers(), record.timestamp()) for record in records]
