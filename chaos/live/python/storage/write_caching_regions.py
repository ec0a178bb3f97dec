"""The primary loses cached records in a power loss. After a switchover, producers continue and no offset is reused."""

import os
import sys

from kafka.kafka_clients import Clients, run_checks, values
from region import free_ports, until
from services.fixtures import Regions
from storage.power_loss import lose_power
from storage.write_caching import CACHED, GAP_END, send_each

TOPICS = ("idle", "busy")


def switchover():
    east, west = regions.nodes
    clients = Clients(east.ports["kafka"])
    producer = clients.producer({"enable.idempotence": True})
    for topic in TOPICS:
        clients.create(topic, 1, CACHED)
        send_each(producer, topic, [b"kept"] * 3)
        name = f"persistent://public/default/{topic}-partition-0"
        until("it is replicated", lambda name=name: east.stats(name)["replication"]["west"]["replicationBacklog"] == 0)
    west.stop()
    for topic in TOPICS:
        send_each(producer, topic, [b"first lost"])
    east.kill()
    lose_power(east.folder, b"first lost")
    for node in regions.nodes:
        node.start()
    assert clients.send("busy", values(1)) == [GAP_END]
    regions.geo("switchover", "west")
    assert (offsets := [send_each(producer, topic, [b"new"]) for topic in TOPICS]) == [[GAP_END], [GAP_END + 1]], offsets


if __name__ == "__main__":
    os.environ["MERIDIAN_STORAGE__FSYNC_INTERVAL_MS"] = "1000"
    regions = Regions(sys.argv[1])
    for server, port in zip(regions.nodes, free_ports(2), strict=True):
        server.stop()
        server.ports["kafka"] = port
        server.start()
    regions.geo("set-primary", "east")
    run_checks([switchover], regions.nodes)
