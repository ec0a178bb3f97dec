"""MQTT sessions, retained messages and wills, and AMQP bindings and queues follow a switchover and a failover."""

import sys

from pika.exceptions import AMQPConnectionError
from region import until
from services.fixtures import Mqtt, Regions, amqp_channel, amqp_take, run_checks


def session(node):
    return Mqtt(node, "meter", clean=False, SessionExpiryInterval=3600)


def publish(node, text):
    with Mqtt(node) as client:
        client.publish("commands", text)
        client.publish("config", text, retain=True)
    amqp_channel(node).basic_publish("orders", "paid.eu", text)


def assert_served(node, texts):
    """Expects exactly these messages, and acknowledges them."""
    with session(node) as meter:
        assert meter.session_present
        assert (got := [message.payload for message in meter.take(len(texts))]) == texts, got
        meter.subscribe("commands")
    channel = amqp_channel(node)
    assert (got := [body for _, _, body in amqp_take(channel, "billing", len(texts))]) == texts, got
    channel.connection.close()
    await_acknowledged(node, "billing", "amqp")


def await_acknowledged(node, topic, subscription):
    """The next primary delivers again what the service has not acknowledged."""
    name = f"persistent://public/default/{topic}"
    until(f"{topic} has no backlog", lambda: node.stats(name)["subscriptions"][subscription]["msgBacklog"] == 0)


def retained(node, topic):
    with Mqtt(node) as client:
        client.subscribe(topic)
        return client.take(1)[0].payload


def is_replicated(node):
    code, status = node.ask("GET", "/admin/v2/meridian/geo/drain/public/default")
    if code == 503:  # a state topic is loaded again after a change of the primary
        return False
    return status["untold"] == 0 and not any(behind["messages"] for behind in status["behind"].values())


def state_follows_a_move_right_after_the_first_primary(regions):
    with session(regions.east) as meter:
        meter.subscribe("commands")
    channel = amqp_channel(regions.east)
    channel.exchange_declare("orders", "topic", durable=True)
    channel.queue_declare("billing", durable=True)
    channel.queue_bind("billing", "orders", "paid.*")
    regions.geo("set-primary", "east")
    regions.geo("switchover", "west", "--pause", "9s")
    with session(regions.west) as meter:
        assert meter.session_present
    regions.geo("switchover", "east", "--pause", "9s")


def standby_refuses_clients(regions):
    until("the standby refuses", lambda: Mqtt(regions.west, check=False).reason == "Use another server")
    try:
        amqp_channel(regions.west)
    except AMQPConnectionError as error:
        assert "primary in region east" in str(error), error
    else:
        raise AssertionError("the standby accepted a client")


def switchover(regions):
    publish(regions.east, b"1")
    assert_served(regions.east, [b"1"])
    publish(regions.east, b"2")
    await_acknowledged(regions.east, "mqtt", "mqtt")
    device, holder = Mqtt(regions.east), amqp_channel(regions.east)
    amqp_take(holder, "billing", 1, auto_ack=False)
    regions.geo("switchover", "west", "--pause", "9s")
    device.wait("DISCONNECT")
    assert retained(regions.west, "config") == b"2"
    publish(regions.west, b"3")
    assert_served(regions.west, [b"2", b"3"])


def failover(regions):
    device = Mqtt(regions.west, "sensor", keepalive=5, prepare=lambda paho: paho.will_set("status", b"offline", 1, retain=True))
    publish(regions.west, b"4")
    await_acknowledged(regions.west, "mqtt", "mqtt")
    until("east has everything", lambda: is_replicated(regions.west))
    regions.west.kill()
    device.wait("DISCONNECT")
    regions.geo("failover", "east")
    assert (retained(regions.east, "config"), retained(regions.east, "status")) == (b"4", b"offline")
    publish(regions.east, b"5")
    assert_served(regions.east, [b"4", b"5"])


def failback(regions):
    publish(regions.east, b"6")
    regions.west.start()
    assert Mqtt(regions.west, check=False).reason == "Use another server"
    await_acknowledged(regions.east, "mqtt", "mqtt")
    regions.geo("failback", "west", "--pause", "9s")
    assert_served(regions.west, [b"6"])


if __name__ == "__main__":
    both = Regions(sys.argv[1])
    checks = [state_follows_a_move_right_after_the_first_primary, standby_refuses_clients, switchover, failover, failback]
    run_checks(checks, both.nodes, both)
