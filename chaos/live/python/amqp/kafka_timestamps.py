"""The age of a Kafka record in a queue or stream counts from its arrival, whatever its timestamp."""

import sys
import time

from confluent_kafka import Producer
from region import until
from services.fixtures import TIMEOUT, Server, run_checks
from services.streams import STREAM, Reader, channel_of, drain, length, numbered

HOUR_MS = 3_600_000


def feed(node, queues, hours):
    """Declares the queues, and sends each a record whose timestamp is this far ahead."""
    channel, producer = channel_of(node), Producer({"bootstrap.servers": f"127.0.0.1:{node.ports['kafka']}"})
    for queue, arguments in queues.items():
        channel.queue_declare(queue, durable=True, arguments=arguments)
        producer.produce(queue, b"0", timestamp=int(time.time() * 1000) + hours * HOUR_MS)
    assert producer.flush(TIMEOUT) == 0
    assert all(node.stats(f"persistent://public/default/{queue}")["msgInCounter"] == 1 for queue in queues)
    return channel


def an_old_record_stays(node):
    channel = feed(node, {"old-log": STREAM | {"x-max-age": "1h"}, "old": {"x-message-ttl": HOUR_MS}}, -2)
    assert drain(channel, "old") == [0]
    assert Reader(channel, "old-log", "first").take(1) == numbered([0])


def a_future_record_expires(node):
    channel = feed(node, queues := {"new-log": STREAM | {"x-max-age": "1s"}, "new": {"x-message-ttl": 1000}}, 2)
    until("both have expired", lambda: not any(length(channel, queue) for queue in queues))


if __name__ == "__main__":
    server = Server(sys.argv[1], protocols=("amqp", "kafka"))
    run_checks([an_old_record_stays, a_future_record_expires], [server], server)
