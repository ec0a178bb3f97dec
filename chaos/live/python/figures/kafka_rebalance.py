"""Time until many consumer groups have rebalanced, after a second member has joined each at the same moment.

It measures running servers, so Meridian and Apache Kafka can be compared. With the classic protocol, the time includes up to one
heartbeat interval, in which the first member learns of the rebalance.
"""

import argparse
import statistics
import time
import uuid
from collections.abc import Sequence

from confluent_kafka import Consumer
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic

PARTITIONS = 4
TIMEOUT = 120


def await_assignments(consumers: Sequence[Consumer], partitions: int) -> None:
    deadline = time.monotonic() + TIMEOUT
    while any(len(consumer.assignment()) != partitions for consumer in consumers):
        if time.monotonic() > deadline:
            raise TimeoutError(f"not every member has {partitions} partitions after {TIMEOUT} s")
        for consumer in consumers:
            consumer.poll(0)
        time.sleep(0.01)


def rebalance_seconds(address: str, groups: int, heartbeat_ms: int) -> float:
    topic = f"rebalance-{uuid.uuid4().hex[:12]}"
    admin = AdminClient({"bootstrap.servers": address})
    admin.create_topics([NewTopic(topic, PARTITIONS)])[topic].result(TIMEOUT)
    settings = {"bootstrap.servers": address, "heartbeat.interval.ms": heartbeat_ms}
    members = [Consumer({**settings, "group.id": f"{topic}-{number % groups}"}) for number in range(2 * groups)]
    for member in members[:groups]:
        member.subscribe([topic])
    await_assignments(members[:groups], PARTITIONS)
    started = time.monotonic()
    for member in members[groups:]:
        member.subscribe([topic])
    await_assignments(members, PARTITIONS // 2)
    seconds = time.monotonic() - started
    for member in members:
        member.close()
    admin.delete_topics([topic])[topic].result(TIMEOUT)
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("servers", nargs="+", metavar="HOST:PORT")
    parser.add_argument("--groups", type=int, default=100)
    parser.add_argument("--heartbeat-ms", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=5)
    given = parser.parse_args()
    rounds = [[rebalance_seconds(each, given.groups, given.heartbeat_ms) for each in given.servers] for _ in range(given.rounds)]
    for server, seconds in zip(given.servers, zip(*rounds, strict=True), strict=True):
        print(f"{server}: median {statistics.median(seconds):.2f} s, from {min(seconds):.2f} to {max(seconds):.2f}")


if __name__ == "__main__":
    main()
