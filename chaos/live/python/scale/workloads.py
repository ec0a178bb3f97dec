"""The workloads of `growth.py`. Each takes a fresh server and a size, and fails if the server does not do the work."""

import contextlib
import http.client
import json
import threading
import time
from collections.abc import Callable
from itertools import chain, cycle, islice, repeat
from typing import NamedTuple

import pipeline
from pipeline import FAILOVER, KEY_SHARED, SHARED, Pipeline, ack, command, flow, send, subscribe
from region import until
from server import Server, admin_path

TOPIC = "persistent://public/default/t"
PATH = admin_path(TOPIC)
SMALL = send(0, b"m" * 16)
# Message ids per acknowledgement command, as clients group them.
ACK_GROUP = 1000


def publish(server: Server, count: int, frame: bytes = SMALL, topic: str = TOPIC) -> Pipeline:
    producer = server.connect()
    producer.create_producers(topic)
    producer.request(repeat(frame, count), "send_receipt")
    return producer


def receive(consumer: Pipeline, count: int) -> None:
    for done in range(0, count, ACK_GROUP):
        permits = min(ACK_GROUP, count - done)
        consumer.write([flow(0, permits)])
        consumer.expect(permits, "message")


def acknowledge(consumer: Pipeline, ids: list[pipeline.MessageId], consumer_id: int = 0) -> None:
    for start in range(0, len(ids), ACK_GROUP):
        consumer.request([ack(consumer_id, ids[start : start + ACK_GROUP])], "ack_response")


def attach(server: Server, name: str = "s", mode: int = FAILOVER, topic: str = TOPIC) -> Pipeline:
    consumer = server.connect()
    consumer.request([subscribe(topic, name, 0, mode)], "success")
    return consumer


def subscription_stats(server: Server, field: str) -> object:
    return server.admin("GET", f"{PATH}/stats")["subscriptions"]["s"][field]


def create_idle_subscriptions(server: Server, count: int) -> None:
    client = server.connect()
    for start in range(0, count, pipeline.WINDOW):
        numbers = range(start, min(count, start + pipeline.WINDOW))
        client.request((subscribe(TOPIC, f"idle-{n}", n) for n in numbers), "success")
        client.request((command("close_consumer", consumer_id=n, request_id=n) for n in numbers), "success")


def key_shared(server: Server, consumers: int) -> None:
    """Consumers join one Key_Shared subscription, receive messages, rejoin at once after an unload, and disconnect."""
    server.begin("join")
    group = server.connect()
    group.request((subscribe(TOPIC, "s", n, KEY_SHARED) for n in range(consumers)), "success")
    group.write(flow(n, 100) for n in range(consumers))
    server.begin("dispatch")
    publish(server, 0).request((send(0, b"m", key=str(n)) for n in range(consumers)), "send_receipt")
    group.expect(consumers, "message")
    server.begin("unload")
    server.admin("PUT", f"{PATH}/unload")
    server.begin("rejoin")
    group.write(subscribe(TOPIC, "s", n, KEY_SHARED) for n in range(consumers))
    group.expect(consumers, "success")
    server.begin("stats")
    subscription_stats(server, "consumers")
    server.begin("leave")
    group.close()
    until("all consumers have left", lambda: not subscription_stats(server, "consumers"), 120)


def idle_subscriptions(server: Server, count: int) -> None:
    """One message at a time goes to one consumer, next to four idle subscriptions per message."""
    create_idle_subscriptions(server, count)
    server.begin("publish")
    consumer, producer = attach(server), publish(server, 1)
    ledger, _ = server.message_ids(TOPIC)[0]
    consumer.write([flow(0, count)])
    for entry in range(count // 4):
        consumer.expect(1, "message")
        consumer.write([ack(0, [(ledger, entry)])])
        producer.request([SMALL], "send_receipt")


def subscription_admin(server: Server, count: int) -> None:
    """Admin requests that concern every subscription of a topic."""
    create_idle_subscriptions(server, count)
    publish(server, 10).close()
    time.sleep(1.1)  # Only messages older than a whole second can be expired.
    requests: list[tuple[str, str, str, object]] = [
        ("stats", "GET", f"{PATH}/stats", None),
        ("list", "GET", f"{PATH}/subscriptions", None),
        ("policy change", "POST", "namespaces/public/default/maxUnackedMessagesPerConsumer", 1000),
        ("expire all", "POST", f"{PATH}/all_subscription/expireMessages/1", None),
        ("unload", "PUT", f"{PATH}/unload", None),
        ("load", "GET", f"{PATH}/lastMessageId", None),
        ("cursor snapshot", "PUT", f"{PATH}/subscription/s", None),
        ("clear backlog", "POST", "namespaces/public/default/clearBacklog", None),
        ("delete", "DELETE", f"{PATH}?force=true", None),
    ]
    for phase, method, path, body in requests:
        server.begin(phase)
        server.admin(method, path, body)


def selector(server: Server, messages: int) -> None:
    """200 LIKE conditions reject messages with a property of 8 KB; only the last message matches."""
    conditions = " OR ".join(f"v LIKE '%xy{n}%'" for n in range(200))
    server.admin("PUT", f"{PATH}/subscription/s", {"properties": {"jms.selector": conditions}})
    rejected = {"payload": "m", "properties": {"v": "xy" * 4000}}
    for _ in range(messages // 100):
        server.region.http("POST", f"/topics/{PATH}", {"messages": [rejected] * 100})
    server.region.http("POST", f"/topics/{PATH}", {"messages": [{"payload": "m", "properties": {"v": "xy7"}}]})
    server.begin("filter")
    receive(attach(server, mode=SHARED), 1)


def catch_up(server: Server, messages: int, partitions: int = 100) -> None:
    """After a restart, a consumer reads and acknowledges 1 KiB messages that were published round-robin."""
    server.admin("PUT", f"{PATH}/partitions", partitions)
    server.admin("PUT", f"{PATH}/subscription/s")
    topics = [f"{TOPIC}-partition-{n}" for n in range(partitions)]
    producer = server.connect()
    producer.create_producers(*topics)
    producer.request(islice(cycle([send(n, bytes(1024)) for n in range(partitions)]), messages), "send_receipt")
    ids = [server.message_ids(topic) for topic in topics]
    server.restart()
    consumer = server.connect()
    consumer.request((subscribe(topic, "s", n) for n, topic in enumerate(topics)), "success")
    consumer.write(flow(n, messages) for n in range(partitions))
    consumer.expect(messages, "message")
    for n in range(partitions):
        acknowledge(consumer, ids[n], n)


def many_partitions(server: Server, partitions: int) -> None:
    """The same with 150 messages per partition."""
    catch_up(server, 150 * partitions, partitions)


def ack_holes(server: Server, holes: int) -> None:
    """Every second message is acknowledged. After a restart the others are delivered again."""
    consumer = attach(server)
    publish(server, 2 * holes)
    ids = server.message_ids(TOPIC)
    server.begin("acknowledge")
    receive(consumer, 2 * holes)
    acknowledge(consumer, ids[1::2])
    server.restart()
    consumer = attach(server)
    assert subscription_stats(server, "msgBacklog") == holes
    server.begin("redeliver")
    receive(consumer, holes)
    server.begin("cursor snapshot")
    acknowledge(consumer, ids[:1])


def large_commands(server: Server, count: int) -> None:
    """One command asks for the redelivery of all messages, and one acknowledges them."""
    server.admin("POST", "namespaces/public/default/maxUnackedMessagesPerConsumer", 0)
    server.admin("POST", "namespaces/public/default/maxUnackedMessagesPerSubscription", 0)
    consumer = attach(server, mode=SHARED)
    publish(server, count)
    ids = server.message_ids(TOPIC)
    receive(consumer, count)
    server.begin("redeliver")
    consumer.write([pipeline.with_ids("redeliver", 2, ids, consumer_id=0)])
    receive(consumer, count)
    server.begin("acknowledge")
    consumer.request([ack(0, ids)], "ack_response")
    assert subscription_stats(server, "msgBacklog") == 0


def compaction(server: Server, keys: int) -> None:
    """A topic is compacted in which each key is written once, and one more key 60 times as often as all of them."""
    server.admin("PUT", "namespaces/public/default/compactionThreshold", 1 << 30)
    once = (send(0, b"m", key=str(n)) for n in range(keys))
    publish(server, 0).request(chain(once, repeat(send(0, b"m", key="hot"), 60 * keys)), "send_receipt")
    server.begin("compact")
    server.admin("PUT", f"{PATH}/compaction")
    until("compaction has finished", lambda: server.admin("GET", f"{PATH}/compaction")["status"] == "SUCCESS", 120)


def avro(fields: list[dict[str, object]], doc: str = "") -> dict[str, str]:
    record = {"type": "record", "name": "Event", "doc": doc, "fields": fields}
    return {"type": "AVRO", "schema": json.dumps(record, separators=(",", ":"))}


def deep_schema(server: Server, depth: int) -> None:
    """Five versions of a schema in which each record type refers to the previous one. 6,500 types nearly fill a schema."""
    names = ["long", *(f"T{n}" for n in range(depth))]
    records = [{"type": "record", "name": names[n + 1], "fields": [{"name": "f", "type": names[n]}]} for n in range(depth)]
    for version in range(5):
        definitions: dict[str, object] = {"name": f"v{version}", "type": ["null", *records], "default": None}
        schema = avro([definitions, {"name": "deepest", "type": names[-1]}])
        status, answer = server.region.ask("POST", "/admin/v2/schemas/public/default/t/schema", schema)
        assert status == 200 or (version > 0 and status < 500), (status, answer)


def large_schemas(server: Server, count: int) -> None:
    """Schemas of 500 KB are uploaded for different topics, beyond the tenant's storage quota of 10 MB."""
    server.create_tenant("acme", maxStoredBytes=10_000_000)
    schema = avro([], "." * 500_000)
    statuses = [server.region.ask("POST", f"/admin/v2/schemas/acme/app/t{n}/schema", schema)[0] for n in range(count)]
    assert statuses[0] == 200 and 400 <= statuses[-1] < 500, statuses


def throttled_bodies(server: Server, uploads: int) -> None:
    """A tenant limited to 1 MB/s posts 4 MB bodies concurrently, while another tenant posts 60 small messages."""
    server.create_tenant("acme", publishRate={"publishThrottlingRateInMsg": -1, "publishThrottlingRateInByte": 1_000_000})
    body = bytes(4_000_000)

    def upload() -> None:
        connection = http.client.HTTPConnection("127.0.0.1", server.region.ports["http"])
        # Most uploads are still waiting when the server is killed.
        with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
            connection.request("POST", "/topics/persistent/acme/app/t", body)
            connection.getresponse()

    for _ in range(uploads):
        threading.Thread(target=upload, daemon=True).start()
    for _ in range(60):
        server.region.http("POST", f"/topics/{PATH}", {"messages": [{"payload": "m"}]})
        time.sleep(0.05)


def pattern_watchers(server: Server, count: int) -> None:
    """A connection watches distinct patterns, of which the server accepts the tenant's share; then topics are created."""
    client = server.connect()
    watches = (
        command("watch_topics", request_id=n, watcher_id=n, namespace="public/default", pattern=f"{TOPIC}{n}-.*")
        for n in range(count)
    )
    client.request(watches, "watch_topics_success", "error")
    server.begin("create topics")
    for n in range(count // 100):
        server.admin("PUT", f"{PATH}{n}-new")
        client.expect(1, "watch_topics_update")


def returning_region(server: Server, messages: int) -> None:
    """A region that was down receives a backlog, the acknowledgements of half of it, and a 100 KB schema per 300 messages."""
    topic = "persistent://acme/app/t"
    west = server.join_second_region("acme")
    consumer = attach(server, topic=topic)
    server.admin("POST", f"{admin_path(topic)}/subscription/s/replicatedSubscriptionStatus", True)

    def backlog_in_west() -> object:
        status, stats = west.ask("GET", f"/admin/v2/{admin_path(topic)}/stats")
        return stats["subscriptions"].get("s", {}).get("msgBacklog") if status == 200 else None

    until("west has the subscription", lambda: backlog_in_west() == 0)
    west.stop()
    publish(server, messages, topic=topic)
    receive(consumer, messages)
    acknowledge(consumer, server.message_ids(topic)[1::2])
    schemas = [f"/admin/v2/schemas/acme/app/t{n}/schema" for n in range(messages // 300)]
    for path in schemas:
        server.region.http("POST", path, avro([], "." * 100_000))
    server.begin("catch up")
    west.start()
    until("west has caught up", lambda: backlog_in_west() == messages // 2, 120)
    until("west has the schemas", lambda: all(west.ask("GET", path)[0] == 200 for path in schemas), 120)


class Workload(NamedTuple):
    run: Callable[[Server, int], None]
    size: int
    unit: str


WORKLOADS = {
    workload.run.__name__.replace("_", "-"): workload
    for workload in (
        Workload(key_shared, 1_000, "consumers"),
        Workload(idle_subscriptions, 4_000, "subscriptions"),
        Workload(subscription_admin, 4_000, "subscriptions"),
        Workload(selector, 1_000, "messages"),
        Workload(catch_up, 15_000, "messages"),
        Workload(many_partitions, 100, "partitions"),
        Workload(ack_holes, 110_000, "holes"),
        Workload(large_commands, 15_000, "ids"),
        Workload(compaction, 1_000, "keys"),
        Workload(deep_schema, 650, "types"),
        Workload(large_schemas, 100, "schemas"),
        Workload(throttled_bodies, 20, "uploads"),
        Workload(pattern_watchers, 1_000, "patterns"),
        Workload(returning_region, 3_000, "messages"),
    )
}
