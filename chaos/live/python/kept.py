"""Data folders of older versions that are kept as test data: what they hold, and how a new one is made.

`python kept.py OUT` fills a server alone and a region of three with the binary of `MERIDIAN_BIN`, and packs their folders and a
manifest of what they hold into OUT. One such folder is kept for each format version (docs/guides/upgrade.md); `old_folders.py`
opens them all. With `--encrypted` behind OUT all tenants are encrypted, under a master key that is packed with the folders.
"""

import json
import os
import sys
import tarfile
import tempfile

import pulsar
from cluster import Cluster
from pulsar.schema import Integer, JsonSchema, Record, String
from region import Region, run
from wire import payload

BACKLOG = "persistent://public/default/backlog"
BATCHES = "persistent://public/default/batches"
PARTS = "persistent://acme/orders/parts"
ORDERS = "persistent://acme/orders/placed"
BY_HAND = "persistent://acme/orders/by-hand"
COPIED = "persistent://acme/everywhere/copied"
ABROAD = "west"
# A region that starts again finds its nodes where they were: addresses of this machine that no other test uses.
PLANS = [{"pulsar": 6650, "http": 8080, "quic": 6660, "peer": 6655}] * 3
KAFKA_PORT_VARIABLE = "MERIDIAN_SERVER__KAFKA_PORT"
EARLIEST = pulsar.InitialPosition.Earliest
POLICIES = {
    "retention": {"retentionTimeInMinutes": -1, "retentionSizeInMB": 10},
    "deduplication": True,
    "maxConsumersPerTopic": 7,
}


class Order(Record):
    item = String()
    count = Integer()


class Loopback:
    """Three machines, as far as addresses go."""

    hosts = ["127.61.0.1", "127.61.0.2", "127.61.0.3"]

    def command(self, _):
        return ()


def fill(server):
    """Writes one of each thing that a folder can hold; answers what a reader must find."""
    client = server.client()
    held = {"unread": {}, "policies": {}, "texts": {}}
    make_namespaces(server)
    held["unread"] |= leave_backlog(client) | leave_batches(client) | leave_partitions(server, client)
    client.create_producer(ORDERS, schema=JsonSchema(Order)).send(Order(item="ship", count=2))
    held["schema"] = server.http("GET", "/admin/v2/schemas/acme/orders/placed/schema")["data"]
    held["unread"] |= leave_for_another_region(server, client)
    for path in ("tenants/acme", "namespaces/acme/orders", "namespaces/acme/everywhere", f"clusters/{ABROAD}",
                 "persistent/acme/orders/parts/partitions"):
        held["policies"][path] = server.http("GET", f"/admin/v2/{path}")
    client.close()
    return held


def make_namespaces(server):
    server.http("PUT", f"/admin/v2/clusters/{ABROAD}", {"serviceUrl": "http://127.0.0.1:1", "replicatorTrust": "0f" * 32,
                                                       "replicatorUrl": "quic://127.0.0.1:1", "number": 200})
    clusters = [server.name, ABROAD]
    server.http("PUT", "/admin/v2/tenants/acme", {"adminRoles": ["boss"], "allowedClusters": clusters})
    rights = {"namespace_auth": {"app": ["consume", "produce"]}}
    server.http("PUT", "/admin/v2/namespaces/acme/orders", {"replication_clusters": [server.name], "auth_policies": rights})
    server.http("PUT", "/admin/v2/namespaces/acme/everywhere", {"replication_clusters": clusters})
    for name, value in POLICIES.items():
        server.http("POST", f"/admin/v2/namespaces/acme/orders/{name}", value)


def leave_backlog(client):
    """Thirty messages: one subscription has read none, one has acknowledged some here and there."""
    late = client.subscribe(BACKLOG, "late", initial_position=EARLIEST)
    holes = client.subscribe(BACKLOG, "holes", pulsar.ConsumerType.Shared, initial_position=EARLIEST)
    producer = client.create_producer(BACKLOG, batching_enabled=False)
    texts = [f"message {i} ä" for i in range(30)]
    for text in texts:
        producer.send(text.encode(), properties={"text": text}, partition_key=text[-4:])
    left = []
    for _ in texts:
        message = holes.receive(10_000)
        text = message.data().decode()
        if texts.index(text) % 3 == 1 or texts.index(text) < 5:
            holes.acknowledge(message)
        else:
            left.append(text)
    late.close()
    holes.close()
    return {f"{BACKLOG} late": texts, f"{BACKLOG} holes": sorted(left, key=texts.index)}


def leave_batches(client):
    """Two batches, some messages of each acknowledged."""
    consumer = client.subscribe(BATCHES, "within", pulsar.ConsumerType.Shared, initial_position=EARLIEST,
                                batch_index_ack_enabled=True)
    producer = client.create_producer(BATCHES, batching_enabled=True, batching_max_publish_delay_ms=1000,
                                      batching_max_messages=10)
    texts = [f"{i}" for i in range(20)]
    for text in texts:
        producer.send_async(text.encode(), lambda result, _: None)
    producer.flush()
    left = []
    for _ in texts:
        message = consumer.receive(10_000)
        if int(message.data()) % 4 == 0:
            consumer.acknowledge(message)
        else:
            left.append(message.data().decode())
    consumer.close()
    return {f"{BATCHES} within": left}


def leave_partitions(server, client):
    server.http("PUT", "/admin/v2/persistent/acme/orders/parts/partitions", 3)
    client.subscribe(PARTS, "all", initial_position=EARLIEST).close()
    producer = client.create_producer(PARTS, message_routing_mode=pulsar.PartitionsRoutingMode.RoundRobinDistribution,
                                      batching_enabled=False)
    texts = [f"part {i}" for i in range(9)]
    for text in texts:
        producer.send(text.encode())
    return {f"{PARTS} all": texts}


def leave_numbered_by_hand(server):
    """A message whose SEND command has another number than the message itself, where deduplication goes by the first."""
    client = server.client()
    client.subscribe(BY_HAND, "all", initial_position=EARLIEST).close()
    client.close()
    with server.raw().log_in() as connection:
        name, answer = connection.ask("producer", topic=BY_HAND, producer_id=1)
        assert name == "producer_success", answer
        connection.send("send", payload("by hand", 3), producer_id=1, sequence_id=1000)
        connection.wait_for("send_receipt")
    return {f"{BY_HAND} all": ["by hand"]}


def leave_for_another_region(server, client):
    """Messages that the other region has not got yet."""
    client.subscribe(COPIED, "here", initial_position=EARLIEST).close()
    producer = client.create_producer(COPIED, batching_enabled=False)
    texts = [f"abroad {i}" for i in range(5)]
    for text in texts:
        producer.send(text.encode())
    backlog = server.stats(COPIED)["replication"][ABROAD]["replicationBacklog"]
    assert backlog == len(texts), backlog
    return {f"{COPIED} here": texts}


def encryption_in(folder):
    """The settings of servers whose master key is in the folder; none without one."""
    key = os.path.join(folder, "master.key")
    return f'[encryption]\nmaster_key_file = "{key}"\nall_tenants = true\n' if os.path.exists(key) else ""


def settings_in(folder):
    """Adds the store, if the folder has one. The metadata names its path, so that is relative to the working directory."""
    store = '[offload]\ndriver = "filesystem"\nbucket = "/proc/self/cwd/objects"\nearly_percent = 0\n'
    return encryption_in(folder) + (store if os.path.exists(os.path.join(folder, "objects")) else "")


def alone_in(folder, extra=""):
    config = os.path.join(folder, "alone.toml")
    with open(config, "w") as file:
        file.write(settings_in(folder) + extra)
    return Region(folder, "standalone", "--config", config)


def pack(out, name, folders, held):
    """One archive: the folders under their names, and `manifest.json`."""
    path = os.path.join(out, f"{name}.tar.xz")
    with tempfile.TemporaryDirectory() as folder, tarfile.open(path, "w:xz", preset=9) as archive:
        manifest = os.path.join(folder, "manifest.json")
        with open(manifest, "w") as file:
            json.dump(held, file, indent=1, ensure_ascii=False, sort_keys=True)
        archive.add(manifest, "manifest.json", filter=nobody)
        for within, source in folders.items():
            archive.add(source, within, filter=lambda entry: None if entry.name.endswith("server.log") else nobody(entry))
    print(path, os.path.getsize(path), "bytes")


def nobody(entry):
    """Whoever made the archive is of no interest."""
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ""
    return entry


def main():
    out = sys.argv[1]
    os.makedirs(out, exist_ok=True)
    with tempfile.TemporaryDirectory() as folder:
        key = {"master.key": os.path.join(folder, "master.key")} if sys.argv[2:] == ["--encrypted"] else {}
        if key:
            assert run("master-key", "create", "--out", key["master.key"])[0] == 0
        alone = alone_in(folder)
        held = fill(alone)
        if key:
            alone.http("POST", "/admin/v2/tenants/acme/encryption/rotate")
        held["unread"] |= leave_numbered_by_hand(alone)
        alone.stop()
        pack(out, "alone", {"data": alone.folder} | key, held)
        region = Cluster(folder, extra=encryption_in(folder), net=Loopback(), plans=PLANS)
        held = fill(region.nodes[0])
        region.stop()
        folders = {f"data-{node.index}": os.path.join(node.folder, "data") for node in region.nodes}
        pack(out, "three", folders | {"identity": region.identity} | key, held)


if __name__ == "__main__":
    main()
    os._exit(0)
