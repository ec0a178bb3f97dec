"""Blocking Qpid Proton clients."""

from contextlib import closing

from proton import Message
from proton.utils import BlockingConnection
from services.fixtures import TIMEOUT, amqp_url


def connect(target, **options):
    return closing(BlockingConnection(amqp_url(target), timeout=TIMEOUT, **options))


def send(connection, address, *messages):
    """Each is a `Message` or a body."""
    with closing(connection.create_sender(address)) as sender:
        for message in messages:
            sender.send(message if isinstance(message, Message) else Message(message))


def drain(receiver):
    """Accepts and returns all messages that the broker has for a receiver without prefetch."""
    receiver.link.drain(100_000)
    receiver.connection.wait(lambda: receiver.link.credit == 0)
    messages = [receiver.fetcher.pop() for _ in range(receiver.fetcher.has_message)]
    while receiver.fetcher.unsettled:
        receiver.accept()
    return messages


def take_all(connection, address, **options):
    with closing(connection.create_receiver(address, credit=0, **options)) as receiver:
        return drain(receiver)


def bodies(messages):
    return [message.body for message in messages]


def send_encoded(sender, encoded):
    """Sends any bytes as a message, and returns the delivery once it is settled."""
    delivery = sender.link.delivery(sender.link.delivery_tag())
    sender.link.stream(encoded)
    sender.link.advance()
    sender.connection.wait(lambda: delivery.settled)
    return delivery
