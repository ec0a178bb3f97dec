"""A protected namespace whose regions' logs differ is converted to exact copies under load, unprotected, and converted again.

Usage: conversion.py DIRECTORY [NODES]

With MERIDIAN_OLD_BIN, a region of one node runs that binary until the conversion.
"""

import json
import os
import sys
import threading
from collections import Counter
from pathlib import Path
from typing import Any

import region
from confluent_kafka import TopicPartition
from geo.kinds import NAMESPACE, TIMEOUT, kafka, publish, read_all
from geo.links import Network, Site
from geo.witness import CONVERT_VARIABLE, protect, protect_without_copies, record
from kafka.kafka_clients import take, values
from region import until

SCOPE = ("--namespace", NAMESPACE)
NEW_BINARY = region.BINARY
OLD_BINARY = os.environ.get("MERIDIAN_OLD_BIN")


def records(site: Site, topic: str) -> list[tuple[int, int]]:
    return [(one.offset(), int(one.value())) for one in kafka(site).read(topic)]


def await_replicated(primary: Site, standby: Site) -> None:
    def is_replicated() -> bool:
        status, drain = primary.ask("GET", f"/admin/v2/meridian/geo/drain/{NAMESPACE}")
        return status == 200 and not drain["untold"] and not drain["behind"][standby.name]["messages"]

    until(f"{standby.name} has everything", is_replicated, 3 * TIMEOUT)


def switch_over(primary: Site, to: Site) -> None:
    until(f"{to.name} is the primary", lambda: primary.cli("geo", "switchover", *SCOPE, "--to", to.name)[0] == 0, 3 * TIMEOUT)


def make_logs_differ(east: Site, west: Site) -> None:
    """East has `orders` as 0 to 9, and west as 0 to 2, 6 to 9, 3 to 5. A group has read 0 to 2, 6 and 7 in west."""
    kafka(east).create("orders")
    kafka(east).send("orders", values(3))
    publish(east, "payments", ["a"])
    await_replicated(east, west)
    east.is_cut = True
    kafka(east).send("orders", values(3, 3))
    publish(east, "payments", ["b"])
    east.kill()
    west.must("geo", "failover", *SCOPE, "--to", "west", "--accept-loss")
    kafka(west).send("orders", values(4, 6))
    publish(west, "payments", ["c"])
    with kafka(west).consumer("billing") as consumer:
        consumer.assign([TopicPartition("orders", 0)])
        consumer.commit(take(consumer, 5)[-1], asynchronous=False)

    east.is_cut = False
    east.start()
    until("west has the late records", lambda: len(records(west, "orders")) == 10, 3 * TIMEOUT)
    switch_over(west, east)
    assert [value for _, value in records(east, "orders")] == list(range(10))


class TransactionalLoad(threading.Thread):
    """One producer commits one number after the other. Any error ends it."""

    def __init__(self, site: Site) -> None:
        super().__init__(daemon=True)
        self.producer = begin(site, "steady")
        self.committed = 0
        self.is_stopped = threading.Event()
        self.has_failed = True

    def run(self) -> None:
        while not self.is_stopped.wait(0.02):
            self.producer.produce("results", b"%d" % self.committed)
            self.producer.commit_transaction(3 * TIMEOUT)
            self.committed += 1
            self.producer.begin_transaction()
        self.has_failed = False


def begin(site: Site, transactional_id: str) -> Any:
    producer = kafka(site).producer({"transactional.id": transactional_id, "transaction.timeout.ms": 300_000})
    producer.init_transactions(TIMEOUT)
    producer.begin_transaction()
    return producer


def upgrade(east: Site, west: Site) -> None:
    """The regions then convert the namespace by themselves."""
    region.BINARY = NEW_BINARY
    os.environ.pop(CONVERT_VARIABLE, None)
    for site in (west, east):
        site.kill()
        site.start()


def convert_under_load(east: Site, west: Site) -> int:
    """Returns the number of results."""
    for topic in ("results", "checkpoints"):
        kafka(east).create(topic)
    waiting = begin(east, "checkpointed")
    waiting.produce("checkpoints", b"1")
    waiting.flush(TIMEOUT)
    load = TransactionalLoad(east)
    load.start()
    assert "copies" not in record(east), "the transactions began before the conversion"

    until("the namespace is converted", lambda: "copies" in record(west), 3 * TIMEOUT)
    at_conversion = load.committed
    until("the producer goes on", lambda: load.committed > at_conversion + 20 or not load.is_alive(), 3 * TIMEOUT)
    load.is_stopped.set()
    load.join()
    assert not load.has_failed
    waiting.commit_transaction(TIMEOUT)
    return load.committed


def assert_group_skips_nothing(site: Site) -> None:
    with kafka(site).consumer("billing") as consumer:
        consumer.assign([TopicPartition("orders", 0)])
        assert [int(one.value()) for one in take(consumer, 7)] == list(range(3, 10))


def write_in_both(east: Site, west: Site) -> None:
    west.must("geo", "unprotect", *SCOPE)
    west.must("geo", "remove-primary", *SCOPE)
    for number, site in enumerate((east, west), 10):
        kafka(site).send("orders", values(1, number))
        producer = begin(site, "steady")
        producer.produce("checkpoints", b"%d" % number)
        producer.commit_transaction(TIMEOUT)
    for site in (east, west):
        until(f"{site.name} has both", lambda site=site: len(records(site, "checkpoints")) == 3, TIMEOUT)
        assert Counter(value for _, value in records(site, "orders")) == Counter(range(12))
    east.must("geo", "verify", *SCOPE)


def commit_behind_a_slow_link(east: Site, west: Site) -> None:
    """A group in west commits the offset of records that east does not have yet."""
    kafka(west).create("events")
    east.must("admin", "namespaces", "set-namespace-replication-rate", NAMESPACE, "--msg-dispatch-rate", "1")
    west.must("admin", "namespaces", "set-namespace-replication-rate", NAMESPACE, "--msg-dispatch-rate", "1")
    for number in range(5):
        kafka(west).send("events", values(1, number))
    with kafka(west).consumer("audit") as consumer:
        consumer.assign([TopicPartition("events", 0, 0)])
        consumer.commit(take(consumer, 5)[-1], asynchronous=False)


def convert_again(east: Site, west: Site) -> None:
    """The conversion waits for the standby's offsets. The protection cannot end while the standby is copying the logs."""
    commit_behind_a_slow_link(east, west)
    protect(east, "--convert")
    with kafka(east).consumer("audit") as consumer:
        assert consumer.committed([TopicPartition("events", 0)], TIMEOUT)[0].offset == 5
    west.kill()
    code, output = east.cli("geo", "unprotect", *SCOPE)
    assert code != 0 and "region west is still copying" in output, output
    east.must("admin", "namespaces", "remove-namespace-replication-rate", NAMESPACE)
    west.start()


def main(folder: str, nodes: int = 1) -> None:
    if OLD_BINARY:
        region.BINARY = OLD_BINARY
    else:
        # An old binary refuses to start with a setting that it does not know.
        os.environ[CONVERT_VARIABLE] = "0"
    network = Network(delay_s=0.01)
    east, west = (network.join(Site(folder, name, number, nodes)) for number, name in enumerate(("east", "west"), 1))
    east.must("admin", "namespaces", "set-retention", NAMESPACE, "--time", "-1", "--size", "-1")
    protect_without_copies(east)
    make_logs_differ(east, west)
    before = records(east, "orders")

    upgrade(east, west)
    results = convert_under_load(east, west)
    assert all(json.loads(path.read_text())["format"] == 21 for path in Path(folder).rglob("format.json"))
    switch_over(east, west)
    west.must("geo", "verify", *SCOPE)
    assert records(west, "orders") == before
    assert read_all(west, "payments") == ["a", "b", "c"]
    assert [value for _, value in records(west, "results")] == list(range(results))
    assert [value for _, value in records(west, "checkpoints")] == [1]
    assert_group_skips_nothing(west)

    write_in_both(east, west)
    before = records(east, "orders")
    convert_again(east, west)
    await_replicated(east, west)
    east.kill()
    west.must("geo", "failover", *SCOPE, "--to", "west")
    assert records(west, "orders") == before
    print(f"passed; {results} transactions were committed around the conversion")


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:]))
