"""Consume-transform-produce on three nodes copies each record once, while every node and the processors are killed.

librdkafka uses the older transaction protocol, and the Java client that of KIP-890. Both abort every fifth transaction.
"""

import itertools
import subprocess
import sys
import threading
from contextlib import ExitStack

from confluent_kafka import OFFSET_BEGINNING, TopicPartition
from failover import KafkaCluster
from java_client import FAST_START
from java_clients import KAFKA_CLASSES
from kafka_clients import TIMEOUT, Clients, run_checks
from region import until

PARTITIONS, PATIENCE = range(3), 120
JAVA = ["java", *FAST_START, "-cp", f"{KAFKA_CLASSES}:{KAFKA_CLASSES}/*", "KafkaTransactions"]


def copy(bootstrap):
    clients = Clients(settings={"bootstrap.servers": bootstrap, "log_level": 2})
    producer = clients.producer({"transactional.id": "python", "message.timeout.ms": 60_000})
    producer.init_transactions(PATIENCE)
    with clients.consumer("python") as consumer:
        consumer.assign([TopicPartition("input", index) for index in PARTITIONS])
        attempts = itertools.count(1)
        while True:
            records = consumer.consume(500, 0.05)
            while records:
                producer.begin_transaction()
                for record in records:
                    assert not record.error(), record.error()
                    producer.produce("python", record.value(), partition=record.partition())
                ends = {record.partition(): record.offset() + 1 for record in records}
                offsets = [TopicPartition("input", *end) for end in ends.items()]
                producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
                if next(attempts) % 5:
                    producer.commit_transaction()
                    break
                producer.flush()
                producer.abort_transaction()


class Pipeline(ExitStack):
    """Feeds the numbers from 0 to each partition of `input`. Each processor must write the same to the topic of its name."""

    def __init__(self, clients, commands):
        super().__init__()
        self.commands, self.processes, self.sent = commands, {}, 0
        for topic in ("input", *commands):
            clients.create(topic, len(PARTITIONS))
        self.next = {(topic, index): 0 for topic in commands for index in PARTITIONS}
        self.consumer = self.enter_context(clients.consumer())
        self.consumer.assign([TopicPartition(*each, OFFSET_BEGINNING) for each in self.next])
        self.stopped = threading.Event()
        self.callback(self.stopped.set)
        self.callback(self.kill_processors)
        self.restart_processors()
        producer = clients.producer({"enable.idempotence": True, "message.timeout.ms": PATIENCE * 1000})
        threading.Thread(target=self.feed, args=[producer]).start()

    def feed(self, producer):
        while not self.stopped.wait(0.02):
            for index in PARTITIONS:
                producer.produce("input", str(self.sent), key=str(index), partition=index)
            self.sent += 1
            producer.poll(0)
        producer.flush(TIMEOUT)

    def kill_processors(self):
        for process in self.processes.values():
            process.kill()
            process.wait()

    def restart_processors(self):
        self.kill_processors()
        self.processes = {name: subprocess.Popen(command) for name, command in self.commands.items()}

    def await_progress(self, when):
        def has_arrived():
            for name, process in self.processes.items():
                assert process.poll() is None, f"processor {name} has failed {when}"
            for record in self.consumer.consume(1000, 0.1):
                assert not record.error(), record.error()
                key = record.topic(), record.partition()
                assert int(record.value()) == self.next[key], f"{key}: {record.value()} in place of {self.next[key]} {when}"
                self.next[key] += 1
            return min(self.next.values()) >= target

        target = self.sent + 20
        until(f"new records are processed {when}", has_arrived, PATIENCE)

    def run_through_kills(self, nodes):
        self.await_progress("at the start")
        for number, node in enumerate(nodes):
            node.kill()
            if number == 1:
                self.restart_processors()
            self.await_progress(f"without node {number}")
            node.start()
        self.await_progress("at the end")


def java_rules(_, clients):
    subprocess.run([*JAVA, clients.settings["bootstrap.servers"], "rules"], check=True, timeout=PATIENCE)


def kills(nodes, clients):
    bootstrap = clients.settings["bootstrap.servers"]
    commands = {"python": [sys.executable, __file__, "--copy", bootstrap], "java": [*JAVA, bootstrap, "copy"]}
    with Pipeline(clients, commands) as pipeline:
        pipeline.run_through_kills(nodes)


def run_on_three_nodes(checks):
    nodes = KafkaCluster(sys.argv[1]).nodes
    clients = Clients(*(node.ports["kafka"] for node in nodes), settings={"log_level": 2})
    shards = sum(len(node.shard_ports("kafka")) for node in nodes)
    until("every node is advertised", lambda: len(clients.admin.list_topics(timeout=TIMEOUT).brokers) == shards)
    run_checks(checks, nodes, nodes, clients)


if __name__ == "__main__":
    if sys.argv[1] == "--copy":
        copy(sys.argv[2])
    if (KAFKA_CLASSES / "KafkaTransactions.class").exists():
        run_on_three_nodes([java_rules, kills])
    print("NOT RUN: the Java client could not be made")
