"""The storage class `object` on one node: every protocol, transactions, compaction, encryption, backups and deletion."""

import json
import sys
from pathlib import Path

import pulsar
from confluent_kafka import KafkaError
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic
from kafka.kafka_clients import TIMEOUT, Clients, error_code, result, run_checks
from offload.stores import Directory
from offload.tiered import toml
from region import Region, drain, run, until
from services.fixtures import Mqtt, Server, amqp_channel, amqp_take
from tokens import Keys
from workload import prepare

POLICY, TOPICS = "/admin/v2/namespaces/public/default/storageClass", "/admin/v2/persistent/public/default"
PAYLOAD = b"only in the object store"


def start(folder: Path, store: Directory, extra: str = "") -> Server:
    config = folder / "server.toml"
    config.write_text(toml(store, 1000, flush_interval_ms=20, journal_seconds=1) + extra)
    return Server(str(folder), "standalone", f"--config={config}", protocols=("kafka", "mqtt", "amqp"))


def cli(server: Region, *words: str) -> str:
    code, out, error = run(*words, f"--admin-url=http://127.0.0.1:{server.ports['http']}")
    assert code == 0, out + error
    return str(out + error)


def contains(folder: str | Path, text: bytes) -> bool:
    try:
        return any(text in path.read_bytes() for path in Path(folder).rglob("*") if path.is_file())
    except FileNotFoundError:
        return contains(folder, text)


def data_format(folder: str | Path) -> int:
    return int(json.loads(Path(folder, "format.json").read_text())["format"])


def described(topic: str) -> str:
    return str(result(clients.admin.describe_configs([ConfigResource("topic", topic)]))["storage.class"].value)


def settings() -> None:
    clients.create("own", 1, {"storage.class": "object", "write.caching": "true", "min.insync.replicas": "2"})
    assert described("own") == "object" and data_format(node.folder) < 18
    clients.send("own", [{"value": PAYLOAD}])
    until("the format rises", lambda: data_format(node.folder) == 18)
    assert node.http("GET", f"{TOPICS}/own/partitioned-stats")["storageClass"] == "object"
    reset = ConfigEntry("storage.class", None, incremental_operation=AlterConfigOpType.DELETE)
    result(clients.admin.incremental_alter_configs([ConfigResource("topic", "own", incremental_configs=[reset])]))
    assert described("own") == "disk"
    clients.send("own", [{"value": b"on the disks"}])
    assert contains(node.folder, b"on the disks")
    until("the journal's ledger is offloaded", lambda: any("public/default" in key for key in store.objects()))
    assert node.ask("POST", POLICY, "tape")[0] == 400
    cli(node, "admin", "namespaces", "set-storage-class", "public/default", "--class", "object")
    cli(node, "admin", "topicPolicies", "set-storage-class", "own", "--class", "object")
    assert cli(node, "admin", "export", "--tenant", "public").count("storageClass: object") == 2


def protocols() -> None:
    client = node.client()
    client.create_producer("pulsar").send(PAYLOAD)
    client.close()
    node.http("POST", "/topics/persistent/public/default/pulsar", {"messages": [{"payload": PAYLOAD.decode()}]})
    clients.create("kafka")
    clients.send("kafka", [{"value": PAYLOAD}] * 3, {"enable.idempotence": True})
    with Mqtt(node) as mqtt:
        mqtt.subscribe("a", qos=0)
        assert not mqtt.publish("a", PAYLOAD).is_failure
        assert mqtt.take(1)[0].payload == PAYLOAD
    channel = amqp_channel(node)
    channel.queue_declare("queue", durable=True)
    channel.basic_publish("", "queue", PAYLOAD)
    (ledger,) = node.http("GET", f"{TOPICS}/pulsar/internalStats?metadata=true")["ledgers"]
    assert "storageClass=object" in ledger["metadata"] and not ledger["underReplicated"], ledger
    node.kill()
    assert contains(store.root, PAYLOAD) and not contains(node.folder, PAYLOAD)
    ports = [f"--{name}-port=0" for name in ("pulsar", "http", "quic")]
    code, _, error = run("server", "--data", node.folder, *ports)
    assert code != 0 and "this node has no object store" in error, error
    node.start()
    assert drain(node.client(), "pulsar", 2) == [PAYLOAD.decode()] * 2
    assert [record.value() for record in clients.read("kafka")] == [PAYLOAD] * 3
    assert amqp_take(amqp_channel(node), "queue", 1)[0][2] == PAYLOAD


def transactions() -> None:
    clients.create("txn")
    producer = clients.producer({"transactional.id": "one"})
    producer.init_transactions(TIMEOUT)
    producer.list_topics("txn", TIMEOUT)
    for value, end in ((b"aborted", producer.abort_transaction), (PAYLOAD, producer.commit_transaction)):
        producer.begin_transaction()
        producer.produce("txn", value)
        assert producer.flush(TIMEOUT) == 0
        end(TIMEOUT)
    node.http("PUT", f"{TOPICS}/txn/unload")
    until("only the commit is visible", lambda: [record.value() for record in clients.read("txn")] == [PAYLOAD])


def compaction() -> None:
    client = node.client()
    producer = client.create_producer("table")
    for value in (b"old", PAYLOAD):
        producer.send(value, partition_key="key")
    node.http("PUT", f"{TOPICS}/table/compaction")
    until("the topic is compacted", lambda: node.http("GET", f"{TOPICS}/table/compaction")["status"] == "SUCCESS")
    node.http("PUT", f"{TOPICS}/table/unload")
    assert client.create_reader("table", pulsar.MessageId.earliest, is_read_compacted=True).read_next(10_000).data() == PAYLOAD
    client.close()
    assert not contains(node.folder, PAYLOAD)


def restore_without_a_store() -> None:
    cli(node, "backup", "--to", str(folder / "backup"))
    target = Server(str(folder), "plain", protocols=("kafka", "mqtt", "amqp"))
    try:
        assert target.ask("POST", POLICY, "object")[0] == 412
        other = Clients(target.ports["kafka"])
        refused = other.admin.create_topics([NewTopic("refused", 1, config={"storage.class": "object"})])
        assert error_code(refused) == KafkaError.INVALID_CONFIG
        assert "restored to the disks" in cli(target, "restore", "--from", str(folder / "backup"))
        cli(target, "restore", "--from", str(folder / "backup"), "--verify")
        assert drain(target.client(), "pulsar", 2) == [PAYLOAD.decode()] * 2
    finally:
        target.kill()


def login(keys: Keys, role: str) -> list[str]:
    return ["--auth-plugin=token", f"--auth-params=token:{keys.token(role)}"]


def restore_by_a_tenant_admin() -> None:
    keys = Keys(str(folder), "secret")
    target = Server(str(folder), "secured", f"--config={keys.config(folder / 'auth.toml')}", protocols=())
    try:
        cli(target, "admin", "tenants", "update", "public", "--admin-roles=owner", *login(keys, "admin"))
        words = ("restore", "--from", str(folder / "backup"), "--only=persistent://public/default/pulsar")
        assert "restored to the disks" in cli(target, *words, *login(keys, "owner"))
    finally:
        target.kill()


def restore_with_encryption() -> None:
    own, key = Directory(folder / "encrypted"), folder / "master.key"
    assert run("master-key", "create", "--out", str(key))[0] == 0
    target = start(folder / "encrypted", own, f'[encryption]\nmaster_key_file = "{key}"\nall_tenants = true\n')
    try:
        cli(target, "restore", "--from", str(folder / "backup"))
        assert "storageClass=object" in str(target.http("GET", f"{TOPICS}/pulsar/internalStats?metadata=true"))
        target.kill()
        target.start()
        assert drain(target.client(), "pulsar", 2) == [PAYLOAD.decode()] * 2
        assert data_format(target.folder) == 18 and not contains(folder / "encrypted", PAYLOAD)
    finally:
        target.kill()


def deletion() -> None:
    node.http("DELETE", "/admin/v2/namespaces/public/default?force=true")
    until("the bucket is empty", lambda: not [key for key in store.objects() if not Path(key).name.startswith(".")], 180)


if __name__ == "__main__":
    folder = Path(sys.argv[1]).resolve()
    store = Directory(folder)
    node = start(folder, store)
    prepare(node)
    clients = Clients(node.ports["kafka"])
    checks = [settings, protocols, transactions, compaction, restore_without_a_store, restore_by_a_tenant_admin]
    checks += [restore_with_encryption, deletion]
    run_checks(checks, [node])
