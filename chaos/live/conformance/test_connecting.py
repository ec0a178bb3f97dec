"""How a client finds its broker, keeps to it, and leaves."""

import asyncio
import os
import signal
import subprocess
import sys

import pulsar
import pytest
from broker import EARLIEST, PATIENCE_MS, QUIET, drain, eventually, receive, send_all
from pulsar.asyncio import Client as AsyncClient
from wire import SERVICE_NOT_READY


@pytest.fixture
def over_http(broker):
    """A client that asks for topics over HTTP and speaks the protocol only with their broker."""
    client = pulsar.Client(broker.http_url, logger=QUIET)
    yield client
    client.close()


def test_a_client_may_look_topics_up_over_http(over_http, topic):
    consumer = over_http.subscribe(topic, "s")
    over_http.create_producer(topic).send(b"x")
    assert drain(consumer, 1) == ["x"]


def test_a_client_finds_partitions_over_http(over_http, broker, topic):
    broker.of(topic, "/partitions", "PUT", 3)
    consumer = over_http.subscribe(topic, "s")
    send_all(over_http.create_producer(topic), ["a", "b", "c"])
    assert sorted(drain(consumer, 3)) == ["a", "b", "c"]


def test_a_client_with_several_addresses_needs_one_that_answers(broker, topic):
    address = broker.url.removeprefix("pulsar://")
    client = pulsar.Client(f"pulsar://127.0.0.1:1,{address}", logger=QUIET)
    assert client.create_producer(topic).send(b"x")
    client.close()


def test_a_listener_that_is_not_there_is_refused_by_its_name(broker, topic):
    with broker.raw() as connection:
        _, answer = connection.ask("lookup", topic=topic, listener="elsewhere")
        assert answer["error"] == SERVICE_NOT_READY and "elsewhere" in answer["message"]


def test_many_producers_and_consumers_share_a_connection(client, topic):
    topics = [f"{topic}-{number}" for number in range(30)]
    consumers = [client.subscribe(one, "s") for one in topics]
    producers = [client.create_producer(one) for one in topics]
    for one, producer in zip(topics, producers, strict=True):
        producer.send_async(one.encode(), None)
    assert [drain(consumer, 1) for consumer in consumers] == [[one] for one in topics]


def test_a_closed_client_leaves_nobody_behind(broker, topic):
    client = broker.client()
    # Keep the objects: the client does not wait for the close of those that were garbage-collected.
    _handles = client.subscribe(topic, "s"), client.create_producer(topic)
    client.close()
    stats = broker.of(topic, "/stats")
    assert stats["publishers"] == [] and stats["subscriptions"]["s"]["consumers"] == []
    with pytest.raises(pulsar.PulsarException):
        client.create_producer(topic)


def test_a_client_that_was_killed_leaves_its_messages_to_the_next(client, broker, topic):
    client.create_producer(topic)
    script = f"""
import pulsar
consumer = pulsar.Client({broker.url!r}).subscribe({topic!r}, "s")
print("here", flush=True)
consumer.receive()
print("got", flush=True)
consumer.receive()
"""
    victim = subprocess.Popen([sys.executable, "-c", script], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    wait_line(victim, "here")
    client.create_producer(topic).send(b"x")
    wait_line(victim, "got")
    os.kill(victim.pid, signal.SIGKILL)
    victim.wait()
    consumer = eventually("the place is free", lambda: subscribed(client, topic))
    assert drain(consumer, 1) == ["x"]


def wait_line(process, word):
    """The client's own log shares its output."""
    for line in process.stdout:
        if line.strip() == word:
            return
    pytest.fail(f"the client ended before it said {word!r}")


def subscribed(client, topic):
    try:
        return client.subscribe(topic, "s")
    except pulsar.ConsumerBusy:
        return None


def test_clients_know_whether_they_are_connected(client, topic):
    producer, consumer = client.create_producer(topic), client.subscribe(topic, "s")
    reader = client.create_reader(topic, pulsar.MessageId.earliest)
    assert producer.is_connected() and consumer.is_connected() and reader.is_connected()
    producer.close()
    assert not producer.is_connected()


def test_coroutines_publish_and_consume(broker, topic):
    async def talk():
        client = AsyncClient(broker.url, logger=QUIET)
        consumer = await client.subscribe(topic, "s", initial_position=EARLIEST)
        producer = await client.create_producer(topic)
        await asyncio.gather(*(producer.send(str(number).encode()) for number in range(10)))
        got = []
        for _ in range(10):
            message = await consumer.receive()
            await consumer.acknowledge(message)
            got.append(int(message.data()))
        await client.close()
        return got

    assert sorted(asyncio.run(talk())) == list(range(10))


def test_the_stats_name_the_client_and_its_address(client, broker, topic):
    client.create_producer(topic, properties={"team": "blue"})
    (publisher,) = broker.of(topic, "/stats")["publishers"]
    assert publisher["metadata"] == {"team": "blue"}
    assert "127.0.0.1" in publisher["address"] and " " not in publisher["clientVersion"]


def test_a_consumer_asks_the_broker_about_itself(broker, topic, client):
    """Apache Pulsar ends the connection when it is asked about one that is not there."""
    client.create_producer(topic)
    with broker.raw() as connection:
        connection.ask("subscribe", topic=topic, subscription="s", type=1, consumer_id=1)
        client.create_producer(topic).send(b"x")
        _, answer = connection.ask("consumer_stats", consumer_id=1)
        assert answer["backlog"] == 1
        _, answer = connection.ask("consumer_stats", consumer_id=9)
        assert answer.get("error") is not None


def test_a_message_outlives_the_client_that_received_it(broker, topic):
    client = broker.client()
    consumer = client.subscribe(topic, "s")
    client.create_producer(topic).send(b"x")
    (message,) = receive(consumer, 1)
    client.close()
    assert message.data() == b"x"
    again = broker.client()
    assert again.subscribe(topic, "s").receive(PATIENCE_MS).data() == b"x"
    again.close()
