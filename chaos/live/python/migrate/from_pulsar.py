"""Migration from Pulsar to three nodes. The source is a second Meridian, or the one in `PULSAR_PORTS=6650,8080`."""

import json
import os
import time
from datetime import timedelta

import pulsar
from cluster import Cluster
from kafka.kafka_clients import run_checks
from migrate.fixture import FOLDER, FOREVER, MESSAGES, ExternalPulsar, Migration, from_pulsar
from region import Region, until

TENANT = f"acme{os.getpid()}"
NAMESPACES, TOPICS = "/admin/v2/namespaces", "/admin/v2/persistent"
EARLIEST = {"initial_position": pulsar.InitialPosition.Earliest}
SHARED = {"consumer_type": pulsar.ConsumerType.Shared, **EARLIEST}
BATCHED = {"batching_enabled": True, "batching_max_messages": 7, "compression_type": pulsar.CompressionType.LZ4}


def namespace(name, retention=FOREVER):
    name = f"{TENANT}/{name}"
    source.http("PUT", f"{NAMESPACES}/{name}")
    if retention:
        source.http("POST", f"{NAMESPACES}/{name}/retention", retention)
    return name, Migration(target.nodes, *from_pulsar(source), f"--namespace={name}")


def send(topic, numbers, key=lambda number: f"key-{number % 10}", **options):
    producer, results = old.create_producer(topic, block_if_queue_full=True, **options), []
    for number in numbers:
        fields = {"partition_key": key(number), "properties": {"n": str(number)}, "event_timestamp": number + 1}
        producer.send_async(b"%d" % number, lambda result, _: results.append(result), **fields)
    producer.flush()
    until("all receipts", lambda: results == [pulsar.Result.Ok] * len(numbers))
    producer.close()


def read(client, topic, **options):
    reader, messages = client.create_reader(topic, pulsar.MessageId.earliest, **options), []
    while reader.has_message_available():
        one = reader.read_next(20_000)
        messages.append((one.data(), one.partition_key(), one.properties(), one.event_timestamp(), one.publish_timestamp()))
    reader.close()
    return messages


def assert_equal(topic, **options):
    expected, found = read(old, topic, **options), read(new, topic, **options)
    assert expected and found == expected, (topic, len(expected), len(found))


def backlog(server, topic, name):
    return server.http("GET", f"{TOPICS}/{topic}/stats")["subscriptions"].get(name, {}).get("msgBacklog")


def acknowledge(topic, name, count, is_done):
    consumer = old.subscribe(topic, name, **SHARED)
    for message in [consumer.receive(20_000) for _ in range(count)]:
        if is_done(int(message.data())):
            consumer.acknowledge(message)
    consumer.close()


def settings_and_schemas():
    name, migration = namespace("settings", {"retentionTimeInMinutes": 90, "retentionSizeInMB": -1})
    source.http("PUT", f"{TOPICS}/{name}/empty/partitions", 2)
    source.http("PUT", f"{TOPICS}/{name}/typed", {"owner": "ü"})
    source.http("PUT", f"{TOPICS}/{name}/unwanted")
    source.http("POST", f"{NAMESPACES}/{name}/messageTTL", 3600)
    source.http("PUT", f"{NAMESPACES}/{name}/offloadThreshold", 1 << 40)
    source.http("POST", f"{TOPICS}/{name}/typed/maxConsumers", 7)
    granted = [f"{NAMESPACES}/{name}/permissions", f"{TOPICS}/{name}/typed/permissions"]
    for index, path in enumerate(granted):
        source.http("POST", f"{path}/role{index}", ["consume"])
    schemas = f"/admin/v2/schemas/{name}/typed"
    # The deleted version makes the target's numbers differ.
    source.http("POST", f"{schemas}/schema", {"type": "STRING", "schema": "", "properties": {}})
    source.http("DELETE", f"{schemas}/schema")
    for fields in ("a", "ab"):
        record = {"type": "record", "name": "R", "fields": [{"name": one, "type": "int", "default": 0} for one in fields]}
        schema = pulsar.schema.AvroSchema(None, schema_definition=record)
        producer = old.create_producer(f"{name}/typed", schema=schema)
        producer.send(dict.fromkeys(fields, 5))
        producer.close()
    quota = {"limitSize": 1, "limitTime": -1, "policy": "producer_exception"}
    source.http("POST", f"{TOPICS}/{name}/typed/backlogQuota", quota)
    until("the quota is set", lambda: source.http("GET", f"{TOPICS}/{name}/typed/backlogQuotaMap"))

    source.http("POST", f"{TOPICS}/{name}/typed/deduplicationEnabled", True)
    until("it deduplicates", lambda: source.http("GET", f"{TOPICS}/{name}/typed/stats")["deduplicationStatus"] == "Enabled")

    plan = json.loads(migration.run("--dry-run", "--json", "--exclude=unw.*"))
    assert [text.split(": ")[0] for text in plan["warnings"] if "deduplication state" in text] == [f"persistent://{name}/typed"]
    assert (plan["topics"], plan["partitions"], plan["lag"]) == (2, 3, 2) and "policy offload" in str(plan["warnings"]), plan
    assert "--yes" in migration.run(code=2) and "--topic" in migration.run("--topic=type", code=2)
    assert target.any().ask("GET", f"{NAMESPACES}/{name}")[0] == 404

    assert "backlog quota" in str(migration.once("--exclude=unw.*")["warnings"])
    same = [f"{TOPICS}/{name}/typed/{route}" for route in ("maxConsumers", "retention", "messageTTL", "subscriptions")]
    for path in [*same, *granted, f"{NAMESPACES}/{name}/retention", f"{NAMESPACES}/{name}/messageTTL"]:
        assert (target.http("GET", path) or None) == (source.http("GET", path) or None), path
    assert target.http("GET", f"/admin/v2/tenants/{TENANT}")["adminRoles"] == ["boss"]
    assert target.http("GET", f"{TOPICS}/{name}/empty/partitions")["partitions"] == 2
    assert target.http("GET", f"{TOPICS}/{name}/typed/properties")["owner"] == "ü"
    assert [one["limitSize"] for one in target.http("GET", f"{TOPICS}/{name}/typed/backlogQuotaMap").values()] == [1]
    assert "unwanted" not in str(target.http("GET", f"{TOPICS}/{name}"))
    reader = new.create_reader(f"{name}/typed", pulsar.MessageId.earliest, schema=schema)
    assert [reader.read_next(20_000).value() for _ in range(2)] == [{"a": 5, "b": 0}, {"a": 5, "b": 5}]
    reader.close()


def chunks_delays_and_acknowledgements():
    name, migration = namespace("kinds")
    producer = old.create_producer(f"{name}/chunks", chunking_enabled=True)
    producer.send(os.urandom(6 << 20))
    producer.close()
    source.http("POST", f"{TOPICS}/{name}/chunks/terminate")
    producer = old.create_producer(f"{name}/delayed")
    producer.send(b"later", deliver_after=timedelta(hours=1))
    producer.send(b"now")
    producer.close()
    topic, left = f"{name}/acked", [5, 6, 19, 33, 39]
    send(topic, range(20))
    source.http("PUT", f"{TOPICS}/{topic}/unload")
    send(topic, range(20, 40))
    acknowledge(topic, "billing/eu ü", 40, lambda number: number not in left)
    until("the acknowledgements have arrived", lambda: backlog(source, topic, "billing/eu ü") == len(left))

    migration.once("--verify")
    assert_equal(f"{name}/chunks")
    assert target.http("GET", f"{TOPICS}/{name}/chunks/internalStats")["state"] == "Terminated"
    assert_equal(f"{name}/delayed")
    assert new.subscribe(f"{name}/delayed", "s", **SHARED).receive(20_000).data() == b"now"
    consumer = new.subscribe(topic, "billing/eu ü")
    messages = [consumer.receive(20_000) for _ in left]
    assert [int(message.data()) for message in messages] == left
    consumer.acknowledge_cumulative(messages[-1])
    consumer.close()

    # Another run keeps what clients have done in the target.
    producer = new.create_producer(topic)
    producer.send(b"switched")
    producer.close()
    assert migration.once()["messages"] == 0 and backlog(target, topic, "billing/eu ü") == 1
    send(topic, [40])
    assert "from another client" in migration.run("--yes", "--once", code=1)


def compacted_and_trimmed():
    name, migration = namespace("compacted", retention=None)
    topic = f"{name}/prices"
    send(topic, range(30), **BATCHED)
    # Pulsar 4.2.4 does not keep the first compaction, which ends in a batch.
    for number in (30, 31):
        source.http("PUT", f"{TOPICS}/{topic}/compaction")
        until("the compaction ends", lambda: source.http("GET", f"{TOPICS}/{topic}/compaction")["status"] == "SUCCESS")
        source.http("PUT", f"{TOPICS}/{topic}/unload")
        send(topic, [number], key=str)

    def is_trimmed():
        source.http("POST", f"{TOPICS}/{topic}/trim")
        return source.http("GET", f"{TOPICS}/{topic}/internalStats")["numberOfEntries"] <= 2

    until("only the compacted log has the old values", is_trimmed)
    send(f"{name}/plain", range(3))
    migration.once("--verify")
    until("the target compacts", lambda: target.http("GET", f"{TOPICS}/{topic}/compaction")["status"] == "SUCCESS")
    assert [int(message[0]) for message in read(new, topic, is_read_compacted=True)] == list(range(20, 32))
    target.http("DELETE", f"{TOPICS}/{name}/plain/truncate")
    send(f"{name}/plain", [3])
    assert migration.once()["messages"] == 1


def deleted_topic_stays_deleted():
    name, migration = namespace("deleted")
    assert "no tenant typo" in migration.run("--tenant=typo", code=2)
    send(f"{name}/gone", [0])
    with migration.at_prompt():
        source.http("DELETE", f"{TOPICS}/{name}/gone?force=true")
    assert migration.process.returncode == 0 and "gone" not in str(source.http("GET", f"{TOPICS}/{name}"))


def recreated_schema_and_cleared_acknowledgements():
    name, migration = namespace("changes")
    typed, acked = f"{name}/typed", f"{name}/acked"

    def publish(field):
        record = {"type": "record", "name": "R", "fields": [{"name": field, "type": "int"}]}
        producer = old.create_producer(typed, schema=pulsar.schema.AvroSchema(None, schema_definition=record))
        producer.send({field: 1})
        producer.close()

    publish("before")
    send(acked, range(3))
    acknowledge(acked, "s", 3, lambda number: number == 1)
    migration.start()
    migration.reaches("following", "ready")
    until("the acknowledgement follows", lambda: backlog(target, acked, "s") == 2)
    until("the migration is idle", lambda: backlog(source, typed, "meridian-migrate") == 0)
    with migration.frozen():
        source.http("DELETE", f"{TOPICS}/{typed}?force=true")
        source.ask("DELETE", f"/admin/v2/schemas/{typed}/schema?force=true")
        publish("after")
    source.http("POST", f"{TOPICS}/{acked}/subscription/s/resetcursor/0")
    until("the schema follows", lambda: "after" in target.http("GET", f"/admin/v2/schemas/{typed}/schema")["data"])
    until("the reset follows", lambda: backlog(target, acked, "s") == 3)
    migration.interrupt()


def resent_messages_count_once():
    name, migration = namespace("resent")
    topic = f"{name}/t"
    migration.once()  # Creates the tenant.
    send(topic, range(300))
    tenant = f"/admin/v2/tenants/{TENANT}"
    record = target.http("GET", tenant)
    target.http("POST", tenant, record | {"publishRate": {"publishThrottlingRateInMsg": 10}})
    migration.start("--once")
    until("messages are in flight", lambda: migration.is_running() and migration.status().get("messages"), 60)
    owner = target.owner(f"persistent://{topic}")
    assert owner.http("GET", f"{TOPICS}/{topic}/internalStats")["numberOfEntries"] < 300
    owner.http("PUT", f"{TOPICS}/{topic}/unload")
    target.http("POST", tenant, record | {"publishRate": {"publishThrottlingRateInMsg": -1}})
    assert (migration.process.wait(90), migration.status()["messages"]) == (0, 300), migration.status()


def kills_and_live_traffic():
    name, migration = namespace("live")
    topic, numbers = f"{name}/orders", iter(range(0, 10**9, MESSAGES))
    source.http("PUT", f"{TOPICS}/{topic}/partitions", 2)

    def publish():
        first = next(numbers)
        send(topic, range(first, first + MESSAGES), **BATCHED)

    migration.kill_repeatedly(f"{topic}-partition-0", publish)
    if not isinstance(source, ExternalPulsar):
        source.kill()
        source.start()
    source.http("POST", f"{TOPICS}/{topic}/partitions", 3)
    send(f"{topic}-partition-2", range(5))
    send(f"{name}/added", range(10))
    acknowledge(f"{name}/added", "s", 10, lambda number: number < 6)
    until("the new topic is copied", lambda: target.any().ask("GET", f"{TOPICS}/{name}/added/subscriptions")[1] == ["s"], 90)
    until("its position follows", lambda: backlog(target, f"{name}/added", "s") == 4)
    source.http("POST", f"{TOPICS}/{name}/added/subscription/s/resetcursor/{int(time.time() - 3600) * 1000}")
    assert "another migration" in migration.run("--yes", code=75)
    until("a reset follows", lambda: backlog(target, f"{name}/added", "s") == 10)
    migration.reaches("ready")
    assert backlog(source, f"{topic}-partition-0", "meridian-migrate") == 0
    assert migration.interrupt()["state"] == "finished"
    assert backlog(source, f"{topic}-partition-0", "meridian-migrate") is None
    for index in range(3):
        assert_equal(f"{topic}-partition-{index}")


if __name__ == "__main__":
    ports, target = os.environ.get("PULSAR_PORTS"), Cluster(str(FOLDER))
    source = ExternalPulsar(ports) if ports else Region(str(FOLDER))
    clusters = source.http("GET", "/admin/v2/clusters")
    source.http("PUT", f"/admin/v2/tenants/{TENANT}", {"adminRoles": ["boss"], "allowedClusters": clusters})
    old, new = source.client(), target.client()
    checks = [settings_and_schemas, chunks_delays_and_acknowledgements, compacted_and_trimmed, kills_and_live_traffic]
    checks += [deleted_topic_stays_deleted, recreated_schema_and_cleared_acknowledgements, resent_messages_count_once]
    run_checks(checks, target.nodes if ports else [source, *target.nodes])
