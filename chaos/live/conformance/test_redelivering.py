"""What was refused comes again, is counted, and ends in the dead-letter topic."""

import contextlib
import time

import pulsar
from broker import (
    BATCHED,
    EARLIEST,
    PATIENCE_MS,
    SHARED,
    drain,
    eventually,
    nothing_comes,
    receive,
    send_all,
    send_batch,
    texts,
)

SOON = {"negative_ack_redelivery_delay_ms": 100}


def dead_letters(topic, attempts, **more):
    return pulsar.ConsumerDeadLetterPolicy(attempts, f"{topic}-dead", **more)


def test_a_refused_message_comes_again_with_its_count(client, topic):
    consumer = client.subscribe(topic, "s", SHARED, **SOON)
    client.create_producer(topic).send(b"x")
    for attempt in range(4):
        message = consumer.receive(PATIENCE_MS)
        assert (message.data(), message.redelivery_count()) == (b"x", attempt)
        consumer.negative_acknowledge(message)


def test_a_refused_message_waits_as_long_as_the_consumer_said(client, topic):
    consumer = client.subscribe(topic, "s", SHARED, negative_ack_redelivery_delay_ms=700)
    client.create_producer(topic).send(b"x")
    consumer.negative_acknowledge(consumer.receive(PATIENCE_MS))
    refused = time.monotonic()
    consumer.receive(PATIENCE_MS)
    assert time.monotonic() - refused > 0.5


def test_only_the_refused_message_comes_again(client, topic):
    consumer = client.subscribe(topic, "s", SHARED, **SOON)
    send_all(client.create_producer(topic), ["a", "b", "c"])
    _, refused, _ = receive(consumer, 3)
    consumer.negative_acknowledge(refused)
    assert texts(receive(consumer, 1)) == ["b"]
    assert nothing_comes(consumer)


def test_an_exclusive_consumer_gets_everything_unacknowledged_again_in_order(broker, client, topic):
    consumer = client.subscribe(topic, "s")
    send_all(client.create_producer(topic), ["a", "b", "c", "d"])
    consumer.acknowledge(receive(consumer, 4)[0])
    # The client groups acknowledgements, so the request below could overtake this one.
    eventually("the acknowledgement has arrived", lambda: broker.backlog(topic) == 3)
    consumer.redeliver_unacknowledged_messages()
    assert texts(receive(consumer, 3)) == ["b", "c", "d"]


def test_the_count_goes_on_when_another_consumer_takes_over(client, topic):
    consumers = [client.subscribe(topic, "s", SHARED, receiver_queue_size=1, **SOON) for _ in range(2)]

    def next_message():
        """Whoever of them gets it."""
        for consumer in consumers * 100:
            with contextlib.suppress(pulsar.Timeout):
                return consumer, consumer.receive(50)

    client.create_producer(topic).send(b"x")
    consumer, message = next_message()
    consumer.negative_acknowledge(message)
    consumer, message = next_message()
    assert message.redelivery_count() == 1
    consumers.remove(consumer)
    consumer.close()
    assert consumers[0].receive(PATIENCE_MS).redelivery_count() >= 1


def test_a_message_goes_to_the_dead_letters_after_its_last_attempt(client, broker, topic):
    graveyard = client.subscribe(f"{topic}-dead", "g", initial_position=EARLIEST)
    consumer = client.subscribe(topic, "s", SHARED, dead_letter_policy=dead_letters(topic, 2), **SOON)
    producer = client.create_producer(topic)
    producer.send(b"bad", properties={"kind": "poison"})
    counts = []
    for _ in range(3):
        message = consumer.receive(PATIENCE_MS)
        counts.append(message.redelivery_count())
        consumer.negative_acknowledge(message)
    dead = graveyard.receive(PATIENCE_MS)
    assert counts == [0, 1, 2]
    assert dead.data() == b"bad" and dead.properties()["kind"] == "poison"
    assert dead.properties()["REAL_TOPIC"] == topic
    eventually("the topic is free of it", lambda: broker.backlog(topic) == 0)
    producer.send(b"good")
    assert drain(consumer, 1) == ["good"]


def test_a_redelivered_batch_says_which_of_its_messages_are_left(client, broker, topic):
    """So that a client keeps acknowledged ones out of the dead letters: the Java client does, this one does not (3.13.0)."""
    producer = client.create_producer(topic, **BATCHED)
    with broker.raw() as connection:
        connection.ask("subscribe", topic=topic, subscription="s", type=1, consumer_id=1)
        send_batch(producer, ["good", "bad", "fine"])
        connection.send("flow", consumer_id=1, permits=100)
        batch = connection.wait_for("message")["message_id"]
        connection.ask("ack", consumer_id=1, type=0, message_id={**batch, "ack_set": 0b010})
        for count in (1, 2):
            connection.send("redeliver", consumer_id=1, message_ids=[batch])
            again = connection.wait_for("message")
            assert (again["redelivery_count"], again["ack_set"]) == (count, 0b010)


def test_the_dead_letter_topic_has_its_first_subscription_before_its_first_message(client, broker, topic):
    policy = dead_letters(topic, 1, initial_subscription_name="undertaker")
    consumer = client.subscribe(topic, "s", SHARED, dead_letter_policy=policy, **SOON)
    client.create_producer(topic).send(b"bad")
    for message in (consumer.receive(PATIENCE_MS) for _ in range(2)):
        consumer.negative_acknowledge(message)
    eventually("the message is acknowledged", lambda: broker.backlog(topic) == 0)
    assert drain(client.subscribe(f"{topic}-dead", "undertaker"), 1) == ["bad"]


def test_what_others_hold_stays_with_them_when_one_asks_for_redelivery(client, broker, topic):
    one, two = (client.subscribe(topic, "s", SHARED, receiver_queue_size=2) for _ in range(2))
    send_all(client.create_producer(topic), ["a", "b", "c", "d"])
    broker.wait_held(topic, 2, 2)
    mine, theirs = texts(receive(one, 2)), texts(receive(two, 2))
    one.redeliver_unacknowledged_messages()
    assert sorted(texts(receive(one, 2))) == sorted(mine)
    assert nothing_comes(two) and sorted(mine + theirs) == ["a", "b", "c", "d"]


def test_a_stale_request_for_redelivery_does_not_bring_back_what_was_acknowledged(client, broker, topic):
    producer = client.create_producer(topic)
    with broker.raw() as connection:
        connection.ask("subscribe", topic=topic, subscription="s", type=1, consumer_id=1)
        ids = [producer.send(b"x") for _ in range(2)]
        connection.send("flow", consumer_id=1, permits=10)
        first, second = (connection.wait_for("message")["message_id"] for _ in ids)
        connection.ask("ack", consumer_id=1, type=0, message_id=first)
        connection.send("redeliver", consumer_id=1, message_ids=[first, second])
        again = connection.wait_for("message")
        assert (again["message_id"]["entry"], again["redelivery_count"]) == (second["entry"], 1)
        connection.send("redeliver", consumer_id=1, message_ids=[first, second])
        assert connection.wait_for("message")["message_id"]["entry"] == second["entry"]
