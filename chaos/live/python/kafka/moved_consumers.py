"""Running consumers keep their offsets through a switchover behind aborted records, and through a restart of the new primary."""

import json
import sys

from confluent_kafka import TopicPartition
from kafka_clients import TIMEOUT, run_checks, take, values
from region import until
from regions import Regions, has_offset

RECORDS = 1000


def numbers(consumer, count):
    return [int(record.value()) for record in take(consumer, count)]


def strict_consumer(clients, settings=None):
    """It reports a truncation or an offset out of range instead of moving."""
    return clients.consumer(settings={"auto.offset.reset": "error", **(settings or {})})


def poll_nothing_until(consumer, what, condition):
    def is_met():
        assert (message := consumer.poll(0.1)) is None, message.error() or message.value()
        return condition()

    until(what, is_met)


def fetch_offset(statistics, topic):
    return statistics.get("topics", {}).get(topic, {}).get("partitions", {}).get("0", {}).get("next_offset")


def has_continued(statistics, ports):
    """Whether the consumer fetches from one of these ports, which it does only after comparing its offset with the log there."""
    brokers = [broker for broker in statistics["brokers"].values() if broker["nodeid"] >= 0]
    return any(broker["req"]["Fetch"] for broker in brokers if int(broker["nodename"].rpartition(":")[2]) in ports)


def switchover_behind_aborted_records(regions):
    regions.start_in_east()
    regions.clients("east").create("aborted")
    clients = regions.clients("east", "west")
    clients.send("aborted", values(10))
    producer = clients.producer({"transactional.id": "aborted"})
    producer.init_transactions(TIMEOUT)
    producer.begin_transaction()
    for record in values(3, 100):
        producer.produce("aborted", **record)
    producer.flush(TIMEOUT)
    producer.abort_transaction(TIMEOUT)
    statistics = {}
    reporting = {"statistics.interval.ms": 100, "stats_cb": lambda text: statistics.update(json.loads(text))}
    with strict_consumer(clients, reporting) as consumer:
        consumer.assign([TopicPartition("aborted", 0, 0)])
        assert numbers(consumer, 10) == list(range(10))
        poll_nothing_until(
            consumer, "the consumer is behind the aborted records", lambda: fetch_offset(statistics, "aborted") == 13
        )
        regions.geo("switchover", "west")
        # A new record would hide the gap at the end of west's log.
        poll_nothing_until(consumer, "the consumer continues in west", lambda: has_continued(statistics, regions.ports("west")))
        assert clients.send("aborted", values(1, 10)) == [13]
        assert numbers(consumer, 1) == [10]


def restart_of_the_new_primary_alone(regions):
    regions.start_in_east()
    regions.clients("east").create("restarted")
    clients = regions.clients("east", "west")
    clients.send("restarted", values(RECORDS))
    until("west has the records", lambda: has_offset(regions.west, "restarted", RECORDS - 1))
    regions.geo("switchover", "west")
    with strict_consumer(clients) as consumer:
        consumer.assign([TopicPartition("restarted", 0, 0)])
        assert numbers(consumer, RECORDS) == list(range(RECORDS))
        regions.geo("switchover", "east")
        for node in (*regions.nodes["west"], regions.east):
            node.kill()
        regions.east.start()
        try:
            regions.clients("east").send("restarted", values(10, RECORDS))
            assert numbers(consumer, 10) == list(range(RECORDS, RECORDS + 10))
        finally:
            for node in regions.nodes["west"]:
                node.launch()
            for node in regions.nodes["west"]:
                node.ready()


if __name__ == "__main__":
    both = Regions(sys.argv[1])
    checks = [switchover_behind_aborted_records, restart_of_the_new_primary_alone]
    run_checks(checks, both.nodes["east"] + both.nodes["west"], both)
