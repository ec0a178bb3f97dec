"""Qpid Proton on three nodes, while the node with the namespace's service gets `kill -9`."""

import sys

from amqp1.proton_clients import bodies, connect, take_all
from proton import Message
from proton.handlers import MessagingHandler
from proton.reactor import Container, DurableSubscription
from services.fixtures import ThreeNodes, amqp_url, run_checks

COUNT, IN_FLIGHT = 1_000, 50
QUEUE, TOPIC = "orders", "topic://events"


class Publisher(MessagingHandler):
    """Sends each number to both addresses until it is accepted, and never again after that. A consumer settles nothing."""

    def __init__(self, url, victim):
        super().__init__(auto_accept=False)
        self.url, self.victim, self.in_flight = url, victim, {}
        self.unsent = [(number, address) for number in range(COUNT) for address in (QUEUE, TOPIC)]

    def on_start(self, event):
        connection = event.container.connect(self.url)
        self.sender = event.container.create_sender(connection, None)
        event.container.create_receiver(connection, QUEUE)

    def on_sendable(self, _):
        while self.unsent and self.sender.credit > 0 and len(self.in_flight) < IN_FLIGHT:
            number, address = item = self.unsent.pop(0)
            self.in_flight[self.sender.send(Message(number, address=address, durable=True)).tag] = item

    def on_settled(self, event):
        item = self.in_flight.pop(event.delivery.tag, None)
        if item and event.delivery.remote_state != event.delivery.ACCEPTED:
            self.unsent.append(item)
        if len(self.unsent) < COUNT and self.victim.running():
            self.victim.kill()
        self.on_sendable(event)
        if not self.unsent and not self.in_flight:
            event.connection.close()

    def on_disconnected(self, _):
        self.unsent[:0] = self.in_flight.values()
        self.in_flight.clear()


def subscriber(node):
    container = Container()
    container.container_id = "audit"
    return connect(node, container=container)


def accepted_messages_survive(survivor, host):
    Container(Publisher(amqp_url(survivor), host)).run()
    assert not host.running()
    with subscriber(survivor) as connection:
        for messages in (take_all(connection, QUEUE), take_all(connection, TOPIC, name="all", options=DurableSubscription())):
            missing = set(range(COUNT)) - set(bodies(messages))
            assert not missing, sorted(missing)


def prepare(cluster):
    """Creates the durable subscription. Returns the other nodes, and the one with the service."""
    with subscriber(cluster.nodes[0]) as first:
        _subscription = first.create_receiver(TOPIC, name="all", options=DurableSubscription())
    host = cluster.service_host("amqp")
    return [node for node in cluster.nodes if node is not host], host


if __name__ == "__main__":
    survivors, service_host = prepare(ThreeNodes(sys.argv[1]))
    run_checks([accepted_messages_survive], survivors, survivors[0], service_host)
