"""On three nodes, every confirmed AMQP message is delivered while the service's host and a queue's owner are killed."""

import itertools
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from pika.adapters.utils.connection_workflow import AMQPConnectorException
from pika.exceptions import AMQPConnectionError, NackError
from region import until
from services.fixtures import ThreeNodes, amqp_channel, run_checks


class Load:
    """The clients reconnect to the next node, and never declare anything again."""

    def __init__(self, nodes):
        self.nodes, self.stop, self.numbers = nodes, threading.Event(), itertools.count()
        self.confirmed, self.received = [], {}
        self.pool, self.tasks = ThreadPoolExecutor(), []

    def start(self, client, *arguments):
        def reconnect():
            nodes = itertools.cycle(self.nodes)
            while not self.stop.wait(0.05):
                # The second is a handshake that times out during a takeover.
                with suppress(AMQPConnectionError, AMQPConnectorException):
                    client(amqp_channel(next(nodes)), *arguments)

        self.tasks.append(self.pool.submit(reconnect))

    def publish(self, channel):
        while not self.stop.wait(0.005):
            number = next(self.numbers)
            with suppress(NackError):
                channel.basic_publish("orders", "eu.new", str(number), mandatory=True)
                self.confirmed.append(number)

    def consume(self, channel, queue):
        channel.basic_qos(prefetch_count=50)
        for method, _, body in channel.consume(queue):
            self.received.setdefault(queue, set()).add(int(body))
            channel.basic_ack(method.delivery_tag)

    def wait(self, what, condition):
        until(what, lambda: all(not task.done() or task.result() for task in self.tasks) and condition(), 60)

    def await_progress(self, queue, when):
        target = len(self.confirmed) + 30
        self.wait(f"publishes are confirmed {when}", lambda: len(self.confirmed) >= target)
        expected = set(self.confirmed)
        self.wait(f"{queue} delivers every confirmed message {when}", lambda: expected <= self.received.get(queue, set()))


def kills(cluster):
    channel = amqp_channel(cluster.nodes[0])
    channel.exchange_declare("orders", "topic", durable=True)
    queues = ["live", "backlog", "audit", "archive"]
    for queue in queues:
        channel.queue_declare(queue, durable=True)
        channel.queue_bind(queue, "orders", "eu.*")
    load = Load(cluster.nodes)
    load.start(load.publish)
    load.start(load.consume, "live")
    load.await_progress("live", "at the start")
    for role in ("queue's owner", "host"):
        victim = host = cluster.service_host("amqp")
        if role != "host":
            owners = (cluster.owner(f"persistent://public/default/{queue}") for queue in queues)
            victim = next((owner for owner in owners if owner is not host), host)
        victim.kill()
        load.await_progress("live", f"without the {role}")
        victim.start()
    for queue in queues[1:]:
        load.start(load.consume, queue)
        load.await_progress(queue, "at the end")
    load.stop.set()


if __name__ == "__main__":
    three = ThreeNodes(sys.argv[1])
    run_checks([kills], three.nodes, three)
