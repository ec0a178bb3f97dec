"""Policies, streams, consistent hashing and the acknowledgement time-out behave as in RabbitMQ.

With RABBITMQ="AMQP_PORT HTTP_PORT VHOST USER PASSWORD" the same checks run against an empty virtual host of a RabbitMQ on this
machine. It needs the management and consistent-hash plugins.
"""

import json
import os
import sys
import time
from base64 import b64encode
from datetime import UTC, datetime
from urllib.error import HTTPError
from urllib.parse import quote
from urllib.request import Request, urlopen

from pika import BasicProperties
from pika.exceptions import ChannelClosedByBroker, ConnectionClosedByBroker, NackError
from region import until
from services.fixtures import Server, amqp_channel, amqp_take, run_checks
from services.streams import POLICIES, STREAM, Reader, drain, fill, length, numbered

QUORUM = {"x-queue-type": "quorum"}


def policy(name, definition, pattern=None, **fields):
    """Without a definition, deletes it. Returns the status."""
    body = json.dumps({"pattern": pattern or f"^{name}$", "definition": definition, **fields}).encode()
    headers = {"Content-Type": "application/json", "Authorization": "Basic " + b64encode(":".join(LOGIN).encode()).decode()}
    request = Request(f"{URL}/{quote(name, safe='')}", body, headers, method="DELETE" if definition is None else "PUT")
    try:
        return urlopen(request, timeout=30).status
    except HTTPError as error:
        return error.code


def connect(**options):
    return amqp_channel(int(PORT), VHOST, LOGIN, **options)


def declared(queue, arguments=None):
    channel = connect()
    channel.queue_declare(queue, durable=True, arguments=arguments)
    return channel


def kept(queue, arguments=None):
    """What a queue keeps of five messages."""
    channel = declared(queue, arguments)
    for number in range(5):
        try:
            fill(channel, queue, [number])
        except NackError:
            break
    return drain(channel, queue)


def refusal(action, *arguments, **named):
    try:
        action(*arguments, **named)
    except (ChannelClosedByBroker, ConnectionClosedByBroker) as error:
        return error.reply_code
    return None


def only_the_highest_policy_applies_also_to_an_existing_queue():
    channel = declared("a/ü b")
    fill(channel, "a/ü b", range(5))
    policy("low/ü x", {"max-length": 2}, r"^(?!amq\.)a/")
    until("the queue shrinks", lambda: length(channel, "a/ü b") == 2)
    assert drain(channel, "a/ü b") == [3, 4]
    policy("high", {"max-length-bytes": 3}, "ü", priority=1)
    assert kept("a/ü b") == [2, 3, 4]
    policy("high", None)
    assert kept("a/ü b") == [3, 4]
    policy("low/ü x", None)
    assert len(kept("a/ü b")) == 5


def arguments_and_policies_combine():
    policy("both", {"max-length": 2, "overflow": "reject-publish"}, "^both")
    assert kept("both.lower", {"x-max-length": 1}) == [0]
    assert kept("both.higher", {"x-max-length": 3}) == [0, 1]
    assert kept("both.classic", {"x-overflow": "drop-head"}) == [3, 4]
    assert kept("both.quorum", QUORUM | {"x-overflow": "drop-head"})[:2] == [0, 1]


def a_policy_matches_only_types_that_take_all_its_keys():
    policy("typed", {"max-length": 1, "delivery-limit": 5}, "^typed", priority=1)
    policy("untyped", {"max-length": 2}, "^typed", **{"apply-to": "classic_queues"})
    assert (kept("typed.classic"), kept("typed.quorum", QUORUM)) == ([3, 4], [4])


def dead_letters_and_expiry():
    channel = declared("dead")
    declared("own")
    fill(declared("ttl.earlier"), "ttl.earlier", [0])
    route = {"dead-letter-exchange": "", "dead-letter-routing-key": "dead"}
    policy("ttl", route | {"message-ttl": 50}, "^ttl")
    fill(declared("ttl.policy"), "ttl.policy", [1])
    fill(declared("ttl.own", {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "own"}), "ttl.own", [2])
    assert [amqp_take(channel, queue, 1)[0][2] for queue in ("dead", "own")] == [b"1", b"2"]
    assert drain(channel, "ttl.earlier") == [0]
    policy("poison", route | {"delivery-limit": 1})
    fill(declared("poison", QUORUM | {"x-delivery-limit": -1}), "poison", [3])
    for _ in range(2):
        channel.basic_reject(amqp_take(channel, "poison", 1, auto_ack=False)[0][0].delivery_tag)
    assert amqp_take(channel, "dead", 1)[0][1].headers["x-first-death-reason"] == "delivery_limit"
    policy("own", {"expires": 100})
    until("the queue expires", lambda: refusal(channel.queue_bind, "own", "amq.direct") == 404)


def alternate_exchange():
    channel = declared("unrouted")
    channel.queue_bind("unrouted", "amq.fanout")
    channel.exchange_declare("ae.old")
    policy("ae", {"alternate-exchange": "amq.fanout"}, "^ae")
    channel.exchange_declare("ae.new")
    channel.exchange_declare("ae.own", arguments={"alternate-exchange": "amq.topic"})
    for number, exchange in enumerate(("ae.old", "ae.new", "ae.own")):
        channel.basic_publish(exchange, "", str(number))
    assert drain(channel, "unrouted") == [0, 1]


def acknowledgement_time_out():
    policy("slow", {"consumer-timeout": 200})
    channel = declared("slow", QUORUM)
    fill(channel, "slow", [1])
    channel.basic_consume("slow", lambda *_: None)
    # RabbitMQ checks once a minute.
    channel.connection.call_later(70, channel.stop_consuming)
    assert refusal(channel.start_consuming) == 406
    assert amqp_take(connect(), "slow", 1)[0][0].redelivered


def invalid_policies():
    for definition in ({}, {"nope": 1}, {"message-ttl": -1}, {"expires": 0}, {"max-length": "1"}, {"overflow": "x"}):
        assert policy("bad", definition) == 400, definition
    for fields in ({"pattern": "("}, {"apply-to": "topics"}, {"priority": "high"}):
        assert policy("bad", {"max-length": 1}, **fields) == 400, fields
    assert policy("bad", None) == 404


def consistent_hash():
    for name, arguments in (("key", {}), ("header", {"hash-header": "h"}), ("id", {"hash-property": "message_id"})):
        channel = connect(confirms=False)
        channel.exchange_declare(name, "x-consistent-hash", arguments=arguments)
        for weight in "14":
            declared(name + weight).queue_bind(name + weight, name, weight)
        for text in map(str, [*range(100)] * 2):
            value = dict.fromkeys(("key", "header", "id"), "same") | {name: text}
            channel.basic_publish(
                name, value["key"], text, BasicProperties(headers={"h": value["header"]}, message_id=value["id"])
            )
        until("all arrive", lambda own=channel, name=name: length(own, f"{name}1") + length(own, f"{name}4") == 200)
        light, heavy = (drain(channel, name + weight) for weight in "14")
        assert len(light + heavy) == 200 and 16 < len(light) < 70 and not set(light) & set(heavy), (name, light, heavy)
    for weight in ("0", "heavy"):
        assert refusal(connect().queue_bind, "key1", "key", weight) == 406
    for arguments in ({"hash-property": "type"}, {"hash-property": "timestamp", "hash-header": "h"}):
        assert refusal(connect().exchange_declare, "bad", "x-consistent-hash", arguments=arguments) == 406


def stream_offsets():
    channel = declared("log", STREAM | {"x-max-age": "1D", "x-stream-max-segment-size-bytes": 1 << 20})
    readers = [(start, Reader(channel, "log", start), 0) for start in ("first", "last", "next", 0)]
    fill(channel, "log", range(5))
    second = int(time.time()) + 1
    until("the next second", lambda: time.time() > second + 0.05)
    fill(channel, "log", range(5, 10))
    starts = {"first": 0, "last": 9, "next": 10, None: 10, 3: 3, 10: 10, "1h": 0, datetime.fromtimestamp(second, UTC): 5}
    readers += [(start, Reader(channel, "log", start, prefetch=2), first) for start, first in (starts | {11: 11}).items()]
    fill(channel, "log", [10, 11])
    for start, reader, first in readers:
        assert reader.take(12 - first) == numbered(range(first, 12)), start
    until("the stream keeps all", lambda: length(channel, "log") == 12)
    channel.queue_delete("log")
    fill(declared("log", STREAM), "log", [0])
    assert Reader(channel, "log", "first").take(1) == numbered([0])


def stream_filters():
    channel = declared("sales", STREAM)
    for number, value in enumerate(["eu", "us", None, "asia", "eu"]):
        channel.basic_publish("", "sales", str(number), BasicProperties(headers=value and {"x-stream-filter-value": value}))
    for values, unfiltered, expected in (("eu", False, [0, 4]), (["us", "asia"], False, [1, 3]), ("asia", True, [2, 3])):
        arguments = {"x-stream-filter": values, "x-stream-match-unfiltered": unfiltered}
        assert Reader(channel, "sales", "first", 1, arguments).take(2) == numbered(expected), arguments


def stream_refusals():
    for arguments in ({"x-message-ttl": 1}, {"x-max-length": 1}, {"x-max-age": "1 week"}, {"x-dead-letter-exchange": "x"}):
        assert refusal(declared, "bad", STREAM | arguments) == 406, arguments
    assert refusal(connect().queue_declare, "bad", arguments=STREAM) == 406
    assert refusal(Reader, declared("strict", STREAM), "strict", "first", prefetch=0) == 406
    assert refusal(declared, "strict", STREAM | {"x-max-age": "1h"}) == 406
    # RabbitMQ closes the whole connection.
    assert refusal(Reader, connect(), "strict", "middle") == (406 if NODES else 541)
    for action in (connect().basic_get, connect().queue_purge):
        assert refusal(action, "strict") == (406 if NODES else 540)


if __name__ == "__main__":
    if rabbitmq := os.environ.get("RABBITMQ"):
        PORT, http, VHOST, *LOGIN = rabbitmq.split()
        NODES, URL = [], f"http://127.0.0.1:{http}/api/policies/{quote(VHOST, safe='')}"
    else:
        NODES, VHOST, LOGIN = [Server(sys.argv[1])], "/", ("guest", "guest")
        PORT, URL = NODES[0].ports["amqp"], f"http://127.0.0.1:{NODES[0].ports['http']}{POLICIES}"
    checks = [only_the_highest_policy_applies_also_to_an_existing_queue, arguments_and_policies_combine]
    checks += [a_policy_matches_only_types_that_take_all_its_keys, dead_letters_and_expiry, alternate_exchange]
    checks += [acknowledgement_time_out, invalid_policies, consistent_hash, stream_offsets, stream_filters, stream_refusals]
    run_checks(checks, NODES)
