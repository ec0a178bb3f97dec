"""Consumers by pattern get a topic that is made later from its first message, whichever node makes it, within two seconds."""

import os
import re
import sys
import time

import pulsar
from cluster import Cluster
from region import Region
from speed_goals import speed_goal

COUNT, SOON = 20, 2
EARLIEST = pulsar.InitialPosition.Earliest


class OftenAsking(pulsar._pulsar.ConsumerConfiguration):
    """Looks for new topics every second: the client's own argument for that has no effect (3.13.0), and this client is told of
    none."""

    def __init__(self):
        super().__init__()
        self.pattern_auto_discovery_period(1)


def publish(region, topic):
    """A producer makes the topic and sends to it at once; answers when it began."""
    client, began = region.client(), time.monotonic()
    producer = client.create_producer(topic)
    for number in range(COUNT):
        producer.send(f"{topic} {number}".encode())
    client.close()
    return began


def check_client(region, maker):
    """The official client, which asks for new topics every second."""
    client = region.client()
    consumer = client.subscribe(re.compile("persistent://public/default/new-.*"), "by-pattern", initial_position=EARLIEST)
    maker.http("PUT", "/admin/v2/persistent/public/default/new-parts/partitions", 3)
    for local in ("new-one", "old", "new-parts"):
        topic = f"persistent://public/default/{local}"
        began = publish(maker, topic)
        if local == "old":
            continue
        got = []
        while len(got) < COUNT:
            message = consumer.receive(10_000)
            consumer.acknowledge(message)
            got.append(message.data().decode())
        took = time.monotonic() - began
        wanted = [f"{topic} {number}" for number in range(COUNT)]
        assert (got if local == "new-one" else sorted(got, key=wanted.index)) == wanted, got
        speed_goal(took < SOON, f"{local} took {took:.2f} s")
        print(f"{local}: {COUNT} messages after {took:.2f} s")
    client.close()


def check_watchers(nodes, owner):
    """Clients that watch, one at each node, are told within a second which topic came or went at its owner."""
    watchers = [node.raw().log_in() for node in nodes]
    for watcher in watchers:
        answer = watcher.ask("watch_topics", watcher_id=1, namespace="public/default", pattern="public/default/seen-.*")
        assert answer[0] == "watch_topics_success" and not answer[1].get("topics"), answer
    for count in range(3):
        topic = f"persistent://public/default/seen-{count}"
        for method, what in (("PUT", "new"), ("DELETE", "deleted")):
            began = time.monotonic()
            owner(topic).http(method, f"/admin/v2/{topic.replace('://', '/')}")
            for watcher in watchers:
                kind, update = watcher.receive()
                assert kind == "watch_topics_update" and update[what] == [topic], (kind, update)
            took = time.monotonic() - began
            speed_goal(took < 1, took)
            print(f"{len(nodes)} told of a {what} topic after {took * 1000:.0f} ms")


def main():
    pulsar._pulsar.ConsumerConfiguration = OftenAsking
    alone = Region(sys.argv[1])
    check_client(alone, alone)
    check_watchers([alone], lambda _: alone)
    alone.stop()
    cluster = Cluster(sys.argv[1])
    one, two, _ = cluster.nodes
    check_client(one, two)
    check_watchers(cluster.nodes, cluster.owner)
    for node in cluster.nodes:
        node.kill()


main()
os._exit(0)
