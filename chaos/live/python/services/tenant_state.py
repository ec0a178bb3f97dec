"""The state of every protocol counts against its tenant's memory and storage, and a tenant at a limit recovers by itself."""

import struct
import sys
import time
from contextlib import closing, suppress

from kafka.kafka_wire import batch, string
from pika import BasicProperties
from region import run, until
from services import state_fillers as state
from services.fixtures import Server, amqp_take, run_checks
from services.state_fillers import Namespace, fill
from services.tenant_quotas import Tenant

MIB = 1 << 20


def report(tenant):
    return tenant.server.http("GET", f"{tenant.path}/throttling")


def one_memory_quota_covers_all_state(server):
    tenant = Tenant(server, "plant", maxMemoryBytes=6 * MIB)
    first, second = (Namespace(server, f"plant/{name}") for name in "ab")
    owners = [second, second, first, first, second, first, second, first]
    refusals = fill([filler(owner) for filler, owner in zip(state.FILLERS, owners, strict=True)], 60)
    expected = ["Quota exceeded"] * 3 + ["maxMemoryBytes"] * 2 + ["Kafka error 81", "Kafka error 44", "maxMemoryBytes"]
    assert all(steps and text in error for text, (steps, error) in zip(expected, refusals, strict=True)), refusals
    memory = report(tenant)["memory"]
    filled = ("topics", "mqtt", "amqp", "groups", "transactions", "metadata")
    assert memory["usedBytes"] < 10 * MIB and all(memory["kinds"][kind] for kind in filled), memory
    _, text, _ = run("explain", "throttle", "plant", "--admin-url", f"http://127.0.0.1:{server.ports['http']}")
    assert "maxMemoryBytes of tenant plant" in text and "of its 6.0 MiB of memory" in text, text
    until("the metrics show it", lambda: 'tenant="plant",limit="maxMemoryBytes"' in server.http("GET", "/metrics"))

    with closing(first.kafka()) as connection:
        assert state.commit(connection, "g9") == 0
    with first.amqp() as channel:
        channel.queue_declare("q0", durable=True)
        channel.basic_ack(amqp_take(channel, "q0", 1, auto_ack=False)[0][0].delivery_tag)
        channel.queue_delete("q0")
    with first.mqtt("stalled", **state.PERSISTENT) as client:
        client.take(refusals[2][0])
        until("the memory is free", lambda: not client.subscribe("new").is_failure)

    tenant.limit(suspended=True)
    until(
        "the suspension frees it", lambda: not any(report(tenant)["memory"]["kinds"][own] for own in ("mqtt", "amqp", "groups"))
    )


def deleted_sessions_free_the_storage_quota(server):
    tenant, namespace = Tenant(server, "fleet", maxStoredBytes=3 * MIB), Namespace(server, "fleet/a")
    [(devices, error)] = fill([state.mqtt_subscriptions(namespace)], 50)
    assert error == "Quota exceeded"
    until("the usage shows the sessions", lambda: 3 * MIB <= tenant.usage()["storedBytes"] < 6 * MIB)
    for number in range(devices):
        namespace.mqtt(f"device-{number}").close()
    until("the storage is free", lambda: tenant.usage()["storedBytes"] < 3 * MIB)
    next(state.mqtt_subscriptions(namespace))


def deleted_groups_free_the_storage_quota(server):
    tenant, namespace = Tenant(server, "groups", maxStoredBytes=3 * MIB), Namespace(server, "groups/a")
    [(steps, error)] = fill([state.kafka_groups(namespace)], 90)
    assert error == "Kafka error 81"
    until("the usage shows the offsets", lambda: 3 * MIB <= tenant.usage()["storedBytes"] < 6 * MIB)
    with closing(namespace.kafka()) as connection:
        names = [string(f"g{number}") for number in range(10 * steps)]
        connection.call(state.DELETE_GROUPS, 0, struct.pack(">i", len(names)) + b"".join(names))
        until("the storage is free", lambda: state.commit(connection, "new") == 0)


def an_idle_kafka_connection_counts(server):
    tenant, namespace = Tenant(server, "idle", maxConnections=1), Namespace(server, "idle/a")
    with closing(namespace.kafka()) as first:
        assert namespace.kafka().read_until_closed() == b""
        assert tenant.mqtt(check=False).reason == "Quota exceeded"
        assert first.produce("t", batch(b"x"))[0] == 0


def partly_received_requests_count(server):
    tenant, namespace = Tenant(server, "uploads", maxMemoryBytes=4 * MIB), Namespace(server, "uploads/a")
    pulsar, kafka = server.raw(), [namespace.kafka() for _ in range(3)]
    pulsar.log_in()
    pulsar.ask("producer", topic="persistent://uploads/a/t", producer_id=1)
    for number, connection in enumerate([pulsar, kafka[0]], 1):
        connection.socket.sendall(struct.pack(">II", 4 * MIB, 8) + bytes(3 * MIB))
        until("it is charged", lambda size=4 * number: report(tenant)["memory"]["kinds"]["clients"] // MIB == size)
    with suppress(ConnectionError):
        kafka[1].socket.sendall(struct.pack(">II", 4 * MIB, 8) + bytes(MIB))
    assert kafka[1].read_until_closed() == b""
    pulsar.socket.close()
    until("it is returned", lambda: report(tenant)["memory"]["kinds"]["clients"] // MIB == 4)
    assert kafka[2].produce("t", batch(b"x"))[0] == 0


def direct_replies_are_billed_and_throttled(server):
    tenant = Tenant(server, "rpc", publishRate={"publishThrottlingRateInMsg": 40})
    channel, replies = tenant.amqp(), []
    channel.basic_consume("amq.rabbitmq.reply-to", lambda *reply: replies.append(reply), auto_ack=True)
    channel.basic_publish("", "q", b"", BasicProperties(reply_to="amq.rabbitmq.reply-to"))
    address, started = amqp_take(channel, "q", 1)[0][1].reply_to, time.monotonic()
    for _ in range(60):
        channel.basic_publish("", address, b"reply")
    assert time.monotonic() - started > 1
    until("all replies arrive", lambda: channel.connection.process_data_events() or len(replies) == 60)
    until("they are billed", lambda: min(tenant.usage()[meter] for meter in ("msgIn", "msgOut")) >= 60)


def offset_commits_are_stored_but_are_no_traffic(server):
    tenant = Tenant(server, "commits")
    with closing(Namespace(server, "commits/a").kafka()) as connection:
        for number in range(20):
            until("the offset is committed", lambda number=number: state.commit(connection, "g", str(number)) == 0)
    until("the commits are stored", lambda: tenant.usage()["storedEntries"] >= 20)
    assert tenant.usage()["msgIn"] == 0, tenant.usage()


def pressure_restricts_the_largest_tenant(server):
    large, small = Tenant(server, "large", maxMemoryBytes=1 << 40), Tenant(server, "shop")
    shop = Namespace(server, "shop/a")
    neighbours = [shop.kafka() for _ in range(110)]
    with Namespace(server, "large/a").mqtt() as client:
        assert any(client.publish(f"r/{number}", bytes(MIB), retain=True).is_failure for number in range(250))
    assert [throttle["limit"] for throttle in report(large)["throttles"]] == ["memoryPressure"]
    assert not small.mqtt("new", subscribe=True, **state.PERSISTENT).publish("t").is_failure
    assert [connection.produce("t", batch(b"x"))[0] for connection in (shop.kafka(), neighbours[0])] == [0, 0]
    assert report(small)["throttles"] == []


if __name__ == "__main__":
    node = Server(sys.argv[1], "standalone", "--memory-limit", "256M", protocols=("mqtt", "amqp", "kafka"))
    checks = [one_memory_quota_covers_all_state, deleted_sessions_free_the_storage_quota, deleted_groups_free_the_storage_quota]
    checks += [an_idle_kafka_connection_counts, direct_replies_are_billed_and_throttled, partly_received_requests_count]
    checks += [offset_commits_are_stored_but_are_no_traffic]
    run_checks([*checks, pressure_restricts_the_largest_tenant], [node], node)
