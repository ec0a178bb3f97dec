"""At its storage or memory quota, a tenant can still drain and delete with MQTT, AMQP and Kafka."""

import struct
import sys
from collections.abc import Callable
from contextlib import closing
from itertools import count

from kafka.kafka_wire import string
from region import until
from services import state_fillers as state
from services.fixtures import Server, amqp_take, run_checks
from services.state_fillers import PERSISTENT, Namespace
from services.tenant_quotas import Tenant

MIB = 1 << 20


def create_state(namespace: Namespace) -> None:
    for client_id, topic in (("resumed", "queued"), ("cleaned", "queued"), ("absent", "backlog")):
        with namespace.mqtt(client_id, **PERSISTENT) as client:
            state.check_mqtt(client.subscribe(topic))
    with namespace.mqtt() as client:
        state.check_mqtt(client.publish("backlog", bytes(MIB)))
        state.check_mqtt(client.publish("queued", b"kept"))
        for number in range(8):
            state.check_mqtt(client.publish(f"settings/{number}", bytes(MIB), retain=True))
    with namespace.amqp() as channel:
        channel.exchange_declare("events", durable=True)
        for queue in ("consumed", "purged", "deleted"):
            channel.queue_declare(queue, durable=True)
            channel.queue_bind(queue, "events", "all")
        channel.basic_publish("events", "all", b"kept")
    with closing(namespace.kafka()) as connection:
        until("the offset is committed", lambda: state.commit(connection, "group") == 0)


def drain_amqp(namespace: Namespace) -> None:
    with namespace.amqp() as channel:
        channel.basic_ack(amqp_take(channel, "consumed", 1, auto_ack=False)[0][0].delivery_tag)
        assert channel.queue_purge("purged").method.message_count == 1
        channel.queue_unbind("purged", "events", "all")
        assert channel.queue_delete("deleted").method.message_count == 1
        channel.exchange_delete("events")
        assert channel.queue_declare("consumed", durable=True).method.message_count == 0


def drain_kafka(namespace: Namespace) -> None:
    with closing(namespace.kafka()) as connection:
        assert state.commit(connection, "group") == 0
        response = connection.call(state.DELETE_GROUPS, 0, struct.pack(">i", 1) + string("group"))
        assert response[-2:] == bytes(2), response


def drain_mqtt(namespace: Namespace) -> None:
    with namespace.mqtt("resumed", **PERSISTENT) as client:
        assert client.take(1)[0].payload == b"kept"
        state.check_mqtt(*client.wait(client.paho.unsubscribe("queued")[1]))
    with namespace.mqtt("cleaned") as client:
        assert not client.session_present
        for number in range(7):
            state.check_mqtt(client.publish(f"settings/{number}", retain=True))
    with namespace.mqtt() as client:
        state.check_mqtt(client.subscribe("settings/#"))
        assert client.take(1)[0].topic == "settings/7"


def at_quota(quota: str) -> Callable[[Server], None]:
    def check(server: Server) -> None:
        tenant = Tenant(server, quota)
        namespace = Namespace(server, f"{quota}/a")
        create_state(namespace)
        tenant.limit(**{quota: MIB})
        with namespace.mqtt() as client:
            topics = (f"probe/{number}" for number in count())
            until("the quota applies", lambda: client.publish(next(topics), b"x", retain=True) == "Quota exceeded")
            if quota == "maxStoredBytes":
                until("the log is closed", lambda: client.publish("other", b"new") == "Quota exceeded")
                assert client.publish("other", retain=True) == "Quota exceeded", "it deletes nothing"
        drain_amqp(namespace)
        drain_kafka(namespace)
        drain_mqtt(namespace)

    check.__name__ = quota
    return check


def purged_and_deleted_queues_stop_counting_below_the_quota(server: Server) -> None:
    tenant = Tenant(server, "jobs", maxStoredBytes=10 * MIB)
    channel = tenant.amqp()
    for empty in (channel.queue_delete, channel.queue_purge):
        channel.queue_declare("large", durable=True)
        for _ in range(6):
            channel.basic_publish("", "large", bytes(MIB))
        until("the messages count", lambda: tenant.usage()["storedBytes"] > 6 * MIB)
        empty("large")
        until(f"they stop counting after {empty.__name__}", lambda: tenant.usage()["storedBytes"] < MIB)


if __name__ == "__main__":
    node = Server(sys.argv[1], protocols=("mqtt", "amqp", "kafka"))
    checks = [at_quota("maxStoredBytes"), at_quota("maxMemoryBytes"), purged_and_deleted_queues_stop_counting_below_the_quota]
    run_checks(checks, [node], node)
