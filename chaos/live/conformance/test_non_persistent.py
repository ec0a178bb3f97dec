"""Topics whose messages are never stored: who is there gets them, who is not has missed them."""

import itertools
import re

import pulsar
import pytest
from broker import EARLIEST, PATIENCE_MS, eventually, gather, nothing_comes, receive, send_all, texts
from pulsar import ConsumerType

TYPES = {"Exclusive": ConsumerType.Exclusive, "Shared": ConsumerType.Shared,
         "Failover": ConsumerType.Failover, "Key_Shared": ConsumerType.KeyShared}  # fmt: skip


@pytest.fixture
def fleeting(namespace):
    """A topic without storage that does not exist yet."""
    return f"non-persistent://{namespace}/t"


def listed(broker, namespace):
    """Local names of the topics without storage."""
    return {name.rsplit("/", 1)[1] for name in broker.http("GET", f"/admin/v2/non-persistent/{namespace}")}


def producer_of(client, topic, **options):
    return client.create_producer(topic, batching_enabled=False, **options)


# ── Messages


@pytest.mark.parametrize("kind", TYPES)
def test_a_subscription_of_each_type_gets_messages_in_order(client, broker, fleeting, kind):
    consumer = client.subscribe(fleeting, "s", consumer_type=TYPES[kind])
    sent = [str(number) for number in range(20)]
    producer = producer_of(client, fleeting)
    for text in sent:
        producer.send(text.encode(), partition_key="k")
    messages = receive(consumer, len(sent))
    assert texts(messages) == sent
    consumer.acknowledge_cumulative(messages[-1]) if kind in ("Exclusive", "Failover") else consumer.acknowledge(messages[0])
    subscription = broker.of(fleeting, "/stats")["subscriptions"]["s"]
    assert (subscription["type"], subscription["isDurable"], subscription["msgOutCounter"]) == (kind, False, len(sent))


def test_a_message_without_consumers_is_dropped_and_counted(client, broker, fleeting):
    producer = producer_of(client, fleeting)
    send_all(producer, ["lost"] * 5)
    stats = broker.of(fleeting, "/stats")
    assert (stats["msgInCounter"], stats["msgOutCounter"]) == (5, 0)
    assert (stats["storageSize"], stats["backlogSize"]) == (0, 0)
    consumer = client.subscribe(fleeting, "s", initial_position=EARLIEST)
    assert nothing_comes(consumer)
    producer.send(b"seen")
    assert texts(receive(consumer, 1)) == ["seen"]


def test_a_consumer_without_room_misses_the_rest(client, broker, fleeting):
    consumer = client.subscribe(fleeting, "s", receiver_queue_size=2)
    send_all(producer_of(client, fleeting), [str(number) for number in range(10)])
    assert texts(receive(consumer, 2)) == ["0", "1"]
    assert nothing_comes(consumer)
    stats = broker.of(fleeting, "/stats")
    assert (stats["msgInCounter"], stats["subscriptions"]["s"]["msgOutCounter"]) == (10, 2)
    assert stats["subscriptions"]["s"]["msgBacklog"] == 0


def test_ids_name_no_position_in_a_log(client, fleeting):
    consumer = client.subscribe(fleeting, "s")
    ids = send_all(producer_of(client, fleeting), ["one", "two"])
    ids += [message.message_id() for message in receive(consumer, 2)]
    assert {(own.ledger_id(), own.entry_id(), own.partition(), own.batch_index()) for own in ids} == {(0, 0, -1, -1)}


def test_a_batch_arrives_whole_and_in_order(client, broker, fleeting):
    consumer = client.subscribe(fleeting, "s")
    producer = client.create_producer(fleeting, batching_enabled=True, batching_max_publish_delay_ms=100)
    for number in range(5):
        producer.send_async(str(number).encode(), lambda result, message_id: None)
    producer.flush()
    messages = receive(consumer, 5)
    assert texts(messages) == ["0", "1", "2", "3", "4"]
    assert [message.message_id().batch_index() for message in messages] == [0, 1, 2, 3, 4]
    assert broker.of(fleeting, "/stats")["msgInCounter"] == 5


def test_a_message_that_is_given_back_does_not_come_again(client, fleeting):
    consumer = client.subscribe(fleeting, "s", consumer_type=ConsumerType.Shared, negative_ack_redelivery_delay_ms=50)
    producer_of(client, fleeting).send(b"once")
    consumer.negative_acknowledge(receive(consumer, 1)[0])
    assert nothing_comes(consumer)


def test_what_a_lost_consumer_did_not_acknowledge_does_not_come_again(client, broker, fleeting):
    consumer = client.subscribe(fleeting, "s", consumer_type=ConsumerType.Shared)
    producer_of(client, fleeting).send(b"once")
    receive(consumer, 1)
    assert broker.of(fleeting, "/stats")["subscriptions"]["s"]["unackedMessages"] == 0
    consumer.close()
    assert nothing_comes(client.subscribe(fleeting, "s", consumer_type=ConsumerType.Shared))


def test_consumers_of_a_shared_subscription_divide_and_other_subscriptions_get_everything(client, fleeting):
    shared = [client.subscribe(fleeting, "s", consumer_type=ConsumerType.Shared) for _ in range(2)]
    alone = client.subscribe(fleeting, "other")
    sent = [str(number) for number in range(10)]
    send_all(producer_of(client, fleeting), sent)
    assert texts(receive(alone, 10)) == sent
    parts = [texts(receive(consumer, 5)) for consumer in shared]
    assert sorted(parts[0] + parts[1]) == sent


def test_a_key_stays_with_one_consumer(client, fleeting):
    consumers = [client.subscribe(fleeting, "s", consumer_type=ConsumerType.KeyShared) for _ in range(2)]
    producer = producer_of(client, fleeting)
    for number in range(40):
        producer.send(str(number).encode(), partition_key=f"key-{number % 8}")
    got = []
    for consumer in consumers:
        keys = set()
        while True:
            try:
                message = consumer.receive(300)
            except pulsar.Timeout:
                break
            keys.add(message.partition_key())
        got.append(keys)
    assert len(got[0] | got[1]) == 8 and not got[0] & got[1]


def test_the_next_consumer_of_a_failover_subscription_takes_over(client, fleeting):
    """Which one is first follows from the names."""
    consumers = {name: client.subscribe(fleeting, "s", consumer_type=ConsumerType.Failover, consumer_name=name) for name in "ab"}
    producer = producer_of(client, fleeting)
    producer.send(b"one")
    [(first, _)] = gather(consumers.values(), 1)
    consumers.pop(first).close()
    producer.send(b"two")
    [(_, message)] = gather(consumers.values(), 1)
    assert message.data() == b"two"


def test_a_message_for_later_comes_at_once(client, fleeting):
    consumer = client.subscribe(fleeting, "s", consumer_type=ConsumerType.Shared)
    producer_of(client, fleeting).send(b"now", deliver_at=4_000_000_000_000)
    assert texts(receive(consumer, 1)) == ["now"]


# ── Clients


def test_another_consumer_of_an_exclusive_subscription_is_refused(client, fleeting):
    client.subscribe(fleeting, "s")
    for kind in (ConsumerType.Exclusive, ConsumerType.Shared):
        with pytest.raises(pulsar.ConsumerBusy):
            client.subscribe(fleeting, "s", consumer_type=kind)


def test_a_second_producer_of_the_same_name_is_refused(client, fleeting):
    client.create_producer(fleeting, producer_name="n")
    with pytest.raises(pulsar.ProducerBusy):
        client.create_producer(fleeting, producer_name="n")


def test_an_exclusive_producer_is_alone(client, fleeting):
    client.create_producer(fleeting, access_mode=pulsar.ProducerAccessMode.Exclusive)
    with pytest.raises(pulsar.ProducerBusy):
        client.create_producer(fleeting)


def test_a_subscription_ends_with_its_last_consumer(client, broker, fleeting):
    producer = client.create_producer(fleeting)
    for end in (pulsar.Consumer.close, pulsar.Consumer.unsubscribe):
        consumer = client.subscribe(fleeting, "s")
        assert broker.of(fleeting, "/subscriptions") == ["s"]
        end(consumer)
        eventually("the subscription is gone", lambda: broker.of(fleeting, "/subscriptions") == [])
    producer.close()


def test_a_reader_gets_what_is_published_from_now_on(client, fleeting):
    producer = producer_of(client, fleeting)
    producer.send(b"before")
    reader = client.create_reader(fleeting, pulsar.MessageId.earliest)
    producer.send(b"after")
    assert reader.read_next(PATIENCE_MS).data() == b"after"


def test_there_is_no_last_message_and_seeking_changes_nothing(client, fleeting):
    consumer = client.subscribe(fleeting, "s")
    producer = producer_of(client, fleeting)
    producer.send(b"one")
    receive(consumer, 1)
    with pytest.raises(pulsar.PulsarException):
        consumer.get_last_message_id()
    consumer.seek(pulsar.MessageId.earliest)
    assert nothing_comes(consumer)
    producer.send(b"two")
    assert texts(receive(consumer, 1)) == ["two"]


def test_partitions_share_what_is_sent(client, broker, fleeting):
    broker.of(fleeting, "/partitions", "PUT", 3)
    consumer = client.subscribe(fleeting, "s")
    spread = pulsar.PartitionsRoutingMode.RoundRobinDistribution
    ids = send_all(producer_of(client, fleeting, message_routing_mode=spread), ["0", "1", "2", "3", "4", "5"])
    assert sorted(own.partition() for own in ids) == [0, 0, 1, 1, 2, 2]
    assert sorted(texts(receive(consumer, 6))) == ["0", "1", "2", "3", "4", "5"]
    stats = broker.of(fleeting, "/partitioned-stats")
    assert stats["metadata"]["partitions"] == 3
    assert set(stats["partitions"]) == {f"{fleeting}-partition-{index}" for index in range(3)}
    assert (stats["msgInCounter"], stats["subscriptions"]["s"]["msgOutCounter"]) == (6, 6)


def test_a_pattern_finds_them_when_asked_for_them(client, namespace):
    producers = [client.create_producer(f"{domain}://{namespace}/found") for domain in ("persistent", "non-persistent")]
    modes = pulsar.RegexSubscriptionMode
    for mode, found in ((modes.NonPersistentOnly, {"non-persistent"}), (modes.AllTopics, {"persistent", "non-persistent"})):
        pattern = re.compile(f"{namespace}/fo.*")
        consumer = client.subscribe(pattern, f"s-{len(found)}", regex_subscription_mode=mode)
        for producer in producers:
            producer.send(b"x")
        assert {message.topic_name().split(":")[0] for message in receive(consumer, len(found))} == found
        assert nothing_comes(consumer)


# ── The admin API


def test_a_topic_is_created_listed_and_deleted(broker, namespace, fleeting):
    broker.of(fleeting, method="PUT")
    assert broker.ask("PUT", f"/admin/v2/non-persistent/{namespace}/t")[0] == 409
    assert listed(broker, namespace) == {"t"}
    assert broker.http("GET", f"/admin/v2/persistent/{namespace}") == []
    topics = f"/admin/v2/namespaces/{namespace}/topics"
    assert broker.http("GET", topics) == [] == broker.http("GET", f"{topics}?mode=PERSISTENT")
    assert broker.http("GET", f"{topics}?mode=NON_PERSISTENT") == [fleeting] == broker.http("GET", f"{topics}?mode=ALL")
    assert broker.of(fleeting, "/partitions")["partitions"] == 0
    broker.of(fleeting, method="DELETE")
    assert listed(broker, namespace) == set()
    broker.of(fleeting, method="DELETE")  # There is nothing to lose.
    assert broker.ask("GET", f"/admin/v2/non-persistent/{namespace}/t/stats")[0] == 404


def test_a_topic_in_use_is_deleted_by_force_alone(client, broker, fleeting):
    producer = client.create_producer(fleeting)
    path = f"/admin/v2/{fleeting.replace('://', '/')}"
    status, answer = broker.ask("DELETE", path)
    assert status == 412 and answer["reason"]
    assert broker.ask("DELETE", f"{path}?force=true")[0] == 204
    producer.close()


def test_clients_of_an_unloaded_topic_come_back_and_an_idle_one_is_forgotten(client, broker, namespace, fleeting):
    consumer, producer = client.subscribe(fleeting, "s"), producer_of(client, fleeting)
    idle = f"non-persistent://{namespace}/idle"
    broker.of(idle, method="PUT")
    for topic in (fleeting, idle):
        broker.of(topic, "/unload", "PUT")
    eventually("both clients are back", lambda: has_clients(broker, fleeting))
    producer.send(b"after")
    assert texts(receive(consumer, 1)) == ["after"]
    assert listed(broker, namespace) == {"t"}


def has_clients(broker, topic):
    """Whether the topic has a producer, and a consumer with permits. Without permits, it would miss a message."""
    status, stats = broker.ask("GET", f"/admin/v2/{topic.replace('://', '/')}/stats")
    if status != 200 or not stats["publishers"]:
        return False
    consumers = [consumer for subscription in stats["subscriptions"].values() for consumer in subscription["consumers"]]
    return any(consumer["availablePermits"] > 0 for consumer in consumers)


def test_a_partitioned_topic_grows_and_goes(broker, namespace, fleeting):
    path = f"/admin/v2/non-persistent/{namespace}/t"
    broker.http("PUT", f"{path}/partitions", 2)
    assert broker.ask("PUT", f"{path}/partitions", 2)[0] == 409
    assert broker.ask("PUT", path)[0] == 409
    broker.http("POST", f"{path}/partitions", 4)
    assert broker.ask("POST", f"{path}/partitions", 3)[0] == 422
    assert broker.http("GET", f"{path}/partitions")["partitions"] == 4
    assert broker.http("GET", f"/admin/v2/non-persistent/{namespace}/partitioned") == [fleeting]
    broker.http("GET", f"{path}/partitioned-stats")  # Apache Pulsar lists a partition once it was asked for.
    assert listed(broker, namespace) == {f"t-partition-{index}" for index in range(4)}
    assert broker.ask("GET", f"{path}/stats")[0] == 404
    assert broker.ask("DELETE", path)[0] == 409
    broker.http("DELETE", f"{path}/partitions")
    assert broker.ask("GET", f"{path}/partitions")[0] == 404
    assert listed(broker, namespace) == set()


def test_stats_have_the_names_that_tools_read(client, broker, fleeting):
    consumer = client.subscribe(fleeting, "s")
    client.create_producer(fleeting, producer_name="p").send(b"x")
    receive(consumer, 1)
    stats = broker.of(fleeting, "/stats")
    assert (stats["msgInCounter"], stats["msgOutCounter"], stats["replication"]) == (1, 1, {})
    assert stats["bytesInCounter"] == stats["bytesOutCounter"] > 0
    publisher, subscription = stats["publishers"][0], stats["subscriptions"]["s"]
    assert publisher["producerName"] == "p"
    assert subscription["consumers"][0]["msgOutCounter"] == 1
    for part in (stats, publisher, subscription):
        assert isinstance(part["msgDropRate"], float)
    internal = broker.of(fleeting, "/internalStats")
    assert (internal["entriesAddedCounter"], internal["numberOfEntries"], internal["totalSize"]) == (1, 0, 0)
    assert set(internal["cursors"]) == {"s"}


def test_topics_are_listed_by_bundle(broker, namespace):
    names = {f"t{number}" for number in range(8)}
    for name in names:
        broker.of(f"non-persistent://{namespace}/{name}", method="PUT")
    bounds = broker.http("GET", f"/admin/v2/namespaces/{namespace}/bundles")["boundaries"]
    found = []
    for bundle in (f"{lower}_{upper}" for lower, upper in itertools.pairwise(bounds)):
        here = broker.http("GET", f"/admin/v2/non-persistent/{namespace}/{bundle}")
        assert sorted(here) == sorted(broker.http("GET", f"/admin/v2/non-persistent/{namespace}?bundle={bundle}"))
        for topic in here:
            assert broker.http("GET", f"/lookup/v2/topic/{topic.replace('://', '/')}/bundle") == bundle
        found += [topic.rsplit("/", 1)[1] for topic in here]
    assert sorted(found) == sorted(names)
    assert broker.ask("GET", f"/admin/v2/non-persistent/{namespace}/0x1_0x2")[0] == 412


def test_a_lookup_over_http_names_the_broker(broker, fleeting):
    assert broker.http("GET", f"/lookup/v2/topic/{fleeting.replace('://', '/')}")["brokerUrl"] == broker.url


def test_a_subscription_in_use_can_be_deleted(client, broker, fleeting):
    consumer = client.subscribe(fleeting, "s")
    broker.of(fleeting, "/subscription/s", "DELETE")
    assert broker.ask("DELETE", f"/admin/v2/{fleeting.replace('://', '/')}/subscription/none")[0] == 404
    producer = producer_of(client, fleeting)
    eventually("the consumer is back", lambda: has_clients(broker, fleeting))
    producer.send(b"x")
    assert texts(receive(consumer, 1)) == ["x"]


REFUSED = [
    ("GET", "/lastMessageId", None, 405),
    ("GET", "/messageid/1", None, 405),
    ("GET", "/examinemessage", None, 405),
    ("POST", "/terminate", None, 406),
    ("GET", "/properties", None, 406),
    ("PUT", "/properties", {"a": "b"}, 406),
    ("POST", "/trim", None, 405),
    ("DELETE", "/truncate", None, 412),
    ("PUT", "/shadowTopics", ["persistent://public/default/shadow"], 412),
    ("PUT", "/subscription/new", None, 400),
    ("GET", "/subscription/s/position/1", None, 405),
    ("POST", "/subscription/s/expireMessages/1", None, 405),
    ("POST", "/all_subscription/expireMessages/1", None, 405),
    ("GET", "/subscription/s/replicatedSubscriptionStatus", None, 405),
    ("POST", "/subscription/s/replicatedSubscriptionStatus", True, 405),
]


@pytest.mark.parametrize(("method", "rest", "body", "status"), REFUSED, ids=lambda value: str(value))
def test_what_needs_a_log_is_refused(broker, fleeting, method, rest, body, status):
    broker.of(fleeting, method="PUT")
    found, answer = broker.ask(method, f"/admin/v2/{fleeting.replace('://', '/')}{rest}", body)
    assert found == status and answer["reason"]


@pytest.mark.parametrize(("method", "rest"), [
    ("PUT", "/compaction"), ("GET", "/compaction"), ("GET", "/offload"), ("GET", "/ledger/1/entry/1"),
    ("POST", "/subscription/s/skip_all"), ("POST", "/subscription/s/skip/1"), ("POST", "/subscription/s/analyzeBacklog"),
])  # fmt: skip
def test_what_makes_no_sense_without_a_log_fails(client, broker, fleeting, method, rest):
    """Apache Pulsar answers 500 with a stack trace; a reason and a 4xx help more."""
    client.subscribe(fleeting, "s")
    status, answer = broker.ask(method, f"/admin/v2/{fleeting.replace('://', '/')}{rest}")
    assert status >= 400 and answer["reason"]
