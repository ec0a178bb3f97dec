"""A protected primary whose standby is no exact copy yet is killed under exactly-once pipelines.

The new primary has each result once. The rest arrives late, with a mark.

Usage: whole_transactions.py DIRECTORY [NODES]
"""

import os
import sys
import threading
from collections import Counter
from contextlib import closing, suppress

import pulsar
from confluent_kafka import KafkaException, TopicPartition
from geo.kinds import NAMESPACE, TIMEOUT, kafka, publish
from geo.links import Network, Site
from geo.witness import CONVERT_VARIABLE, protect_without_copies
from java_client import exit_unless_built
from kafka.kafka_clients import values
from region import until
from transactions.shell import Shell

LATE, INPUTS, OUTPUTS = "meridian.late", 600, ("debits", "credits")


class KafkaPipeline:
    """A processor for each partition of `orders`. All write to the same two partitions, so their transactions overlap."""

    def __init__(self, site):
        self.clients, self.committed, self.is_stopped = kafka(site), [], False
        self.threads = [threading.Thread(target=self.process, args=(index,), daemon=True) for index in range(2)]
        for thread in self.threads:
            thread.start()

    def process(self, index):
        producer = self.clients.producer({"transactional.id": f"billing-{index}", "transaction.timeout.ms": 1000 * TIMEOUT})
        with suppress(KafkaException), self.clients.consumer("billing", {"enable.partition.eof": True}) as consumer:
            producer.init_transactions(TIMEOUT)
            consumer.assign([TopicPartition("orders", index)])
            is_at_end = False
            while not is_at_end and not self.is_stopped:
                batch = consumer.consume(3 + index, TIMEOUT)
                is_at_end = any(one.error() for one in batch)
                self.commit(producer, consumer, [one for one in batch if not one.error()])

    def commit(self, producer, consumer, orders):
        if not orders:
            return
        producer.begin_transaction()
        for topic in OUTPUTS:
            for order in orders:
                producer.produce(topic, order.value())
            producer.flush(TIMEOUT)
        position = TopicPartition("orders", orders[-1].partition(), orders[-1].offset() + 1)
        producer.send_offsets_to_transaction([position], consumer.consumer_group_metadata(), TIMEOUT)
        producer.commit_transaction(TIMEOUT)
        self.committed += [int(order.value()) for order in orders]


def kafka_results(site, topic):
    """How often each result is there without a mark, and the results that have one."""
    records = [(int(one.value()), LATE in dict(one.headers() or [])) for one in kafka(site).read(topic)]
    return Counter(number for number, is_late in records if not is_late), {number for number, is_late in records if is_late}


def copy(shell, expected, topics):
    """Returns an open Pulsar transaction that has copied the next transfer."""
    txn = shell.ok("app", "begin", TIMEOUT)
    assert (got := shell.ok("app", "ack", txn, f"persistent://{NAMESPACE}/transfers", "app")) == expected, got
    for topic in topics:
        shell.ok("app", "send", txn, f"persistent://{NAMESPACE}/pulsar-{topic}", "k", expected)
    return txn


def pulsar_results(site, topic):
    with closing(site.node.client()) as client:
        reader, found = client.create_reader(f"persistent://{NAMESPACE}/pulsar-{topic}", pulsar.MessageId.earliest), []
        while reader.has_message_available():
            message = reader.read_next(TIMEOUT * 1000)
            found.append(message.data().decode() + (" late" if LATE in message.properties() else ""))
        return found


def start_pipelines(east, west, shell):
    """Leaves the Pulsar transaction `b` committed, with only its debit in west: an open one precedes its credit."""
    publish(east, "transfers", ["a", "b"])
    shell.connect("app", east.node)
    shell.ok("app", "commit", copy(shell, "a", OUTPUTS))
    until(
        "west shows the first transfer",
        lambda: west.ask("GET", f"/admin/v2/persistent/{NAMESPACE}/pulsar-credits/lastMessageId")[1].get("entryId") == 0,
    )
    pipeline = KafkaPipeline(east)
    until(
        "west has offsets",
        lambda: len(west.ask("GET", f"/admin/v2/kafka/{NAMESPACE}/groups/billing")[1].get("partitions", [])) == 2,
    )
    shell.ok("app", "send", shell.ok("app", "begin", TIMEOUT), f"persistent://{NAMESPACE}/pulsar-credits", "k", "never")
    shell.ok("app", "commit", copy(shell, "b", OUTPUTS))
    until(
        "west has its debit",
        lambda: west.http("GET", f"/admin/v2/persistent/{NAMESPACE}/pulsar-debits/stats")["msgInCounter"] == 2,
    )
    shell.ok("app", "close")
    return pipeline


def main(folder, nodes="1"):
    exit_unless_built("TransactionShell")
    os.environ[CONVERT_VARIABLE] = "0"
    network, shell = Network(delay_s=0.02), Shell("TransactionShell")
    east, west = (network.join(Site(folder, name, number, int(nodes))) for number, name in enumerate(("east", "west"), 1))
    east.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1})
    protect_without_copies(east)
    for topic, partitions in [("orders", 2), *((topic, 1) for topic in OUTPUTS)]:
        kafka(east).create(topic, partitions)
    kafka(east).send("orders", [record | {"partition": index % 2} for index, record in enumerate(values(INPUTS))])

    lost = start_pipelines(east, west, shell)
    east.kill()
    lost.is_stopped = True
    west.must("geo", "failover", "--namespace", NAMESPACE, "--to", "west")
    assert [pulsar_results(west, topic) for topic in OUTPUTS] == [["a"], ["a"]]
    shell.connect("app", west.node)
    shell.ok("app", "commit", copy(shell, "b", OUTPUTS))
    again = KafkaPipeline(west)
    for thread in again.threads:
        thread.join()
    for topic in OUTPUTS:
        assert pulsar_results(west, topic) == ["a", "b"]
        assert (got := kafka_results(west, topic)) == (Counter(range(INPUTS)), set()), (topic, got)
    repeated = set(lost.committed) & set(again.committed)
    assert repeated and len(again.committed) < INPUTS, "some transactions have crossed, and some have not"

    east.start()
    for topic in OUTPUTS:
        until(f"the late {topic} arrive", lambda topic=topic: kafka_results(west, topic)[1] >= repeated, 3 * TIMEOUT)
        assert kafka_results(west, topic)[0] == Counter(range(INPUTS))
        until(
            f"Pulsar's late {topic} arrive", lambda topic=topic: pulsar_results(west, topic) == ["a", "b", "b late"], 3 * TIMEOUT
        )
    west.must("geo", "failback", "--namespace", NAMESPACE, "--to", "east")
    print(f"passed; {len(repeated)} of {len(lost.committed)} inputs were processed again")


if __name__ == "__main__":
    main(*sys.argv[1:])
