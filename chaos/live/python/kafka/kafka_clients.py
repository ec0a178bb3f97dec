"""Servers with a Kafka port, clients for them, and the runner that the Kafka scenarios share."""

import os
import sys
import time
import traceback
from contextlib import closing

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from region import Region, free_ports, until

TIMEOUT = 20
CONSUMER_PROTOCOL = {"group.protocol": "consumer"}


class KafkaServer(Region):
    """One node, which keeps its Kafka port over restarts."""

    def start(self):
        if "kafka" not in self.ports:
            self.ports["kafka"] = free_ports(1)[0]
        super().start()

    def told(self, words):
        self.ready = words


class Clients:
    """Creates librdkafka clients with common settings."""

    def __init__(self, *ports, settings=None):
        self.settings = {"bootstrap.servers": ",".join(f"127.0.0.1:{port}" for port in ports), "log_level": 3}
        self.settings |= {"reconnect.backoff.max.ms": 500, **(settings or {})}
        if debug := os.environ.get("KAFKA_DEBUG"):
            self.settings |= {"debug": debug, "log_level": 7}
        # Its futures fail once it is garbage collected.
        self.admin = AdminClient(self.settings)

    def producer(self, settings=None):
        return Producer({**self.settings, "message.timeout.ms": TIMEOUT * 1000, **(settings or {})})

    def consumer(self, group="unused", settings=None):
        own = {"group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False, "check.crcs": True}
        own |= {"fetch.wait.max.ms": 100, "heartbeat.interval.ms": 300}
        if (settings or {}).get("group.protocol") == "consumer":
            del own["heartbeat.interval.ms"]
        return closing(Consumer({**self.settings, **own, **(settings or {})}))

    def create(self, topic, partitions=1, config=None):
        result(self.admin.create_topics([NewTopic(topic, partitions, config=config or {})]))
        until(f"{topic} has its leaders", lambda: len(self.leaders(topic)) == partitions)

    def leaders(self, topic):
        """The port of each partition's leader. Asking for all topics creates none."""
        metadata = self.admin.list_topics(timeout=TIMEOUT)
        partitions = metadata.topics[topic].partitions.values() if topic in metadata.topics else ()
        return {each.id: metadata.brokers[each.leader].port for each in partitions if each.leader in metadata.brokers}

    def topics(self):
        return set(self.admin.list_topics(timeout=TIMEOUT).topics)

    def groups(self):
        listed = self.admin.list_consumer_groups(request_timeout=TIMEOUT).result()
        assert not listed.errors, listed.errors
        return {group.group_id for group in listed.valid}

    def send(self, topic, records, settings=None):
        """Produces records, given as arguments of `produce`, and returns their offsets."""
        reports = self.try_send(topic, records, settings)
        assert not any(error for error, _ in reports), reports
        return [offset for _, offset in reports]

    def try_send(self, topic, records, settings=None):
        """The error and the offset of each record."""
        producer, reports = self.producer(settings), []
        # Otherwise the producer may look the topic up only at its next periodic scan.
        producer.list_topics(topic, TIMEOUT)
        for record in records:
            producer.produce(topic, on_delivery=lambda error, message: reports.append((error, message.offset())), **record)
        assert producer.flush(TIMEOUT + 5) == 0, f"records for {topic} have no delivery report"
        return reports

    def read(self, topic, partition=0, offset=OFFSET_BEGINNING):
        """The records from an offset to the end of the partition."""
        with self.consumer(settings={"enable.partition.eof": True}) as consumer:
            consumer.assign([TopicPartition(topic, partition, offset)])
            records = []
            while not (message := poll(consumer)).error():
                records.append(message)
            assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
            return records


def values(count, first=0):
    return [{"value": b"%d" % number} for number in range(first, first + count)]


def poll(consumer):
    """The next record or error."""
    message = consumer.poll(TIMEOUT)
    assert message is not None, f"neither a record nor an error within {TIMEOUT} s"
    return message


def take(consumer, count):
    records = []
    for _ in range(count):
        records.append(poll(consumer))
        assert not records[-1].error(), records[-1].error()
    return records


def result(futures):
    """The result of an admin call with one item."""
    (future,) = futures.values()
    return future.result(TIMEOUT)


def error_code(futures):
    """The error of an admin call with one item; `None` if it succeeds."""
    try:
        result(futures)
    except KafkaException as error:
        return error.args[0].code()
    return None


def run_checks(checks, nodes, *arguments):
    """Runs the checks that the command line names after the directory, or all. Then kills the nodes and exits."""
    unknown = set(sys.argv[2:]) - {check.__name__ for check in checks}
    failed = [f"no check is named {name}" for name in unknown]
    for check in checks:
        if sys.argv[2:] and check.__name__ not in sys.argv[2:]:
            continue
        started = time.monotonic()
        try:
            check(*arguments)
        except Exception, SystemExit:
            traceback.print_exc()
            failed.append(check.__name__)
        print(f"{check.__name__}: {time.monotonic() - started:.1f} s", flush=True)
    for node in nodes:
        if node.process.poll() is not None:
            failed.append(f"the server in {node.folder} is not running")
        node.kill()
    print(f"failed: {', '.join(failed)}" if failed else "passed", flush=True)
    # The clients' threads would delay a normal exit.
    os._exit(1 if failed else 0)
