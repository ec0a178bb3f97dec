"""The cost of confirming ownership: the round trip of Kafka's ListOffsets at a partition's leader, on one node and on three.

Only a multi-node region holds the response for a metadata read. ApiVersions, which is never held, is the baseline.
"""

import statistics
import struct
import sys
import time
from contextlib import closing

from kafka.kafka_clients import KafkaServer
from kafka.kafka_wire import Connection, partition_zero
from services.ownership import LATEST, LIST_OFFSETS, AllProtocols, produce, put_at_owner

TOPIC = "orders"
PATH = f"/admin/v2/persistent/public/default/{TOPIC}"
API_VERSIONS = 18
REQUESTS = {
    "ApiVersions": (API_VERSIONS, 0, b""),
    "ListOffsets": (LIST_OFFSETS, 1, struct.pack(">i", -1) + partition_zero(TOPIC) + struct.pack(">q", LATEST)),
}
ROUND_TRIPS = 2_000


def measure(label: str, port: int) -> None:
    with closing(Connection(port)) as connection:
        for name, request in REQUESTS.items():
            seconds = []
            for _ in range(ROUND_TRIPS):
                started = time.perf_counter()
                connection.call(*request)
                seconds.append(time.perf_counter() - started)
            percentiles = statistics.quantiles(seconds, n=100)
            print(f"{label}, {name}: median {percentiles[49] * 1000:.2f} ms, p99 {percentiles[98] * 1000:.2f} ms")


def main(directory: str) -> None:
    node = KafkaServer(directory)
    try:
        node.http("PUT", PATH)
        produce(node, TOPIC, 1)
        measure("one node", node.ports["kafka"])
    finally:
        node.stop()
    cluster = AllProtocols(directory)
    try:
        put_at_owner(cluster, PATH)
        owner = cluster.owner(f"persistent://public/default/{TOPIC}")
        produce(owner, TOPIC, 1)
        measure("three nodes", owner.ports["kafka"])
    finally:
        cluster.stop()


if __name__ == "__main__":
    main(sys.argv[1])
