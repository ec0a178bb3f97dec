"""Three nodes are killed under load and lose their disks. A restore from the bucket alone brings back the class `object`."""

import json
import shutil
import subprocess
import sys
import threading
from pathlib import Path

import pulsar
from backups import CLEAN, FOREVER, backlog, furnish, numbered, path, publish, read
from cluster import Cluster
from confluent_kafka import TopicPartition
from kafka.kafka_clients import TIMEOUT, Clients, result, run_checks, values
from offload.stores import Directory
from offload.tiered import toml
from pulsar.schema import AvroSchema, Integer, Record
from region import BINARY, free_ports, run, until
from upgrade import is_whole

BUSY, SECRET, TYPED, QUEUE = "acme/orders/busy", "bank/vault/secret", "acme/orders/typed", "acme/orders/queue"
TABLE, DELETED, EMPTIED, ON_DISKS = "acme/orders/table", "acme/orders/deleted", "acme/orders/emptied", "acme/disks/plain"
SUBJECT = "/schema-registry/subjects/events-value"
PASSWORD = "not-for-the-bucket"


class Order(Record):
    number = Integer()


class KafkaCluster(Cluster):
    def config(self, index, ports, founders=None, join=None):
        ports["kafka"] = free_ports(1)[0]
        return super().config(index, ports, founders, join).replace("[server]\n", f"[server]\nkafka_port = {ports['kafka']}\n")


def start(directory, name="east", number=1):
    for node in running:
        node.kill()
    settings = toml(store, 40, flush_interval_ms=20, journal_seconds=2) + f'[encryption]\nmaster_key_file = "{master_key}"\n'
    (folder / directory).mkdir()
    cluster = KafkaCluster(str(folder / directory), name, 3, number, extra=settings)
    running[:] = cluster.nodes
    return cluster


def lose(cluster):
    for node in cluster.nodes:
        node.process.kill()
    for node in cluster.nodes:
        node.kill()
        shutil.rmtree(Path(node.folder, "data"))


def kafka(cluster):
    return Clients(*(node.ports["kafka"] for node in cluster.nodes), settings={"log_level": 0})


def change(cluster, method, topic, route="", body=None):
    assert cluster.owner(f"persistent://{topic}").ask(method, path(topic) + route, body)[0] in (200, 204)


def url(cluster):
    return ["--admin-url", f"http://127.0.0.1:{cluster.any().ports['http']}"]


def restore(cluster, *flags, code=0):
    command = [BINARY, "restore", "--from-offload", str(store.root), "-o", "json", *url(cluster), *flags]
    done = subprocess.run(command, env=CLEAN, capture_output=True, text=True, timeout=300)
    assert done.returncode == code, (flags, done.returncode, done.stdout, done.stderr)
    return json.loads(done.stdout) if done.stdout else done.stderr


def described(messages):
    return [(one.data(), one.message_id().ledger_id(), one.message_id().entry_id()) for one in messages]


def records(clients, topic, partition=0):
    return [(record.offset(), record.value()) for record in clients.read(topic, partition)]


def is_in_bucket(text, directory=""):
    def has_text(file):
        try:
            return text.encode() in file.read_bytes()
        except FileNotFoundError, IsADirectoryError:
            return False

    return any(has_text(file) for file in (store.root / directory).rglob("*"))


def prepare(cluster):
    for namespace in ("acme/orders", "bank/vault"):
        furnish(cluster, namespace, adminRoles=["boss"])
    cluster.http("PUT", "/admin/v2/namespaces/acme/disks")
    for namespace in ("acme/orders", "bank/vault", "public/default"):
        cluster.http("POST", f"/admin/v2/namespaces/{namespace}/storageClass", "object")
        cluster.http("POST", f"/admin/v2/namespaces/{namespace}/retention", FOREVER)
        cluster.http("POST", f"/admin/v2/namespaces/{namespace}/deduplication", True)
    cluster.http("POST", "/admin/v2/namespaces/acme/orders/maxProducersPerTopic", 17)
    policy = {"managedLedgerOffloadDriver": "filesystem", "s3ManagedLedgerOffloadCredentialSecret": PASSWORD}
    cluster.http("POST", "/admin/v2/namespaces/acme/orders/offloadPolicies", policy)
    assert run("admin", *url(cluster), "tenants", "encrypt", "bank")[0] == 0


def compact(cluster, client):
    """Leaves the first keys only in the compacted log."""
    change(cluster, "PUT", TABLE)
    change(cluster, "POST", TABLE, "/retention", {"retentionTimeInMinutes": 0, "retentionSizeInMB": 0})
    change(cluster, "PUT", TABLE, "/subscription/keeper")
    publish(client, TABLE, numbered(0, 100), batching_enabled=False)
    change(cluster, "PUT", TABLE, "/compaction")
    until("the topic is compacted", lambda: cluster.answered("GET", f"{path(TABLE)}/compaction")["status"] == "SUCCESS", 120)
    change(cluster, "DELETE", TABLE, "/subscription/keeper")
    change(cluster, "PUT", TABLE, "/unload")
    until("it is trimmed", lambda: cluster.answered("GET", f"{path(TABLE)}/internalStats")["numberOfEntries"] <= 20, 120)


def consume_some(cluster, client):
    consumer = client.subscribe(QUEUE, "billing")
    publish(client, QUEUE, numbered(0, 10), batching_enabled=False)
    consumer.acknowledge_cumulative([consumer.receive(30_000) for _ in range(4)][-1])
    consumer.close()
    until(
        "it is acknowledged",
        lambda: cluster.answered("GET", f"{path(QUEUE)}/stats")["subscriptions"]["billing"]["msgBacklog"] == 6,
    )
    change(cluster, "PUT", QUEUE, "/subscription/latecomer")
    until("the bucket has the subscriptions", lambda: is_in_bucket("latecomer", "east/.metadata"))


def replace_the_leader(cluster):
    """The new leader's checkpoint takes over the states that the deltas have."""
    deltas, leader = list(store.root.glob("east/.metadata/*/*.delta")), cluster.leader()
    leader.kill()
    leader.start()
    until("a checkpoint replaces the deltas", lambda: not any(delta.exists() for delta in deltas), 120)
    until("the region is whole", lambda: is_whole(cluster), 90)


def transact(clients):
    """Leaves a transaction open, and returns a function that commits another."""
    clients.create("ledger", 2)
    producers = [
        clients.producer({"transactional.id": name, "message.timeout.ms": 600_000, "transaction.timeout.ms": 600_000})
        for name in "ab"
    ]

    def write(producer, value):
        producer.begin_transaction()
        for partition in (0, 1):
            producer.produce("ledger", value, partition=partition)
        assert producer.flush(TIMEOUT) == 0

    for producer in producers:
        producer.init_transactions(60)
    write(producers[0], b"committed")
    producers[0].commit_transaction(60)
    write(producers[0], b"aborted")
    producers[0].abort_transaction(60)
    write(producers[1], b"open")
    write(producers[0], b"committed last")
    kept_alive.extend(producers)
    return lambda: producers[0].commit_transaction(60)


def keep_publishing(client, topic):
    """Publishes until the region is gone, and adds each receipt to the expected messages."""
    producer, receipts = client.create_producer(topic, batching_enabled=False), expected.setdefault(topic, [])

    def loop():
        while True:
            payload = b"confidential %d" % len(receipts) if topic == SECRET else b"%d" % len(receipts)
            try:
                sent = producer.send(payload)
            except pulsar.PulsarException:
                return
            receipts.append((payload, sent.ledger_id(), sent.entry_id()))

    threading.Thread(target=loop, daemon=True).start()


def lose_a_region():
    cluster = start("lost")
    prepare(cluster)
    client, clients = cluster.client(), kafka(cluster)
    kept_alive.extend([client, clients])
    for topic in (BUSY, SECRET):
        keep_publishing(client, topic)
    for topic in (DELETED, EMPTIED, ON_DISKS):
        publish(client, topic, numbered(0, 50), batching_enabled=False)
    change(cluster, "DELETE", DELETED, "?force=true")
    change(cluster, "DELETE", EMPTIED, "/truncate")
    compact(cluster, client)
    expected[TABLE] = described(read(client, TABLE, is_read_compacted=True))
    consume_some(cluster, client)
    replace_the_leader(cluster)
    clients.create("events")
    clients.send("events", values(30), {"enable.idempotence": True})
    result(clients.admin.delete_records([TopicPartition("events", 0, 12)]))
    commit = transact(clients)
    expected[SUBJECT] = cluster.http("POST", f"{SUBJECT}/versions", {"schema": '"string"'})["id"]
    until("ledgers have left the journal", lambda: any(store.root.glob("east/bank/vault/*.0000")), 120)

    commit()
    client.create_producer(TYPED, schema=AvroSchema(Order)).send(Order(number=7))
    lose(cluster)
    assert not is_in_bucket("confidential") and not is_in_bucket(PASSWORD)


def check_messages(cluster):
    client, clients = cluster.client(), kafka(cluster)
    for topic in (BUSY, SECRET):
        assert described(read(client, topic))[: len(expected[topic])] == expected[topic], topic
    assert len(expected[TABLE]) == 7 and described(read(client, TABLE, is_read_compacted=True)) == expected[TABLE]
    assert read(client, TYPED, schema=AvroSchema(Order))[0].value().number == 7
    assert read(client, EMPTIED) == []
    assert records(clients, "events")[:18] == [(offset, b"%d" % offset) for offset in range(12, 30)]
    for partition in (0, 1):
        assert records(clients, "ledger", partition) == [(0, b"committed"), (3, b"committed last")]
    client.close()


def restore_everything():
    cluster = regions["second"] = start("second")
    plan = restore(cluster, "--dry-run", code=1)
    assert cluster.any().ask("GET", "/admin/v2/tenants/acme")[0] == 404, plan
    assert restore(cluster, code=1)["state"] == "planned" and cluster.any().ask("GET", "/admin/v2/tenants/acme")[0] == 404
    report = restore(cluster, "--accept-loss")
    assert all(one["keepsIds"] for one in report["topics"]), report
    # A flush may have arrived without its delta, which the restore cannot tell from a lost delta.
    of_topics = [text for text in report["missing"] if text.startswith("persistent://")]
    lacking = sorted(text.split(": ")[0].removeprefix("persistent://") for text in of_topics)
    skipped = 1 << 32 if any("checkpoints do not name" in text for text in report["missing"]) else 0
    assert lacking == [ON_DISKS, "public/default/ledger-partition-0", "public/default/ledger-partition-1"], report
    assert not any(one["newLedgers"] for one in restore(cluster, "--accept-loss")["topics"])

    assert cluster.http("GET", "/admin/v2/tenants/acme")["adminRoles"] == ["boss"]
    assert cluster.http("GET", "/admin/v2/namespaces/acme/orders/maxProducersPerTopic") == 17
    assert cluster.http("GET", "/admin/v2/namespaces/public/default/storageClass") == "object"
    assert f"persistent://{DELETED}" not in cluster.http("GET", "/admin/v2/persistent/acme/orders")
    assert cluster.http("GET", f"{SUBJECT}/versions/1")["id"] == expected[SUBJECT]
    check_messages(cluster)
    client = cluster.client()
    assert backlog(client, QUEUE, "billing") == numbered(4, 10)
    publish(client, EMPTIED, [b"new"])
    assert cluster.answered("GET", f"{path(EMPTIED)}/getMessageIdByIndex?index={50 + skipped}")["entryId"] == 0
    change(cluster, "DELETE", EMPTIED, "/truncate")
    client.close()
    assert kafka(cluster).send("events", values(1)) == [skipped or 30]


def restore_the_restored_region():
    lose(regions["second"])
    cluster = start("third")
    assert "--source-id" in restore(cluster, code=2)
    newest = max(directory.name for directory in (store.root / "east/.metadata").iterdir())
    assert restore(cluster, "--source-id", newest)["missing"] == []
    check_messages(cluster)
    lose(cluster)


def drill_under_another_name():
    cluster = start("drill", "west", 2)
    oldest = min(directory.name for directory in (store.root / "east/.metadata").iterdir())
    flags = ["--source-region", "east", "--source-id", oldest, "--only", SECRET, "--only", TABLE]
    assert restore(cluster, *flags, code=1)["state"] == "planned"
    report = restore(cluster, *flags, "--accept-loss")
    [lacking] = [text for text in report["missing"] if text.startswith("persistent://")]
    assert "compacted log" in lacking, report
    payloads = [message.data() for message in read(cluster.client(), SECRET)]
    assert payloads[: len(expected[SECRET])] == [payload for payload, _, _ in expected[SECRET]]


if __name__ == "__main__":
    folder = Path(sys.argv[1]).resolve()
    store, master_key = Directory(folder), folder / "master.key"
    assert run("master-key", "create", "--out", str(master_key))[0] == 0
    expected, regions, running, kept_alive = {}, {}, [], []
    run_checks([lose_a_region, restore_everything, restore_the_restored_region, drill_under_another_name], running)
