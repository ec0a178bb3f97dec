"""What autoscalers and admin clients read of a topic."""

import re

import pytest
from broker import BATCHED, SHARED, eventually, receive, send_all, send_batch

ISO = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[-+]\d\d:\d\d)")
FRACTIONS = re.compile(r"msgRate.*|msgThroughput.*|.*Rate|averageMsgSize")


def leaves(value, key=""):
    if isinstance(value, dict | list):
        for own, inner in value.items() if isinstance(value, dict) else ((key, item) for item in value):
            yield from leaves(inner, own)
    else:
        yield key, value


@pytest.fixture
def messages(broker, client, topic):
    """Four messages, of which `s` has acknowledged the first and the third, and `idle` none."""
    consumer = client.subscribe(topic, "s", consumer_type=SHARED)
    broker.of(topic, "/subscription/idle", "PUT")
    producer = client.create_producer(topic, batching_enabled=False)
    send_all(producer, "abcd")
    got = receive(consumer, 4)
    consumer.acknowledge(got[0])
    consumer.acknowledge(got[2])
    eventually("both acknowledgements count", lambda: broker.backlog(topic) == 2)
    # This count can fall a moment after the backlog does.
    eventually("two are unacknowledged", lambda: broker.of(topic, "/stats")["subscriptions"]["s"]["unackedMessages"] == 2)
    yield got


def test_only_rates_are_fractions_dates_are_iso_and_nothing_is_null(broker, topic, messages):
    found = [*leaves(broker.of(topic, "/stats")), *leaves(broker.of(topic, "/internalStats"))]
    for key, value in found:
        assert value is not None and isinstance(value, float) == bool(FRACTIONS.fullmatch(key)), (key, value)
    for key in ("connectedSince", "lastAckedTime", "lastConsumedTime", "lastLedgerCreatedTimestamp", "lastLedgerSwitchTimestamp"):
        assert ISO.fullmatch(dict(found)[key]), key


def test_the_earliest_message_of_each_backlog_is_dated_when_asked(broker, topic, messages):
    broker.of(topic, "/subscription/late", "PUT")
    stats = broker.of(topic, "/stats?getEarliestTimeInBacklog=true")
    first, second = (message.publish_timestamp() for message in messages[:2])
    times = {name: own["earliestMsgPublishTimeInBacklog"] for name, own in stats["subscriptions"].items()}
    assert (stats["earliestMsgPublishTimeInBacklogs"], times) == (first, {"idle": first, "s": second, "late": -1})
    assert broker.subscription(topic)["earliestMsgPublishTimeInBacklog"] == 0


def test_clients_and_sizes_are_left_out_when_asked(broker, topic, messages):
    full = broker.of(topic, "/stats")
    assert full["subscriptions"]["idle"]["backlogSize"] == full["storageSize"] > full["subscriptions"]["s"]["backlogSize"] > 0
    bare = broker.of(topic, "/stats?subscriptionBacklogSize=false&excludePublishers=true&excludeConsumers=true")
    own = bare["subscriptions"]["s"]
    assert (bare["publishers"], own["consumers"], own["backlogSize"], own["unackedMessages"]) == ([], [], -1, 2)


def test_cursors_say_how_far_they_have_read(broker, topic, messages):
    inside = broker.of(topic, "/internalStats?metadata=true")
    ledger = messages[0].message_id().ledger_id()
    keys = ("readPosition", "messagesConsumedCounter", "numberOfEntriesSinceFirstNotAckedMessage", "waitingReadOp")
    assert [inside["cursors"]["s"][key] for key in keys] == [f"{ledger}:4", 2, 4, True]
    assert [inside["cursors"]["idle"][key] for key in keys] == [f"{ledger}:0", 0, 1, False]
    assert "ackQuorumSize=1, state=OPEN" in inside["ledgers"][-1]["metadata"]


def test_a_batch_is_one_entry_of_several_messages(broker, client, topic):
    send_batch(client.create_producer(topic, **BATCHED), "abc")
    assert (broker.of(topic, "/internalStats")["entriesAddedCounter"], broker.of(topic, "/stats")["msgInCounter"]) == (1, 3)


def test_partitions_add_up_to_one_producer_and_no_quota(broker, client, topic):
    broker.of(topic, "/partitions", "PUT", 2)
    broker.of(topic, "/subscription/s", "PUT")
    producer = client.create_producer(topic, batching_enabled=False)
    send_all(producer, "abcd")
    stats = broker.of(topic, "/partitioned-stats?perPartition=false")
    assert (len(stats["publishers"]), stats["subscriptions"]["s"]["msgBacklog"]) == (1, 4)
    assert (stats["backlogQuotaLimitTime"], stats["partitions"]) == (-1, {})
