"""Measures what the lag of many groups costs on one node: the time of a scrape and of `meridian group list`, and a producer's
receipts meanwhile. Every subscription, Kafka group and queue is behind. Writes `group_survey.json` into DIRECTORY."""

import argparse
import json
import tempfile
from pathlib import Path

from admin_figures import Samples, summary, time_scrapes, timed
from confluent_kafka import ConsumerGroupTopicPartitions, TopicPartition
from kafka.kafka_clients import Clients, result, values
from measured_server import report
from region import run
from services.fixtures import Server, amqp_channel

GROUPS_PER_TOPIC = 10
LISTINGS = 9


def add_groups(server: Server, count: int) -> None:
    kafka, channel = Clients(server.ports["kafka"]), amqp_channel(server)
    for number in range(count):
        name, topic = f"g{number}", f"t{number // GROUPS_PER_TOPIC}"
        if number % GROUPS_PER_TOPIC == 0:
            kafka.create(topic)
            kafka.send(topic, values(10))
        earliest = {"ledgerId": -1, "entryId": -1}
        server.http("PUT", f"/admin/v2/persistent/public/default/{topic}/subscription/{name}", earliest)
        result(kafka.admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions(name, [TopicPartition(topic, 0, 1)])]))
        channel.queue_declare(name, durable=True)
        channel.basic_publish("", name, b"x")
    channel.connection.close()


def time_listings(server: Server, count: int) -> Samples:
    samples: Samples = {}
    for _ in range(LISTINGS):
        with timed(samples, "group list"):
            code, output, errors = run("group", "list", "--json", "--admin-url", f"http://127.0.0.1:{server.ports['http']}")
        assert code == 0, errors
        assert sum(group["lag"] > 0 for group in json.loads(output)) == 3 * count
    return samples


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--groups", type=int, default=1000, help="of each kind")
    parser.add_argument("--seconds", type=float, default=2, help="of each of the producer's runs")
    options = parser.parse_args()
    options.directory.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=options.directory) as data:
        server = Server(data, protocols=("kafka", "amqp"))
        try:
            add_groups(server, options.groups)
            samples = time_listings(server, options.groups) | time_scrapes(server, options.seconds)
        finally:
            server.kill()
    figures = {f"{name}, {rank}, ms": summary(own)[rank] for name, own in samples.items() for rank in ("p50", "p99", "max")}
    report(options.directory / "group_survey.json", figures, {})


if __name__ == "__main__":
    main()
