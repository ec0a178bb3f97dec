"""An idempotent producer and a group of two consumers continue while a partition's leader and the coordinator are killed."""

import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from itertools import cycle, islice

from cluster import Cluster
from confluent_kafka import KafkaError, TopicPartition
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic
from kafka_clients import TIMEOUT, Clients, result, run_checks
from kafka_wire import FIND_COORDINATOR, Connection, batch, string
from region import free_ports, until

TOPIC, GROUP, PARTITIONS = "orders", "billing", range(6)
KILLS = int(os.environ.get("KILLS", "2"))


class KafkaCluster(Cluster):
    def config(self, index, ports, founders=None, join=None):
        ports["kafka"] = free_ports(1)[0]
        return super().config(index, ports, founders, join).replace("[server]\n", f"[server]\nkafka_port = {ports['kafka']}\n")


class Load:
    """Each partition gets the numbers from 0, so a record's value must equal its offset."""

    def __init__(self, clients):
        self.clients, self.stop_producing, self.stop_consuming = clients, threading.Event(), threading.Event()
        self.sent, self.failures = 0, []
        self.consumed = [set() for _ in PARTITIONS]
        self.assigned = [set(), set()]
        pool = ThreadPoolExecutor()
        self.tasks = [pool.submit(self.produce), pool.submit(self.consume, 0), pool.submit(self.consume, 1)]

    def produce(self):
        def report(error, message):
            if error or message.offset() != int(message.value()):
                self.failures.append((error, message.partition(), message.offset(), message.value()))

        producer = self.clients.producer({"enable.idempotence": True, "message.timeout.ms": 90_000, "linger.ms": 1})
        while not self.stop_producing.wait(0.005):
            for partition in PARTITIONS:
                producer.produce(TOPIC, b"%d" % self.sent, partition=partition, on_delivery=report)
            self.sent += 1
            producer.poll(0)
        assert producer.flush(60) == 0

    def consume(self, member):
        expected = {}

        def on_assign(_, partitions):
            self.assigned[member] |= {each.partition for each in partitions}

        def on_revoke(_, partitions):
            self.assigned[member] -= {each.partition for each in partitions}
            for each in partitions:
                expected.pop(each.partition, None)

        settings = {"partition.assignment.strategy": "cooperative-sticky", "session.timeout.ms": 10_000}
        with self.clients.consumer(GROUP, settings | {"enable.auto.commit": True, "auto.commit.interval.ms": 200}) as consumer:
            consumer.subscribe([TOPIC], on_assign=on_assign, on_revoke=on_revoke, on_lost=on_revoke)
            while not self.stop_consuming.is_set():
                if (message := consumer.poll(0.1)) is None:
                    continue
                assert not message.error(), message.error()
                partition, offset = message.partition(), message.offset()
                # Only a new assignment may repeat records.
                assert offset == int(message.value()) == expected.get(partition, offset), (partition, offset, message.value())
                expected[partition] = offset + 1
                self.consumed[partition].add(offset)

    def wait(self, what, condition):
        """Like `until`, but fails as soon as a client does."""

        def holds():
            assert not self.failures, self.failures[:5]
            for task in self.tasks:
                if task.done():
                    task.result()
            return condition()

        until(what, holds, 60)

    def await_progress(self, when):
        target = self.sent + 50
        self.wait(f"every partition delivers new records {when}", lambda: all(target in seen for seen in self.consumed))
        self.wait(f"the members share the partitions {when}", self.is_balanced)

    def is_balanced(self):
        first, second = self.assigned
        return len(first) == len(second) == len(PARTITIONS) // 2 and not first & second


def committed(clients, group):
    """Asks as a consumer: librdkafka's admin client can crash in group calls after the coordinator has moved."""
    with clients.consumer(group) as consumer:
        offsets = consumer.committed([TopicPartition(TOPIC, partition) for partition in PARTITIONS], TIMEOUT)
    return {each.partition: each.offset for each in offsets if each.offset >= 0}


def coordinator_port(node):
    with closing(Connection(node.ports["kafka"])) as connection:
        response = connection.call(FIND_COORDINATOR, 0, string(GROUP))
    assert response[:2] == bytes(2), response
    return int.from_bytes(response[-4:], "big")


def unread_records(nodes, clients):
    """A topic without retention keeps the ledgers that a group has not read, on every node."""
    path = "/admin/v2/persistent/public/default/unretained"

    def commit(offset):
        with clients.consumer("slow") as consumer:
            consumer.commit(offsets=[TopicPartition("unretained", index, offset) for index in PARTITIONS], asynchronous=False)

    def starts():
        with clients.consumer() as consumer:
            return {consumer.get_watermark_offsets(TopicPartition("unretained", index), TIMEOUT)[0] for index in PARTITIONS}

    def post(target, method="POST"):
        return any(node.ask(method, target)[0] == 204 for node in nodes)

    until("every node is advertised", lambda: len(clients.admin.list_topics(timeout=TIMEOUT).brokers) == len(nodes))
    until("the topic is created", lambda: any(node.ask("PUT", f"{path}/partitions", len(PARTITIONS))[0] == 204 for node in nodes))
    until("the topic has its leaders", lambda: len(clients.leaders("unretained")) == len(PARTITIONS))
    for _ in range(2):
        clients.send("unretained", [{"value": b"v", "partition": index} for index in PARTITIONS], {"enable.idempotence": True})
        until("the ledgers are closed", lambda: post(f"{path}/unload", "PUT"))
    commit(1)
    # Without a subscription, the topic would keep its records for ten minutes anyway.
    until("a subscription is at the end", lambda: post(f"{path}/subscription/end", "PUT"))
    until("only the records that the group has read are deleted", lambda: starts() == {1})
    commit(2)
    until("the others follow", lambda: starts() == {2})


def kills(nodes, clients):
    by_port = {node.ports["kafka"]: node for node in nodes}
    until("every node is advertised", lambda: len(clients.admin.list_topics(timeout=TIMEOUT).brokers) == len(nodes))
    clients.create(TOPIC, len(PARTITIONS))
    load = Load(clients)
    load.await_progress("at the start")
    # Nothing commits this group's offset again, so it shows whether commits survive.
    with clients.consumer("idle") as consumer:
        consumer.commit(offsets=[TopicPartition(TOPIC, 0, 7)], asynchronous=False)

    for role in islice(cycle(("leader", "coordinator")), KILLS):
        port = coordinator_port(nodes[0])
        if role == "leader":
            port = min(set(clients.leaders(TOPIC).values()) - {port}, default=port)
        by_port[port].kill()
        load.await_progress(f"without the {role}")
        by_port[port].start()
        load.await_progress(f"after the former {role} has returned")

    load.stop_producing.set()
    load.tasks[0].result()
    everything = set(range(load.sent))
    load.wait("the group has consumed everything", lambda: all(seen == everything for seen in load.consumed))
    load.wait("the group has committed everything", lambda: committed(clients, GROUP) == dict.fromkeys(PARTITIONS, load.sent))
    load.stop_consuming.set()
    for task in load.tasks:
        task.result()
    assert committed(clients, "idle") == {0: 7}
    for partition in PARTITIONS:
        log = [(record.offset(), int(record.value())) for record in clients.read(TOPIC, partition)]
        assert log == [(number, number) for number in range(load.sent)], f"partition {partition} has {len(log)} of {load.sent}"


def min_insync_replicas(nodes, clients):
    """A topic that needs all three replicas takes no batch while its former leader is down, and stays readable."""

    def replicas(topic):
        partition = clients.admin.list_topics(topic, TIMEOUT).topics[topic].partitions[0]
        return len(partition.replicas), len(set(partition.isrs))

    def produce():
        with closing(Connection(clients.leaders("all")[0])) as connection:
            return connection.produce("all", batch(b"v"))[0]

    for topic, factor in (("all", 3), ("one", 1)):
        result(clients.admin.create_topics([NewTopic(topic, 1, factor)]))
        clients.send(topic, [{"value": b"first"}])
        until(f"{topic} is in sync", lambda topic=topic, factor=factor: replicas(topic) == (factor, factor))
    change = ConfigEntry("min.insync.replicas", "3", incremental_operation=AlterConfigOpType.SET)
    result(clients.admin.incremental_alter_configs([ConfigResource("topic", "all", incremental_configs=[change])]))
    clients.send("all", [{"value": b"second"}], {"enable.idempotence": True})
    leader = next(node for node in nodes if node.ports["kafka"] == clients.leaders("all")[0])
    leader.kill()
    # The old client may queue a request for the dead node, and wait for it until its time-out.
    clients = Clients(*(node.ports["kafka"] for node in nodes if node is not leader), settings={"log_level": 2})
    until("a replica is out of sync", lambda: (replicas("all"), replicas("one")) == ((3, 2), (1, 1)), 60)
    until("the topic has a new leader", lambda: clients.leaders("all").get(0) not in (None, leader.ports["kafka"]), 60)
    until("batches are refused", lambda: produce() == KafkaError.NOT_ENOUGH_REPLICAS)
    assert [record.value() for record in clients.read("all")] == [b"first", b"second"]
    leader.start()
    assert clients.send("all", [{"value": b"third"}], {"enable.idempotence": True}) == [2]


if __name__ == "__main__":
    cluster = KafkaCluster(sys.argv[1])
    # Level 2 omits the refused connections.
    clients = Clients(*(node.ports["kafka"] for node in cluster.nodes), settings={"log_level": 2})
    run_checks([unread_records, kills, min_insync_replicas], cluster.nodes, cluster.nodes, clients)
