"""Clients of AMQP streams, and a virtual host with each structure of data format 15."""

import pika
from region import until
from services.fixtures import TIMEOUT, amqp_take

STREAM = {"x-queue-type": "stream"}
POLICIES = "/admin/v2/meridian/amqp/public/default/policies"
PORT_VARIABLE = "MERIDIAN_SERVER__AMQP_PORT"
SHARDS = ("shard.1", "shard.2")


class Reader:
    """A consumer of a stream, on a channel of its own."""

    def __init__(self, channel, stream, start, prefetch=50, arguments=None):
        self.channel, self.received = channel.connection.channel(), []
        self.channel.basic_qos(prefetch_count=prefetch)
        arguments = (arguments or {}) | ({} if start is None else {"x-stream-offset": start})
        self.channel.basic_consume(stream, lambda _, *delivery: self.received.append(delivery), arguments=arguments)

    def take(self, count):
        """Acknowledges the next messages, and returns their offsets and bodies."""
        taken = []
        for _ in range(count):
            until("a delivery", lambda: self.received or self.channel.connection.process_data_events(1) or self.received, TIMEOUT)
            method, properties, body = self.received.pop(0)
            self.channel.basic_ack(method.delivery_tag)
            taken.append((properties.headers["x-stream-offset"], body))
        return taken


def fill(channel, queue, numbers):
    for number in numbers:
        channel.basic_publish("", queue, str(number))


def numbered(numbers):
    return [(number, str(number).encode()) for number in numbers]


def length(channel, queue):
    return channel.queue_declare(queue, passive=True).method.message_count


def drain(channel, queue):
    return [int(body) for _, _, body in amqp_take(channel, queue, length(channel, queue))]


def channel_of(node):
    url = f"amqp://{node.addresses['amqp']}?connection_attempts=50&retry_delay=0.2"
    channel = pika.BlockingConnection(pika.URLParameters(url)).channel()
    channel.confirm_delivery()
    return channel


def spread(channel):
    for number in range(20):
        channel.basic_publish("hashed", f"key-{number}", str(number))
    return [drain(channel, queue) for queue in SHARDS]


def create_state(node):
    """Returns the keys of each shard. The stream has lost its first five messages to its limit."""
    policy = {"pattern": "^capped$", "definition": {"max-length": 1}}
    until("all nodes have reported their formats", lambda: node.ask("PUT", f"{POLICIES}/cap", policy)[0] == 204)
    channel = channel_of(node)
    channel.queue_declare("capped", durable=True)
    channel.queue_declare("history", durable=True, arguments=STREAM | {"x-max-length-bytes": 5, "x-max-age": "100Y"})
    fill(channel, "history", range(10))
    until(
        "the limit applies", lambda: node.stats("persistent://public/default/history")["subscriptions"]["amqp"]["msgBacklog"] == 5
    )
    channel.exchange_declare("hashed", "x-consistent-hash", durable=True)
    for queue in SHARDS:
        channel.queue_declare(queue, durable=True)
        channel.queue_bind(queue, "hashed", "1")
    with channel.connection:
        return spread(channel)


def check_state(node, shards):
    channel = channel_of(node)
    fill(channel, "capped", range(3))
    assert drain(channel, "capped") == [2]
    assert Reader(channel, "history", "first").take(5) == numbered(range(5, 10))
    assert Reader(channel, "history", 8).take(2) == numbered([8, 9])
    for queue in SHARDS:
        channel.queue_purge(queue)
    assert spread(channel) == shards
    channel.connection.close()
