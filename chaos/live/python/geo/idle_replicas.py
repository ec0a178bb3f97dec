"""Two regions evict every idle topic and service of a protected namespace. Moves and restarts load none that is unchanged,
and every client finds its backlog."""

import json
import os
import sys

from region import run, until
from services.fixtures import Mqtt, Regions, amqp_channel, amqp_take, run_checks

TOPICS = 20
NAMESPACE = "public/default"
PERSISTENT = {"clean": False, "SessionExpiryInterval": 3600}


def metric(node, name, query="?nodeOnly=true"):
    lines = node.http("GET", f"/metrics{query}").splitlines()
    return sum(float(line.rsplit(" ", 1)[1]) for line in lines if line.startswith(name + "{"))


def geo(node, *words):
    return run("geo", *words, "--namespace", NAMESPACE, "--admin-url", f"http://127.0.0.1:{node.ports['http']}")


def wait_until_ready(primary, standby):
    until("the standby is ready", lambda: geo(primary, "check", "--to", standby.name)[0] == 0, 60)


def has_everything(primary, standby):
    """A standby that lags a little is ready too, because a switchover waits for it."""
    status, drain = primary.ask("GET", f"/admin/v2/meridian/geo/drain/{NAMESPACE}")
    return status == 200 and not drain["untold"] and not drain["behind"][standby.name]["messages"]


def has_loaded_topics(node):
    return "idle-" in str(node.http("GET", "/admin/v2/broker-stats/bookieops"))


def wait_until_evicted(*nodes):
    for node in nodes:
        until(f"{node.name} has evicted the topics", lambda node=node: not has_loaded_topics(node), 60)


def publish(node, text):
    client = node.client()
    for number in range(TOPICS):
        client.subscribe(f"idle-{number}", "s").close()
        client.create_producer(f"idle-{number}").send(text.encode())
    client.close()


def consume(node, *texts):
    client = node.client()
    for number in range(TOPICS):
        consumer = client.subscribe(f"idle-{number}", "s")
        received = [consumer.receive(20_000) for _ in texts]
        assert tuple(message.data().decode() for message in received) == texts
        consumer.acknowledge_cumulative(received[-1])
        consumer.close()
    client.close()


def moves_and_restarts_load_no_idle_topic(regions):
    east, west = regions.nodes
    until("the namespace is protected", lambda: geo(east, "protect", "--primary", "east", "--standby", "west")[0] == 0)
    publish(east, "first")
    wait_until_evicted(east, west)

    east.kill()
    east.start()
    wait_until_ready(east, west)
    regions.geo("switchover", "west")
    wait_until_ready(west, east)
    assert [metric(node, "meridian_broker_topic_reloads_total") for node in regions.nodes] == [0, 0]
    consume(west, "first")


def a_standby_that_was_away_catches_up_with_evicted_topics(regions):
    east, west = regions.nodes
    wait_until_evicted(east, west)
    east.kill()
    publish(west, "second")
    wait_until_evicted(west)
    assert metric(west, "pulsar_replication_backlog", "") == TOPICS

    east.start()
    until("east has caught up", lambda: has_everything(west, east), 60)
    west.kill()
    regions.geo("failover", "east", "--accept-loss")
    consume(east, "second")
    west.start()
    wait_until_ready(east, west)


def wait_until_services_stop(node):
    until("both services are evicted", lambda: metric(node, "meridian_broker_services_evicted") == 2, 90)


def evicted_services_keep_their_backlogs_through_a_switchover(regions):
    east, west = regions.nodes
    channel = amqp_channel(east)
    channel.queue_declare("jobs", durable=True)
    for body in (b"1", b"2", b"3"):
        channel.basic_publish("", "jobs", body)
    amqp_take(channel, "jobs", 1)
    channel.connection.close()
    with Mqtt(east, "device", **PERSISTENT) as device:
        device.subscribe("commands")
    with Mqtt(east) as backend:
        backend.publish("commands", b"reboot")
    wait_until_services_stop(east)
    assert metric(east, "meridian_group_lag_messages", "") == 3

    channel = amqp_channel(east)
    [(method, _, body)] = amqp_take(channel, "jobs", 1)
    assert (body, method.redelivered) == (b"2", False)
    channel.connection.close()
    wait_until_services_stop(east)

    regions.geo("switchover", "west")
    channel = amqp_channel(west)
    assert amqp_take(channel, "jobs", 1)[0][2] == b"3"
    channel.connection.close()
    with Mqtt(west, "device", **PERSISTENT) as device:
        assert device.take(1)[0].payload == b"reboot"


def an_operator_finds_the_consumer_of_an_evicted_queue(regions):
    west = regions.west
    channel = amqp_channel(west)
    channel.queue_declare("reports", durable=True)
    channel.basic_publish("", "reports", b"1")
    channel.connection.close()
    wait_until_services_stop(west)

    url = f"http://127.0.0.1:{west.ports['http']}"
    code, out, err = run("group", "list", "--namespace", NAMESPACE, "--admin-url", url, "-o", "json")
    assert code == 0, err
    assert [group["lag"] for group in json.loads(out) if group["name"] == "reports"] == [1], out
    assert metric(west, "meridian_broker_services_evicted") == 2

    path = f"/admin/v2/persistent/{NAMESPACE}/reports"
    assert west.ask("DELETE", path)[0] == 412
    west.http("DELETE", f"{path}?force=true")
    until("the queue is deleted", lambda: west.ask("GET", f"/admin/v2/meridian/amqp/{NAMESPACE}/queues/reports")[0] == 404)


if __name__ == "__main__":
    os.environ["MERIDIAN_RESOURCES__IDLE_TOPIC_BYTES"] = "1"
    pair = Regions(sys.argv[1])
    checks = [
        moves_and_restarts_load_no_idle_topic,
        a_standby_that_was_away_catches_up_with_evicted_topics,
        evicted_services_keep_their_backlogs_through_a_switchover,
        an_operator_finds_the_consumer_of_an_evicted_queue,
    ]
    run_checks(checks, pair.nodes, pair)
