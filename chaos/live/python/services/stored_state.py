"""A data directory from the first version with MQTT and AMQP opens with its sessions, retained messages, bindings and queues.

With `--write` after the output directory, the script first replaces that test data with the binary under test."""

import sys
import tarfile
from pathlib import Path

from pika import BasicProperties
from region import until
from services.fixtures import Mqtt, Server, amqp_channel, amqp_take

FOLDER = Path(sys.argv[1])
ARCHIVE = Path(__file__).with_suffix(".tar.xz")
HEADERS = {"count": 3, "nested": {"ok": True}}
ARGUMENTS = {"x-max-priority": 5}


def device(server):
    return Mqtt(server, "d1", clean=False, SessionExpiryInterval=0xFFFFFFFF)


def write():
    (FOLDER / "old").mkdir()
    server = Server(str(FOLDER / "old"))
    with device(server) as client:
        client.subscribe("to/+", 2, SubscriptionIdentifier=7)
    with Mqtt(server) as publisher:
        publisher.publish("config", b"kept", retain=True, ContentType="text/plain")
        publisher.publish("to/d1", b"queued", 2)
    channel = amqp_channel(server)
    channel.exchange_declare("orders", "topic", durable=True)
    channel.queue_declare("invoices", durable=True, arguments=ARGUMENTS)
    channel.queue_bind("invoices", "orders", "paid.*")
    channel.basic_publish("orders", "paid.eu", "old", BasicProperties(headers=HEADERS))
    log = "persistent://public/default/mqtt"
    until("only the state has the messages", lambda: server.stats(log)["subscriptions"]["mqtt"]["msgBacklog"] == 0)
    server.stop()
    with tarfile.open(ARCHIVE, "w:xz") as archive:
        archive.add(FOLDER / "old/standalone", "standalone", filter=lambda file: None if is_omitted(file.name) else file)


def is_omitted(name):
    return Path(name).name in ("server.log", "audit", "tenant-audit", "audit.log")


def check():
    with tarfile.open(ARCHIVE) as archive:
        archive.extractall(FOLDER)
    server = Server(str(FOLDER))
    with device(server) as client, Mqtt(server) as other:
        other.publish("to/d1", b"new")
        received = [(one.payload, one.qos, one.properties.SubscriptionIdentifier) for one in client.take(2)]
        assert received == [(b"queued", 2, [7]), (b"new", 1, [7])], received
        other.subscribe("config")
        assert [(one.payload, one.properties.ContentType) for one in other.take(1)] == [(b"kept", "text/plain")]
    channel = amqp_channel(server)
    channel.basic_publish("orders", "paid.us", "new", mandatory=True)
    assert channel.queue_declare("invoices", durable=True, arguments=ARGUMENTS).method.message_count == 2
    queued = [(body, fields.headers) for _, fields, body in amqp_take(channel, "invoices", 2)]
    assert queued == [(b"old", HEADERS), (b"new", None)], queued
    server.stop()


if __name__ == "__main__":
    if "--write" in sys.argv:
        write()
    check()
