"""Importing this starts a real RabbitMQ, and three nodes with authentication."""

import shutil
import sys
from urllib.parse import quote

from certificates import SERVER, Authority
from migrate.fixture import FOLDER, Migration
from migrate.rabbitmq_server import PASSWORD, PATH, USER, RabbitMQ
from pika import BasicProperties
from security.acl_fixtures import token_of
from services.fixtures import ThreeNodes, amqp_channel
from tokens import Keys

MOVE = "--move-messages"
QUORUM, STREAM = {"x-queue-type": "quorum", "x-delivery-limit": -1}, {"x-queue-type": "stream"}


class Host:
    """A virtual host in the source, and its namespace in the target."""

    def __init__(self, name):
        rabbit.http("PUT", "vhosts", name)
        self.name, self.source, self.path = name, rabbit.channel(name), f"/admin/v2/meridian/amqp/public/{name}"
        self.url = f"amqp://{USER}:{quote(PASSWORD, safe='')}@127.0.0.1:{rabbit.ports['amqp']}/{name}"
        self.migration = migration(self.url)

    def fill(self, queue, bodies, arguments=None, **flags):
        self.source.queue_declare(queue, durable=True, arguments=arguments, **flags)
        channel, persistent = self.source.connection.channel(), BasicProperties(delivery_mode=2)
        for body in bodies[:-1]:
            channel.basic_publish("", queue, body, persistent)
        channel.confirm_delivery()
        for body in bodies[-1:]:
            channel.basic_publish("", queue, body, persistent)

    def left(self, queue):
        return self.source.queue_declare(queue, passive=True).method.message_count

    def target(self):
        return amqp_channel(cluster.nodes[0], self.name, ("admin", f"token:{token}"))

    def received(self, queue, **arguments):
        return read(self.target(), queue, arguments)

    def bodies(self, queue, **arguments):
        return [message[-1] for message in self.received(queue, **arguments)]

    def has_statistics(self):
        return all("effective_policy_definition" in queue for queue in rabbit.http("GET", "queues", self.name))


def migration(url, admin=None):
    admin = admin or f"http://127.0.0.1:{rabbit.ports['http']}"
    return Migration(cluster.nodes, f"--from={url}", f"--from-admin={admin}", f"--auth-token=token:{token}")


def numbers(count, first=0):
    return [b"%d" % number for number in range(first, first + count)]


def read(channel, queue, arguments=None):
    count, messages = channel.queue_declare(queue, passive=True).method.message_count, []
    channel.basic_qos(prefetch_count=1000)
    deliveries = channel.consume(queue, arguments=arguments, inactivity_timeout=60)
    for _ in range(count):
        method, properties, body = next(deliveries)
        messages.append((method.exchange, method.routing_key, vars(properties), body))
        if len(messages) % 250 == 0 or len(messages) == count:
            channel.basic_ack(method.delivery_tag, multiple=True)
    channel.connection.close()
    return messages


if not shutil.which("rabbitmq-server", path=PATH):
    print("NOT RUN: needs RabbitMQ; run .ci/rabbitmq")
    sys.exit()
authority, keys = Authority(FOLDER), Keys(FOLDER, "secret")
certificate, key = authority.issue("rabbit", SERVER)
rabbit = RabbitMQ(FOLDER / "rabbitmq", {"cacertfile": authority.certificate, "certfile": certificate, "keyfile": key})
cluster, token = ThreeNodes(FOLDER, extra=keys.config(FOLDER / "auth.toml").read_text()), token_of(keys, "admin")
for node in cluster.nodes:
    node.token = token
