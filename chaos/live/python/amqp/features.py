"""AMQP 0-9-1 with pika on one node: routing, acknowledgements, queue arguments and RabbitMQ's errors."""

import sys
import time
from datetime import UTC, datetime
from decimal import Decimal

import pytest
from pika import BasicProperties
from pika.exceptions import AMQPConnectionError, ChannelClosedByBroker, NackError, UnroutableError
from region import until
from services.fixtures import TIMEOUT, Server, amqp_channel, amqp_take, run_checks


def fill(channel, queue, bodies=(), arguments=None):
    channel.queue_declare(queue, durable=True, arguments=arguments)
    for body in bodies:
        channel.basic_publish("", queue, body)


def length(channel, queue):
    return channel.queue_declare(queue, passive=True).method.message_count


def drain(channel, queue):
    return "".join(body.decode() for _, _, body in amqp_take(channel, queue, length(channel, queue)))


def consume(channel, queue, **options):
    received = []
    channel.basic_consume(queue, lambda _, *message: received.append(message), **options)
    return received


def wait(channel, what, condition):
    until(what, lambda: channel.connection.process_data_events(0) or condition())


def refused(channel, error, action):
    other = channel.connection.channel()
    with pytest.raises(ChannelClosedByBroker, match=error):
        action(other)
        other.basic_qos()


def exchanges(server):
    channel = amqp_channel(server)
    channel.exchange_declare("entry", "fanout")
    cases = [("direct", "eu.x", "a"), ("fanout", "", "abc"), ("topic", "eu.#", "ab"), ("headers", "", "c")]
    for kind, key, _ in cases:
        fill(channel, kind)
        channel.exchange_declare(kind, kind)
        channel.exchange_bind(kind, "entry")
        channel.queue_bind(kind, kind, key, {"name": "c"} if kind == "headers" else None)
    for key, body in [("eu.x", "a"), ("eu.y.z", "b"), ("us", "c")]:
        channel.basic_publish("entry", key, body, BasicProperties(headers={"name": body}))
    for kind, _, expected in cases:
        assert drain(channel, kind) == expected, kind
    channel.queue_unbind("direct", "direct", "eu.x")
    with pytest.raises(UnroutableError):
        channel.basic_publish("direct", "eu.x", "a", mandatory=True)


def properties(server):
    channel = amqp_channel(server, frame_max=8192)
    fill(channel, "properties")
    headers = {"list": [1, 2**40, None, {"é": True}], "raw": b"\xff", "price": Decimal("-1.5")}
    headers["at"] = datetime(2020, 1, 1, tzinfo=UTC)
    sent = BasicProperties("a/b", "gzip", headers, 2, 3, b"\0\xff", "reply", "600000", "id", 1234, "type", "guest", "app", "c")
    for body in (b"", bytes(range(256)) * 4096):
        channel.basic_publish("", "properties", body, sent)
        _, received, received_body = channel.basic_get("properties", True)
        assert vars(received) == vars(sent), received
        assert received_body == body


def headers_that_fill_a_frame(server):
    channel, client = amqp_channel(server), server.client()
    fill(channel, "small")
    fill(channel, "large", "", {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "small"})
    reader = client.subscribe("large", "audit")
    many = {f"h{number}": number for number in range(9000)}
    for headers in (many, {"text": "\0" * 130_000}, {"raw": b"\xff" * 130_000}, {"table": {"text": "\0" * 130_000}}, {}):
        channel.basic_publish("", "large", b"body", BasicProperties(headers=headers))
        method, received, body = channel.basic_get("large")
        assert (received.headers, body) == (headers, b"body"), list(headers)[:1]
        channel.basic_reject(method.delivery_tag, requeue=False)
        assert amqp_take(channel, "small", 1)[0][1].headers.items() > headers.items(), list(headers)[:1]
    message = reader.receive(TIMEOUT * 1000)
    assert (message.data(), message.properties()["h8999"]) == (b"body", "8999")
    client.close()


def prefetch_and_acknowledgements(server):
    for is_global, held in [(False, 4), (True, 2)]:
        channel = amqp_channel(server)
        fill(channel, "work", "abcdefgh")
        channel.basic_qos(prefetch_count=2, global_qos=is_global)
        consume(channel, "work")
        consume(channel, "work")
        assert length(channel, "work") == 8 - held
        channel.basic_ack(2, multiple=True)
        assert length(channel, "work") == 6 - held
        channel.connection.close()
        channel = amqp_channel(server)
        method, _, body = channel.basic_get("work")
        assert (method.redelivered, body) == (True, b"c")
        channel.basic_reject(method.delivery_tag, requeue=False)
        channel.basic_nack(channel.basic_get("work")[0].delivery_tag)
        assert drain(channel, "work") == "defgh"


def transactions(server):
    channel = amqp_channel(server, confirms=False)
    channel.tx_select()
    fill(channel, "tx", "ab")
    channel.tx_rollback()
    fill(channel, "tx", "cd")
    assert length(channel, "tx") == 0
    channel.tx_commit()
    assert drain(channel, "tx") == "cd"


def retry_through_dead_letters(server):
    channel = amqp_channel(server)
    fill(channel, "jobs", "a", {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "retry"})
    fill(channel, "retry", "", {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "jobs", "x-message-ttl": 20})
    for _ in range(2):
        channel.basic_reject(amqp_take(channel, "jobs", 1, auto_ack=False)[0][0].delivery_tag, requeue=False)
    deaths = amqp_take(channel, "jobs", 1)[0][1].headers["x-death"]
    assert [(each["queue"], each["reason"], each["count"]) for each in deaths] == [
        ("retry", "expired", 2),
        ("jobs", "rejected", 2),
    ]


def maximum_length(server):
    channel = amqp_channel(server)
    fill(channel, "newest", "abcd", {"x-max-length": 2})
    assert drain(channel, "newest") == "cd"
    with pytest.raises(NackError):
        fill(channel, "oldest", "abc", {"x-max-length": 2, "x-overflow": "reject-publish"})
    unconfirmed = channel.connection.channel()
    unconfirmed.basic_publish("", "oldest", "d")
    assert drain(unconfirmed, "oldest") == "ab"


def priorities_and_delays(server):
    channel = amqp_channel(server)
    fill(channel, "ranked", "", {"x-max-priority": 5})
    for priority in (1, 5, 3):
        channel.basic_publish("", "ranked", str(priority), BasicProperties(priority=priority))
    assert drain(channel, "ranked") == "531"
    channel.exchange_declare("later", "x-delayed-message", arguments={"x-delayed-type": "fanout"})
    channel.queue_bind("ranked", "later")
    started = time.time()
    channel.basic_publish("later", "", "a", BasicProperties(headers={"x-delay": 510}))
    assert amqp_take(channel, "ranked", 1)[0][2] == b"a" and time.time() - started >= 0.5


def direct_reply_to(server):
    caller, responder = amqp_channel(server), amqp_channel(server)
    fill(responder, "rpc")
    replies = consume(caller, "amq.rabbitmq.reply-to", auto_ack=True)
    caller.basic_publish("", "rpc", "ping", BasicProperties(reply_to="amq.rabbitmq.reply-to"))
    responder.basic_publish("", amqp_take(responder, "rpc", 1)[0][1].reply_to, "pong")
    wait(caller, "the reply arrives", lambda: [body for _, _, body in replies] == [b"pong"])


def queue_lifetimes(server):
    owner, other = amqp_channel(server), amqp_channel(server)
    exclusive = owner.queue_declare("", exclusive=True).method.queue
    refused(other, "405.*RESOURCE_LOCKED - ", lambda channel: channel.basic_get(exclusive))
    owner.queue_declare("auto", auto_delete=True)
    consume(owner, "auto")
    fill(owner, "deleted")
    consume(owner, "deleted")
    cancelled = []
    owner.add_on_cancel_callback(cancelled.append)
    other.queue_delete("deleted")
    wait(owner, "the consumer is cancelled", lambda: cancelled)
    owner.connection.close()
    refused(other, "404", lambda channel: length(channel, exclusive))
    refused(other, "404", lambda channel: length(channel, "auto"))


def channel_errors(server):
    first = amqp_channel(server)
    fill(first, "strict", "a")
    refused(first, "404.*NOT_FOUND - no exchange", lambda channel: channel.basic_publish("missing", "", ""))
    refused(first, "403.*ACCESS_REFUSED - ", lambda channel: channel.exchange_declare("amq.own"))
    refused(first, "406.*PRECONDITION_FAILED - inequivalent arg", lambda channel: channel.queue_declare("strict"))
    refused(first, "406.*unknown delivery tag 1", lambda channel: channel.basic_ack(1))
    refused(first, "406.*user_id", lambda channel: channel.basic_publish("", "strict", "", BasicProperties(user_id="admin")))
    refused(first, "406.*expiration", lambda channel: channel.basic_publish("", "strict", "", BasicProperties(expiration="-1")))
    assert drain(first, "str\nict") == "a"


def virtual_hosts(server):
    with pytest.raises(AMQPConnectionError, match="530"):
        amqp_channel(server, "shop")
    server.http("PUT", "/admin/v2/namespaces/public/shop")
    fill(amqp_channel(server, "shop"), "own", "a")
    refused(amqp_channel(server), "404", lambda channel: length(channel, "own"))
    assert drain(amqp_channel(server, "/public/shop"), "own") == "a"


if __name__ == "__main__":
    node = Server(sys.argv[1])
    checks = [exchanges, properties, prefetch_and_acknowledgements, transactions, retry_through_dead_letters, maximum_length]
    checks += [headers_that_fill_a_frame, priorities_and_delays, direct_reply_to, queue_lifetimes, channel_errors, virtual_hosts]
    run_checks(checks, [node], node)
