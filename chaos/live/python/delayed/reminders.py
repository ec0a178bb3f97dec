"""60,000 delayed messages hold back nothing that is due. They can be listed, cancelled and rescheduled, and all of that survives
the loss of the topic's owner, a kill of all nodes, and the loss of the region. One far-off message pins no later ledger."""

import os
import sys
import time
from datetime import timedelta

import pulsar
from cluster import Cluster
from region import joined, until

COUNT = 60_000
HOUR_MS = 3_600_000


def now_ms():
    return int(time.time() * 1000)


class Reminders:
    def __init__(self, name):
        self.topic, self.admin = f"persistent://{name}", f"/admin/v2/persistent/{name}"
        self.route = f"{self.admin}/delayedMessages"

    def subscribe(self, client):
        return client.subscribe(
            self.topic, "workers", pulsar.ConsumerType.Shared, initial_position=pulsar.InitialPosition.Earliest
        )

    def schedule(self, client, *texts):
        """Publishes messages that are due in half an hour, in this order."""
        producer, due = client.create_producer(self.topic), now_ms() + HOUR_MS // 2
        for index, text in enumerate(texts):
            producer.send(text.encode(), deliver_at=due + index)
        producer.close()

    def stats(self, server):
        return server.http("GET", f"{self.admin}/stats")["subscriptions"]["workers"]

    def earliest(self, server, count):
        return [message["messageId"] for message in server.http("GET", f"{self.route}?limit={count}")["messages"]]

    def await_total(self, server, total):
        def has_total():
            status, page = server.ask("GET", self.route)
            return status == 200 and page["total"] == total

        until(f"{total} messages are delayed", has_total, 60)


def expect(consumer, text, not_before_ms=0):
    message = consumer.receive(60_000)
    assert message.data().decode() == text, (message.data(), text)
    assert now_ms() >= not_before_ms, f"{text} is {not_before_ms - now_ms()} ms early"
    consumer.acknowledge(message)


def deliver_soon(reminders, server, consumer, message_id, text):
    due = now_ms() + 500
    server.http("PUT", f"{reminders.route}/{message_id}", {"deliverAt": due})
    expect(consumer, text, due)


def publish_many(reminders, client):
    producer, results = client.create_producer(reminders.topic, block_if_queue_full=True, send_timeout_millis=0), []
    for number in range(COUNT):
        due = now_ms() + HOUR_MS + number * 7919 % HOUR_MS
        producer.send_async(b"later", lambda result, _: results.append(result), deliver_at=due)
    producer.send(b"next century", deliver_after=timedelta(days=36_500))
    until("every message has a receipt", lambda: len(results) == COUNT)
    assert set(results) == {pulsar.Result.Ok}, set(results)
    return producer


def many_messages(cluster, client):
    reminders = Reminders("public/default/reminders")
    consumer, producer = reminders.subscribe(client), publish_many(reminders, client)
    producer.send(b"past", deliver_at=1)
    expect(consumer, "past")
    due = now_ms() + 1000
    producer.send(b"soon", deliver_at=due)
    expect(consumer, "soon", due)

    reminders.schedule(client, "cancelled", "first", "second")
    reminders.await_total(cluster.any(), COUNT + 4)
    cancelled, *waiting = reminders.earliest(cluster, 3)
    cluster.http("DELETE", f"{reminders.route}/{cancelled}")
    for text, message_id in zip(("first", "second"), waiting, strict=True):
        delayed = COUNT + (3 if text == "first" else 2)
        until("the rest is acknowledged", lambda delayed=delayed: reminders.stats(cluster)["msgBacklog"] == delayed)
        consumer.close()
        # An unload makes the acknowledgements durable.
        until("the owner unloads", lambda: cluster.owner(reminders.topic).ask("PUT", f"{reminders.admin}/unload")[0] == 204)
        victims = [cluster.owner(reminders.topic)] if text == "first" else cluster.nodes
        for step in ("kill", "launch", "ready"):
            for node in victims:
                getattr(node, step)()
        reminders.await_total(cluster.any(), delayed)
        consumer = reminders.subscribe(client)
        assert reminders.earliest(cluster, 1) == [message_id]
        deliver_soon(reminders, cluster, consumer, message_id, text)
    assert reminders.stats(cluster)["msgDelayed"] == COUNT + 1


def far_off_message(cluster, client):
    reminders = Reminders("public/default/far-off")
    consumer, producer = reminders.subscribe(client), client.create_producer(reminders.topic)
    reminders.schedule(client, "far off")
    for _ in range(40):
        producer.send(b"x" * (256 << 10))
        consumer.acknowledge(consumer.receive(60_000))
    until("later ledgers are freed", lambda: cluster.any().stats(reminders.topic)["storageSize"] < 5 << 20, 60)
    deliver_soon(reminders, cluster, consumer, *reminders.earliest(cluster, 1), "far off")


def lost_region(directory):
    east, west = joined(directory).values()
    reminders, east_client, west_client = Reminders("acme/orders/reminders"), east.client(), west.client()
    consumer = reminders.subscribe(west_client)
    reminders.schedule(east_client, "cancelled", "postponed", "kept")
    reminders.await_total(east, 3)
    cancelled, postponed, _ = reminders.earliest(east, 3)
    later = now_ms() + HOUR_MS
    east.http("PUT", f"{reminders.route}/{postponed}", {"deliverAt": later})
    east.http("DELETE", f"{reminders.route}/{cancelled}")
    until(
        "west has both changes",
        lambda: [one["deliverAt"] for one in west.http("GET", reminders.route)["messages"]][1:] == [later],
    )
    east_client.close()
    east.kill()
    for message_id, text in zip(reminders.earliest(west, 2), ("kept", "postponed"), strict=True):
        deliver_soon(reminders, west, consumer, message_id, text)
    west_client.close()
    west.stop()


def main(directory):
    cluster = Cluster(directory, "local", extra="[topics]\nledger_max_megabytes = 2\n")
    client = cluster.client(operation_timeout_seconds=60)
    many_messages(cluster, client)
    far_off_message(cluster, client)
    client.close()
    cluster.stop()
    lost_region(directory)


if __name__ == "__main__":
    main(sys.argv[1])
    os._exit(0)
