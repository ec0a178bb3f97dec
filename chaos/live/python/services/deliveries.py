"""Usage and dispatch rates count what MQTT and AMQP clients receive, on whichever node their topics are."""

import sys
import time
from typing import Any

from pika import BasicProperties
from region import until
from services.fixtures import ThreeNodes, amqp_take, run_checks
from services.tenant_quotas import Tenant

METERS = ("msgIn", "msgOut", "msgEgress", "msgDelivered")
RATE = 40


def expect_usage(tenant: Tenant, published: int, delivered: int) -> None:
    expected = [published, delivered, delivered, delivered]

    def counted() -> list[int]:
        usage = tenant.usage()
        return [usage[meter] for meter in METERS]

    until("the usage is written", lambda: all(own >= least for own, least in zip(counted(), expected, strict=True)))
    assert counted() == expected, (counted(), expected)


def only_received_messages_are_billed(cluster: ThreeNodes) -> None:
    tenant = Tenant(cluster.nodes[0], "billed")
    channel = tenant.amqp()
    queues = [f"jobs-{number}" for number in range(12)]
    for queue in queues:
        channel.queue_declare(queue, durable=True)
        for _ in range(5):
            channel.basic_publish("", queue, b"job")
    host = cluster.service_host("amqp", tenant.namespace)
    assert any(cluster.owner(f"persistent://{tenant.namespace}/{queue}") is not host for queue in queues)
    for queue in queues[:6]:
        channel.queue_purge(queue)
    sensor = tenant.mqtt()
    for _ in range(10):
        assert not sensor.publish("unheard").is_failure

    # The next host reads the remaining messages again.
    cluster.http("PUT", f"/admin/v2/persistent/{tenant.namespace}/__transaction_amqp/unload")
    channel = tenant.amqp()
    for queue in queues[6:]:
        amqp_take(channel, queue, 2)
    expect_usage(tenant, published=70, delivered=12)


def retained_messages_obey_the_rate_and_delay_no_other_client(cluster: ThreeNodes) -> None:
    tenant = Tenant(cluster.nodes[0], "fleet", dispatchRate={"dispatchThrottlingRateInMsg": RATE})
    backend = tenant.mqtt(subscribe=True)
    for number in range(30):
        backend.publish(f"settings/{number}", b"on", retain=True)
    devices = [tenant.mqtt() for _ in range(4)]
    started = time.monotonic()
    for device in devices:
        device.subscribe("settings/#", qos=0)
    backend.publish("t", b"alarm")
    backend.take(1)
    assert sum(device.messages.qsize() for device in devices) < 120, "the alarm has waited for all retained messages"
    for device in devices:
        device.take(30)
    assert time.monotonic() - started > 110 / RATE
    expect_usage(tenant, published=31, delivered=121)


def direct_replies_obey_the_rate(cluster: ThreeNodes) -> None:
    tenant = Tenant(cluster.nodes[0], "rpc", dispatchRate={"dispatchThrottlingRateInMsg": RATE})
    requester = tenant.amqp()
    replies: list[Any] = []
    requester.basic_consume("amq.rabbitmq.reply-to", lambda *reply: replies.append(reply[3]), auto_ack=True)
    requester.basic_publish("", "q", b"", BasicProperties(reply_to="amq.rabbitmq.reply-to"))
    # Without confirms, the replies reach the server together.
    responder = tenant.amqp().connection.channel()
    address = amqp_take(responder, "q", 1)[0][1].reply_to
    bodies = [b"%d" % number for number in range(60)]
    started = time.monotonic()
    for body in bodies:
        responder.basic_publish("", address, body)
    until("all replies arrive", lambda: requester.connection.process_data_events() or len(replies) == len(bodies))
    assert time.monotonic() - started > 50 / RATE
    assert replies == bodies
    expect_usage(tenant, published=61, delivered=61)


def a_publish_counts_once_for_all_queues_and_dead_letters(cluster: ThreeNodes) -> None:
    tenant = Tenant(cluster.nodes[0], "fanout")
    channel = tenant.amqp()
    queues = [f"copy-{number}" for number in range(4)]
    for queue in queues:
        channel.queue_declare(queue, durable=True, arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "q"})
        channel.queue_bind(queue, "amq.fanout")
    for _ in range(3):
        channel.basic_publish("amq.fanout", "", b"event")
    for queue in queues:
        for method, properties, _ in amqp_take(channel, queue, 3, auto_ack=False):
            assert not properties.headers, properties
            channel.basic_reject(method.delivery_tag, requeue=False)
    amqp_take(channel, "q", 12)
    until("the copies are counted", lambda: tenant.usage()["storedEntries"] >= 24)
    expect_usage(tenant, published=3, delivered=24)


def a_move_and_a_clean_stop_lose_no_delivery(cluster: ThreeNodes) -> None:
    def move(protocol: str) -> None:
        cluster.http("PUT", f"/admin/v2/persistent/{tenant.namespace}/__transaction_{protocol}/unload")

    def restart(protocol: str) -> None:
        host = cluster.service_host(protocol, tenant.namespace)
        host.stop()
        host.start()

    tenant = Tenant(cluster.nodes[0], "exact")
    total = 0
    for interrupt in (move, restart):
        channel = tenant.amqp()
        for _ in range(5):
            channel.basic_publish("", "q", b"job")
        amqp_take(channel, "q", 5)
        interrupt("amqp")
        device = tenant.mqtt()
        device.subscribe("t", qos=0)
        for _ in range(5):
            device.publish("t")
        device.take(5)
        interrupt("mqtt")
        total += 10
        expect_usage(tenant, published=total, delivered=total)


if __name__ == "__main__":
    nodes = ThreeNodes(sys.argv[1])
    checks = [only_received_messages_are_billed, retained_messages_obey_the_rate_and_delay_no_other_client]
    checks += [direct_replies_obey_the_rate, a_publish_counts_once_for_all_queues_and_dead_letters]
    run_checks([*checks, a_move_and_a_clean_stop_lose_no_delivery], nodes.nodes, nodes)
