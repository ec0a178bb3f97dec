"""The messages that a lost region sends when it returns are delivered with `meridian.late`, in every protocol.

Usage: late_messages.py DIRECTORY
"""

import sys
from contextlib import closing

import pulsar
from geo.kinds import NAMESPACE, TIMEOUT, kafka, meter
from geo.links import Network, Site
from kafka.kafka_clients import values
from region import free_ports, until
from services.fixtures import Mqtt, amqp_channel, amqp_take

LATE = "meridian.late"


def publish(site, number):
    """One message per protocol. Those of Pulsar and Kafka are in compressed batches."""
    text = b"%d" % number
    with closing(site.node.client()) as client:
        options = {"batching_enabled": True, "compression_type": pulsar.CompressionType.LZ4}
        producer = client.create_producer(f"persistent://{NAMESPACE}/payments", **options)
        producer.send_async(text, lambda *_: None)
        producer.flush()
    kafka(site).send("events", values(1, number), {"compression.type": "zstd"})
    with Mqtt(site.node) as client:
        client.publish("commands", text)
    channel = amqp_channel(site.node)
    channel.confirm_delivery()
    channel.basic_publish("", "billing", text)
    channel.connection.close()


def marks(site, count):
    """For each protocol, the mark of each message by its number."""
    with closing(site.node.client()) as client:
        reader = client.create_reader(f"persistent://{NAMESPACE}/payments", pulsar.MessageId.earliest)
        messages = [reader.read_next(TIMEOUT * 1000) for _ in range(count)]
        found = {"pulsar": {int(one.data()): one.properties().get(LATE) for one in messages}}
    until("Kafka has all records", lambda: len(kafka(site).read("events")) == count, TIMEOUT)
    records = [(int(one.value()), dict(one.headers() or []).get(LATE)) for one in kafka(site).read("events")]
    found["kafka"] = {number: mark and mark.decode() for number, mark in records}
    with meter(site) as client:
        found["mqtt"] = {}
        while len(found["mqtt"]) < count:
            message = client.take(1)[0]
            found["mqtt"][int(message.payload)] = dict(getattr(message.properties, "UserProperty", [])).get(LATE)
    taken = amqp_take(amqp_channel(site.node), "billing", count)
    found["amqp"] = {int(body): (properties.headers or {}).get(LATE) for _, properties, body in taken}
    return found


def main(folder):
    network = Network()
    east, west = (network.join(Site(folder, name, number)) for number, name in enumerate(("east", "west"), 1))
    east.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1})
    east.must("geo", "protect", "--namespace", NAMESPACE, "--primary", "east", "--standby", "west")
    kafka(east).create("events")
    amqp_channel(east.node).queue_declare("billing", durable=True)
    with meter(east) as client:
        client.subscribe("commands")
    publish(east, 0)
    drain = f"/admin/v2/meridian/geo/drain/{NAMESPACE}"
    until("west has it", lambda: not (status := east.http("GET", drain))["untold"] and not status["behind"]["west"]["messages"])

    east.is_cut = True
    publish(east, 1)
    unreachable = f"east=http://127.0.0.1:{free_ports(1)[0]}"
    west.must("geo", "failover", "--namespace", NAMESPACE, "--to", "west", "--accept-loss", "--region", unreachable)
    publish(west, 2)
    east.is_cut = False
    for protocol, found in marks(west, 3).items():
        assert found == {0: None, 1: "east", 2: None}, (protocol, found)
    print("passed")


if __name__ == "__main__":
    main(sys.argv[1])
