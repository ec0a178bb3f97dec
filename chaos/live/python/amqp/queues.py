"""AMQP queues on real topics: deep backlogs, priorities, retries through kill -9, and an operator who removes a topic."""

import itertools
import sys
from datetime import timedelta

import pika
from pika.exceptions import ChannelClosedByBroker, NackError
from region import until
from services.fixtures import TIMEOUT, Server, amqp_channel, amqp_take, run_checks

TOPICS = "/admin/v2/persistent/public/default"
QUEUES = "/admin/v2/meridian/amqp/public/default/queues"
# Several times a queue's read-ahead.
BACKLOG = 8_000


def declare(channel, name, **arguments):
    arguments = {"x-" + key.replace("_", "-"): value for key, value in arguments.items()}
    return channel.queue_declare(name, durable=True, arguments=arguments).method.message_count


def count(channel, name):
    return channel.queue_declare(name, passive=True).method.message_count


def fill(channel, name, numbers, width=0, priorities=1):
    for number in numbers:
        channel.basic_publish("", name, str(number).ljust(width), pika.BasicProperties(priority=number % priorities))


def consume(channel, name, total):
    """Takes all `total` messages of a queue."""
    messages = channel.consume(name, auto_ack=True, inactivity_timeout=TIMEOUT)
    numbers = [int(body[:10]) for _, _, body in itertools.islice(messages, total)]
    assert count(channel, name) == 0
    channel.cancel()
    return numbers


def has_topic(node, name):
    return f"persistent://public/default/{name}" in node.http("GET", TOPICS)


def a_deep_backlog_is_counted_limited_and_purged(node):
    channel = amqp_channel(node, confirms=False)
    declare(channel, "deep", max_length=BACKLOG)
    fill(channel, "deep", range(BACKLOG + 100))
    assert count(channel, "deep") == BACKLOG
    method, _, body = channel.basic_get("deep")
    assert (body, method.message_count) == (b"100", BACKLOG - 1), (body, method)
    assert channel.queue_purge("deep").method.message_count == BACKLOG - 1
    fill(channel, "deep", [1])
    channel.basic_nack(method.delivery_tag)
    assert consume(channel, "deep", 2) == [100, 1]


def an_idle_queue_releases_its_window(node):
    def read_ahead_bytes():
        lines = node.ask("GET", "/metrics")[1].splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith("meridian_amqp_read_ahead_bytes"))

    channel, leaver = amqp_channel(node, confirms=False), amqp_channel(node)
    declare(channel, "idle")
    fill(channel, "idle", range(3_000))
    leaver.basic_qos(prefetch_count=50)
    leaver.basic_consume("idle", lambda *_: None)
    until("the queue reads ahead for its consumer", lambda: read_ahead_bytes() > 0)
    leaver.connection.close()
    until("the queue releases its window", lambda: read_ahead_bytes() == 0, 2 * TIMEOUT)
    assert count(channel, "idle") == 3_000
    messages = itertools.islice(channel.consume("idle", auto_ack=True, inactivity_timeout=TIMEOUT), 3_000)
    assert [(int(body), method.redelivered) for method, _, body in messages] == [(n, n < 50) for n in range(3_000)]
    channel.cancel()


def messages_that_are_not_due_displace_none(node):
    channel, client = amqp_channel(node, confirms=False), node.client()
    declare(channel, "nearly-full", max_length=4_000)
    fill(channel, "nearly-full", range(3_900))
    assert count(channel, "nearly-full") == 3_900
    producer = client.create_producer("nearly-full", block_if_queue_full=True)
    for _ in range(200):
        producer.send_async(b"0", lambda *_: None, deliver_after=timedelta(hours=1))
    producer.flush()
    client.close()
    declare(channel, "nearly-full", max_length=4_000)
    assert channel.basic_get("nearly-full", auto_ack=True)[2] == b"0"


def batches_are_counted_by_their_messages(node):
    channel, client = amqp_channel(node), node.client()
    producer = client.create_producer("batched", batching_enabled=True, batching_max_publish_delay_ms=60_000)
    declare(channel, "batched")
    for _ in range(BACKLOG // 100):
        for _ in range(100):
            producer.send_async(b"0", lambda *_: None)
        producer.flush()
    client.close()
    fill(channel, "batched", range(5))
    assert count(channel, "batched") == BACKLOG + 5
    assert channel.queue_purge("batched").method.message_count == BACKLOG + 5


def priorities_order_more_messages_than_fit_in_memory(node):
    channel = amqp_channel(node, confirms=False)
    declare(channel, "ranked", max_priority=2)
    fill(channel, "ranked", range(140), width=1 << 20, priorities=3)
    assert count(channel, "ranked") == 140
    assert consume(channel, "ranked", 140) == sorted(range(140), key=lambda number: -(number % 3))
    channel.queue_delete("ranked")


def limits_of_unacknowledged_messages_stop_no_other_consumer(node):
    node.http("PUT", f"{TOPICS}/narrow")
    for scope in ("Consumer", "Subscription"):
        node.http("POST", f"{TOPICS}/narrow/maxUnackedMessagesOn{scope}", 50)
    holder, channel = amqp_channel(node), amqp_channel(node, confirms=False)
    declare(channel, "narrow", max_priority=2)
    fill(channel, "narrow", range(500))
    holder.basic_qos(prefetch_count=200)
    holder.basic_consume("narrow", lambda *_: None)
    assert count(channel, "narrow") == 300
    channel.basic_publish("", "narrow", b"urgent", pika.BasicProperties(priority=1))
    assert [channel.basic_get("narrow", True)[2] for _ in range(2)] == [b"urgent", b"200"]
    assert channel.queue_purge("narrow").method.message_count == 299


def a_get_is_answered_at_the_quota_of_unacknowledged_messages(node):
    tenant = node.http("GET", "/admin/v2/tenants/public")
    node.http("PUT", "/admin/v2/tenants/held", tenant | {"maxUnackedMessagesPerSubscription": 5})
    node.http("PUT", "/admin/v2/namespaces/held/queues")
    channel = amqp_channel(node, "held/queues")
    declare(channel, "held")
    fill(channel, "held", range(20))
    held = [method for method, _, _ in iter(lambda: channel.basic_get("held"), (None, None, None))]
    assert 5 <= len(held) < 20, len(held)
    channel.basic_ack(0, multiple=True)
    assert int(channel.basic_get("held")[2]) == len(held)


def a_get_is_answered_at_a_dispatch_rate(node):
    channel = amqp_channel(node)
    declare(channel, "throttled")
    rate = {"dispatchThrottlingRateInMsg": 2, "dispatchThrottlingRateInByte": -1, "ratePeriodInSecond": 3600}
    node.http("POST", f"{TOPICS}/throttled/dispatchRate", rate)
    fill(channel, "throttled", range(20))
    taken = list(iter(lambda: channel.basic_get("throttled", True)[2], None))
    assert len(taken) < 20, taken
    channel.queue_delete("throttled")


def a_purge_goes_by_position_in_each_partition(node):
    node.http("PUT", f"{TOPICS}/purged/partitions", 2)
    channel, client = amqp_channel(node), node.client()
    declare(channel, "purged")
    producers = [client.create_producer(f"purged-partition-{index}") for index in range(2)]
    for body in (b"-1", b"1"):
        for producer in producers:
            producer.send(body)
            producer.send(body, deliver_after=timedelta(seconds=1))
        if body == b"-1":
            node.http("DELETE", f"{QUEUES}/purged/messages")
    client.close()
    assert consume(channel, "purged", 4) == [1] * 4


def retries_delays_and_limits_survive_a_crash(node):
    channel = amqp_channel(node)
    declare(channel, "work", dead_letter_exchange="", dead_letter_routing_key="wait")
    declare(channel, "wait", dead_letter_exchange="", dead_letter_routing_key="work", message_ttl=500)
    declare(channel, "full", max_length=2, overflow="reject-publish")
    declare(channel, "due")
    channel.exchange_declare("later", "x-delayed-message", durable=True, arguments={"x-delayed-type": "fanout"})
    channel.queue_bind("due", "later")
    temporary = channel.queue_declare("", exclusive=True).method.queue
    channel.exchange_declare("transient", "fanout")
    channel.queue_declare("transient")
    channel.queue_bind("transient", "transient")
    channel.basic_publish("transient", "", b"1")
    fill(channel, "full", range(2))
    fill(channel, "work", range(50))
    channel.basic_publish("later", "", b"delayed", pika.BasicProperties(headers={"x-delay": 1000}))
    for method, _, _ in amqp_take(channel, "work", 50, auto_ack=False):
        channel.basic_reject(method.delivery_tag, requeue=False)
    count(channel, "work")
    node.kill()
    node.start()

    channel, retried = amqp_channel(node), set()
    channel.basic_publish("transient", "", b"2")
    assert consume(channel, "transient", 2) == [1, 2]
    try:
        fill(channel, "full", [2])
        raise AssertionError("a full queue took a message")
    except NackError:
        assert count(channel, "full") == 2
    while len(retried) < 50:
        [(method, properties, body)] = amqp_take(channel, "work", 1, auto_ack=False)
        deaths = [(death["queue"], death["reason"], death["count"]) for death in (properties.headers or {}).get("x-death", [])]
        if deaths:
            assert deaths == [("wait", "expired", 1), ("work", "rejected", 1)], deaths
            retried.add(body)
        else:
            assert method.redelivered
            channel.basic_reject(method.delivery_tag, requeue=False)
    assert amqp_take(channel, "due", 1)[0][2] == b"delayed"
    until("the topic of the exclusive queue is deleted", lambda: not has_topic(node, temporary))


def requests_overtake_publishes_that_a_backlog_quota_holds(node):
    channel, publisher = amqp_channel(node), amqp_channel(node, confirms=False)
    names = ("drained", "dropped")
    for name in names:
        declare(channel, name)
        fill(channel, name, [0], width=5000)
        node.http("POST", f"{TOPICS}/{name}/backlogQuota", {"limitSize": 1000, "policy": "producer_request_hold"})
    sent = []

    def is_held():
        sent.append(len(sent) + 1)
        for name in names:
            fill(publisher, name, sent[-1:])
        return all(node.http("GET", f"{QUEUES}/{name}")["messagesReady"] < len(sent) - 5 for name in names)

    until("the quota holds publishes", is_held)
    received = consume(channel, "drained", len(sent) + 1)
    assert received == [0, *sent], received
    channel.queue_delete("dropped")
    assert declare(channel, "dropped") <= len(sent)


def reaching_a_backlog_quota_doubles_no_publish_in_flight(node):
    for name in ("burst0", "burst1", "burst2"):
        channel, quota, sent = amqp_channel(node, confirms=False), f"{TOPICS}/{name}/backlogQuota", 0
        declare(channel, name)
        node.http("POST", quota, {"limitSize": 1000, "policy": "producer_request_hold"})
        while sent < 30_000 and node.http("GET", f"{QUEUES}/{name}")["messagesReady"] > sent - 1500:
            fill(channel, name, range(sent, sent + 1000))
            sent += 1000
        node.http("DELETE", quota)
        assert consume(channel, name, sent) == list(range(sent))


def skipped_messages_leave_a_queue_and_delayed_ones_keep_it(node):
    channel, client = amqp_channel(node), node.client()
    declare(channel, "skipped")
    fill(channel, "skipped", range(10))
    assert count(channel, "skipped") == 10
    node.http("POST", f"{TOPICS}/skipped/subscription/amqp/skip/7")
    assert count(channel, "skipped") == 3
    assert consume(channel, "skipped", 3) == [7, 8, 9]
    client.create_producer("skipped").send(b"0", deliver_after=timedelta(hours=1))
    client.close()
    try:
        channel.queue_delete("skipped", if_empty=True)
        raise AssertionError("a queue with a delayed message counted as empty")
    except ChannelClosedByBroker as error:
        assert "is not empty" in error.reply_text, error


def a_queue_deletes_only_a_topic_of_its_own(node):
    channel, client = amqp_channel(node), node.client()
    client.subscribe("fed", "audit").close()
    client.create_producer("fed").send(b"0")
    client.close()
    assert (declare(channel, "fed"), declare(channel, "own/1")) == (1, 0)
    for name in ("fed", "own/1"):
        fill(channel, name, [1])
        channel.queue_delete(name)
        assert declare(channel, name) == 0
        fill(channel, name, [2])
        assert consume(channel, name, 1) == [2]
    assert has_topic(node, "own%2F1")
    channel.queue_delete("own/1")
    until("the queue's topic is deleted", lambda: not has_topic(node, "own%2F1"))
    assert node.stats("persistent://public/default/fed")["subscriptions"]["audit"]["msgBacklog"] == 3


def a_retention_keeps_the_topic_of_a_deleted_queue(node):
    channel = amqp_channel(node)
    declare(channel, "retained")
    node.http("POST", f"{TOPICS}/retained/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1})
    fill(channel, "retained", range(3))
    channel.queue_delete("retained")
    assert declare(channel, "retained") == 0
    assert node.http("GET", f"{TOPICS}/retained/internalStats")["numberOfEntries"] == 3
    channel.queue_delete("retained")
    node.http("DELETE", f"{TOPICS}/retained/retention")
    until("the topic is deleted without its retention", lambda: not has_topic(node, "retained"))


def a_queue_starts_with_the_messages_of_a_recreated_topic(node):
    channel, topic = amqp_channel(node), "persistent://public/default/reused"
    for _ in range(2):
        client = node.client()
        client.subscribe(topic, "audit").close()
        client.create_producer(topic).send(b"0")
        client.close()
        assert declare(channel, "reused") == 1
        channel.queue_delete("reused")
        until("the queue's subscription is deleted", lambda: "amqp" not in node.stats(topic)["subscriptions"])
        node.http("DELETE", f"{TOPICS}/reused?force=true")


def an_unload_keeps_a_queue_and_deleting_its_topic_ends_it(node):
    channel = amqp_channel(node)
    declare(channel, "doomed")
    messages = channel.consume("doomed", inactivity_timeout=TIMEOUT)
    for number in range(2):
        node.http("PUT", f"{TOPICS}/doomed/unload")
        fill(channel, "doomed", [number])
        assert int(next(messages)[2]) == number
    assert node.http("GET", f"{QUEUES}/doomed")["messagesUnacknowledged"] == 2
    node.http("DELETE", f"{TOPICS}/doomed?force=true")
    assert next(messages, "cancelled") == "cancelled"
    assert node.ask("GET", f"{QUEUES}/doomed")[0] == 404
    assert declare(channel, "doomed") == 0


CHECKS = [
    an_idle_queue_releases_its_window,
    a_deep_backlog_is_counted_limited_and_purged,
    messages_that_are_not_due_displace_none,
    batches_are_counted_by_their_messages,
    priorities_order_more_messages_than_fit_in_memory,
    limits_of_unacknowledged_messages_stop_no_other_consumer,
    a_get_is_answered_at_the_quota_of_unacknowledged_messages,
    a_get_is_answered_at_a_dispatch_rate,
    a_purge_goes_by_position_in_each_partition,
    retries_delays_and_limits_survive_a_crash,
    requests_overtake_publishes_that_a_backlog_quota_holds,
    reaching_a_backlog_quota_doubles_no_publish_in_flight,
    skipped_messages_leave_a_queue_and_delayed_ones_keep_it,
    a_queue_deletes_only_a_topic_of_its_own,
    a_retention_keeps_the_topic_of_a_deleted_queue,
    a_queue_starts_with_the_messages_of_a_recreated_topic,
    an_unload_keeps_a_queue_and_deleting_its_topic_ends_it,
]

if __name__ == "__main__":
    server = Server(sys.argv[1])
    run_checks(CHECKS, [server], server)
