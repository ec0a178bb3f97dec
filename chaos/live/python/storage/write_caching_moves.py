"""A message whose source is forgotten after its receipt is never cached. The first cached entry would raise the data format."""

import json
import sys
from contextlib import contextmanager
from pathlib import Path

import pika
from region import drain, run, until
from services.fixtures import Mqtt, Server, amqp_channel, amqp_take, run_checks
from wire import payload

POLICY = "/admin/v2/namespaces/public/default/writeCaching"
TOPIC = "persistent://public/default/out"
# A log's first entry is never cached.
COUNT = 3


def has_cached(node):
    return json.loads(next(Path(node.folder).rglob("format.json")).read_text())["format"] >= 17


def start(name, *flags):
    nodes.append(Server(sys.argv[1], name, *flags))
    return nodes[-1]


@contextmanager
def never_caching(name):
    node = start(name, "--write-caching")
    yield node
    assert not has_cached(node)
    producer = node.client().create_producer(TOPIC)
    until("an ordinary message is cached", lambda: producer.send(b"ordinary") and has_cached(node))
    nodes.pop().kill()


def worker():
    with never_caching("worker") as node, node.raw() as connection:
        connection.send("connect", client_version="Meridian-Worker-v0.1.0", protocol_version=21)
        connection.wait_for("connected")
        connection.ask("producer", topic=TOPIC, producer_id=1)
        for number in range(COUNT):
            connection.send("send", payload(b"result", number), producer_id=1, sequence_id=number)
            connection.wait_for("send_receipt")


def applications():
    with never_caching("applications") as node:
        client = node.client()
        for _ in range(COUNT):
            client.create_producer(TOPIC, properties={"meridian.fsync": "true"}).send(b"result")
            client.create_producer(TOPIC).send(b"dead letter", {"REAL_TOPIC": "in"})


def qos_2():
    with never_caching("qos") as node, Mqtt(node) as client:
        for _ in range(COUNT):
            assert not client.publish("out", b"once", qos=2).is_failure


def wills():
    with never_caching("wills") as node, Mqtt(node) as subscriber:
        subscriber.subscribe("out")
        for _ in range(COUNT):
            client = Mqtt(node, prepare=lambda paho: paho.will_set("out", b"gone", qos=1)).paho
            client.loop_stop()
            client.socket().close()
        subscriber.take(COUNT)


def commits():
    with never_caching("commits") as node:
        channel = amqp_channel(node, confirms=False)
        channel.queue_declare("out", durable=True)
        channel.tx_select()
        for _ in range(COUNT):
            channel.basic_publish("", "out", b"result")
            channel.tx_commit()


def delayed():
    node = start("delayed")
    channel = amqp_channel(node)
    channel.exchange_declare("later", "x-delayed-message", arguments={"x-delayed-type": "fanout"})
    channel.queue_declare("out", durable=True)
    channel.queue_bind("out", "later")
    for _ in range(COUNT):
        channel.basic_publish("later", "", b"due", pika.BasicProperties(headers={"x-delay": 1500}))
    node.http("POST", POLICY, True)
    amqp_take(channel, "out", COUNT)
    assert not has_cached(node)
    until("a confirmed publish is cached", lambda: channel.basic_publish("", "out", b"ordinary") or has_cached(node))


def backup_and_restore():
    """The backup has every acknowledged message, and the policy."""
    config, repository = Path(sys.argv[1]) / "slow.toml", str(Path(sys.argv[1]) / "backups")
    config.write_text("[storage]\nfsync_interval_ms = 1000\n")
    source, target = start("source", f"--config={config}"), start("target", "--write-caching")
    source.http("POST", POLICY, True)
    client, texts = source.client(), [str(number) for number in range(100)]
    consumer, producer = client.subscribe(TOPIC, "half"), client.create_producer(TOPIC)
    for text in texts[:50]:
        producer.send(text.encode())
        consumer.acknowledge(consumer.receive(20_000))
    consumer.close()
    for text in texts[50:]:
        producer.send(text.encode())
    for node, command in ((source, ("backup", "--to")), (target, ("restore", "--from"))):
        urls = (
            f"--service-url=pulsar://{node.host}:{node.ports['pulsar']}",
            f"--admin-url=http://{node.host}:{node.ports['http']}",
        )
        code, out, error = run(*command, repository, *urls)
        assert code == 0, out + error
    assert has_cached(source) and not has_cached(target)
    target.kill()
    target.start()
    assert target.http("GET", POLICY) is True
    client = target.client()
    assert drain(client, TOPIC, len(texts)) == texts
    assert client.subscribe(TOPIC, "half").receive(20_000).data() == b"50"
    producer = client.create_producer(TOPIC)
    until("the restored topic caches", lambda: producer.send(b"new") and has_cached(target))


if __name__ == "__main__":
    nodes = []
    run_checks([worker, applications, qos_2, wills, commits, delayed, backup_and_restore], nodes)
