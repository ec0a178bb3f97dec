"""Share groups on one node, with librdkafka and with Java's `KafkaShareGroups`."""

import os
import subprocess
import sys

from authentication import ACME, SecuredServer
from confluent_kafka import AcknowledgeType, KafkaError, KafkaException, ShareConsumer, TopicPartition
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType
from java_client import FAST_START
from java_clients import KAFKA_CLASSES
from kafka_clients import Clients, KafkaServer, error_code, poll, result, run_checks, values
from region import until

ONE_BATCH = {"linger.ms": 5000}
CRASHING_MEMBER = """
import os, confluent_kafka
consumer = confluent_kafka.ShareConsumer({settings})
consumer.subscribe(["poison"])
while len(consumer.poll(0.2)) == 0:
    pass
os._exit(0)
"""


def java_command(name, *nodes):
    addresses = ",".join(f"127.0.0.1:{node.ports['kafka']}" for node in nodes)
    return ["java", *FAST_START, "-cp", f"{KAFKA_CLASSES}:{KAFKA_CLASSES}/*", name, addresses]


def if_java(check):
    if (KAFKA_CLASSES / "KafkaShareGroups.class").exists():
        return [check]
    print("NOT RUN: the Java client could not be made")
    return []


def start_at_earliest(clients, group):
    """Returns the error code."""
    entry = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
    return error_code(
        clients.admin.incremental_alter_configs([ConfigResource(ResourceType.GROUP, group, incremental_configs=[entry])])
    )


def member(clients, group, topic):
    consumer = ShareConsumer({**clients.settings, "group.id": group, "share.acknowledgement.mode": "explicit"})
    consumer.subscribe([topic])
    return consumer


def process(consumer, count, decide=lambda _: AcknowledgeType.ACCEPT):
    """Acknowledges records until it has had `count` different ones, and returns their values."""
    seen = set()

    def is_done():
        for record in consumer.poll(0.2):
            assert not record.error(), record.error()
            seen.add(int(record.value()))
            consumer.acknowledge(record, decide(int(record.value())))
        errors = consumer.commit_sync()
        assert not any(errors.values()), errors
        return len(seen) >= count

    until(f"{count} records arrive", is_done, 60)
    return sorted(seen)


def release_odd(value):
    return AcknowledgeType.RELEASE if value % 2 else AcknowledgeType.ACCEPT


def java_clients(server, _):
    subprocess.run(java_command("KafkaShareGroups", server), check=True, timeout=240)
    assert server.http("GET", "/admin/v2/persistent/public/default/jobs/subscriptions") == []


def starts_at_the_end_and_survives_a_kill(server, _):
    clients = Clients(server.ports["kafka"], settings={"log_level": 2})
    clients.create("tasks")
    clients.send("tasks", values(5, 1000))

    def stats():
        return server.http("GET", "/admin/v2/persistent/public/default/tasks-partition-0/stats")["subscriptions"].get("g", {})

    with member(clients, "g", "tasks") as consumer:
        until("the subscription exists", lambda: len(consumer.poll(0.1)) == 0 and stats().get("consumers"))
        clients.send("tasks", values(150), ONE_BATCH)
        assert process(consumer, 150, release_odd) == list(range(150))
        assert (stats()["type"], stats()["msgBacklog"]) == ("Shared", 1), stats()
    server.kill()
    server.start()
    with clients.consumer("g") as classic:
        classic.subscribe(["tasks"])
        assert poll(classic).error().code() == KafkaError.INCONSISTENT_GROUP_PROTOCOL
    with member(clients, "g", "tasks") as consumer:
        assert process(consumer, 75) == list(range(1, 150, 2))
        assert stats()["msgBacklog"] == 0
        client = server.client()
        client.create_producer("tasks").send(b"777")
        assert process(consumer, 1) == [777]
        client.close()


def a_crash_counts_as_one_delivery(server, _):
    clients = Clients(server.ports["kafka"])
    clients.create("poison")
    clients.send("poison", values(1))
    assert start_at_earliest(clients, "crashing") is None
    settings = {"bootstrap.servers": clients.settings["bootstrap.servers"], "group.id": "crashing"}
    subprocess.run([sys.executable, "-c", CRASHING_MEMBER.format(settings=settings)], check=True, timeout=60)
    counts = []
    with member(clients, "crashing", "poison") as consumer:
        until("the record comes again", lambda: counts.extend(one.delivery_count() for one in consumer.poll(0.2)) or counts, 60)
    assert counts == [2], counts


def deleted_records(server, _):
    clients = Clients(server.ports["kafka"])
    clients.create("purged")
    for first in (0, 100):
        clients.send("purged", values(100, first), ONE_BATCH)
    result(clients.admin.delete_records([TopicPartition("purged", 0, 170)]))
    assert start_at_earliest(clients, "late") is None
    with member(clients, "late", "purged") as consumer:
        assert process(consumer, 30) == list(range(170, 200))
    until("the group has no lag", lambda: server.http("GET", "/admin/v2/kafka/public/default/groups/late")["lag"] == 0)


def permissions(_, server):
    admin, reader, writer = (server.as_role(ACME, role) for role in ("admin", "reader", "writer"))
    writer.send("tasks", values(3))
    assert start_at_earliest(reader, "g") == KafkaError.GROUP_AUTHORIZATION_FAILED
    assert start_at_earliest(admin, "g") is None
    with member(writer, "g", "tasks") as consumer:
        try:
            raise AssertionError(f"a role without consume got {process(consumer, 1)}")
        except KafkaException as error:
            assert error.args[0].code() == KafkaError.GROUP_AUTHORIZATION_FAILED, error
    with member(reader, "g", "tasks") as consumer:
        assert process(consumer, 3) == [0, 1, 2]


if __name__ == "__main__":
    os.makedirs(secured := os.path.join(sys.argv[1], "secured"))
    servers = [KafkaServer(sys.argv[1]), SecuredServer(secured)]
    checks = [starts_at_the_end_and_survives_a_kill, a_crash_counts_as_one_delivery, deleted_records, permissions]
    run_checks([*if_java(java_clients), *checks], servers, *servers)
