"""Without a primary region, each region routes every message. With one, a switchover repeats none, and a late state is kept."""

import sys
from functools import partial
from pathlib import Path

from region import run, until
from services.fixtures import Mqtt, Regions, amqp_channel, amqp_take, run_checks

NAMESPACE = "public/default"


def session(node):
    return Mqtt(node, "meter", clean=False, SessionExpiryInterval=3600)


def publish(node, text):
    with Mqtt(node) as client:
        client.publish("commands", text)


def assert_received(node, texts):
    with session(node) as meter:
        assert (got := [message.payload for message in meter.take(len(texts))]) == texts, got


def is_replicated(node):
    return node.stats(f"persistent://{NAMESPACE}/mqtt")["subscriptions"]["mqtt"]["isReplicated"]


def new_regions(regions, name):
    folder = Path(sys.argv[1], name)
    folder.mkdir()
    others = Regions(str(folder))
    regions.nodes += others.nodes
    return others


def replicate_all_subscriptions(regions):
    for node in (regions.east, regions.west):
        node.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/replicateSubscriptionState", True)


def outage_loses_nothing(regions):
    with session(regions.west) as meter:
        meter.subscribe("commands")
    with Mqtt(regions.west) as online:
        online.subscribe("commands")
        publish(regions.east, b"before")
        online.take(1)
    regions.west.kill()
    publish(regions.east, b"during")
    topic = f"persistent://{NAMESPACE}/mqtt"
    until("east has routed it", lambda: regions.east.stats(topic)["subscriptions"]["mqtt"]["msgBacklog"] == 0)
    regions.west.start()
    publish(regions.east, b"after")
    assert_received(regions.west, [b"before", b"during", b"after"])


def switchover_repeats_nothing(regions):
    regions.west.http("DELETE", f"/admin/v2/persistent/{NAMESPACE}/__transaction_mqtt?force=true")
    regions.geo("set-primary", "east")
    until("east has restarted its service", lambda: regions.east.logged().count("started the MQTT service") > 1)
    until("the subscription is replicated", lambda: is_replicated(regions.east))
    with session(regions.east) as meter:
        meter.subscribe("commands")
    publish(regions.east, b"stored")
    # SUBACK follows a checkpoint that includes the message.
    Mqtt(regions.east, "other", SessionExpiryInterval=60).subscribe("other")
    regions.geo("switchover", "west", "--pause", "9s")
    publish(regions.west, b"last")
    assert_received(regions.west, [b"stored", b"last"])


def outage_after_removing_the_primary(regions):
    code, out, error = run(
        "geo", "remove-primary", "--namespace", NAMESPACE, "--admin-url", f"http://127.0.0.1:{regions.west.ports['http']}"
    )
    assert code == 0, out + error
    until("the subscription is local", lambda: not is_replicated(regions.east) and not is_replicated(regions.west))
    Mqtt(regions.west, "meter").close()
    outage_loses_nothing(regions)


def outage_with_all_subscriptions_replicated(regions):
    others = new_regions(regions, "all-replicated")
    # One region has its subscription before the policy, and the other after it.
    Mqtt(others.east).close()
    replicate_all_subscriptions(others)
    outage_loses_nothing(others)
    assert not is_replicated(others.east) and not is_replicated(others.west)
    switchover_repeats_nothing(others)


def state_arrives_after_the_failover(regions):
    def has(route, name):
        return name in str(west.ask("GET", f"/admin/v2/meridian/{route.format(NAMESPACE)}")[1])

    others = new_regions(regions, "late-state")
    east, west = others.nodes
    others.geo("set-primary", "east")
    west.kill()
    with session(east) as meter:
        meter.subscribe("commands")
    publish(east, b"queued")
    Mqtt(east, "other", SessionExpiryInterval=60).subscribe("other")
    channel = amqp_channel(east)
    channel.queue_declare("billing", durable=True)
    channel.queue_bind("billing", "amq.topic", "paid")
    channel.basic_publish("amq.topic", "paid", b"1")
    east.kill()
    west.start()
    others.geo("failover", "west")
    Mqtt(west, "newcomer", SessionExpiryInterval=3600).close()
    amqp_channel(west).queue_declare("newcomer", durable=True)
    east.start()
    for route, name in (("mqtt/{}/sessions", "meter"), ("amqp/{}/queues", "billing")):
        until(f"west has {name}", partial(has, route, name))
        assert has(route, "newcomer")
    assert_received(west, [b"queued"])
    channel = amqp_channel(west)
    channel.basic_publish("amq.topic", "paid", b"2")
    assert sorted(body for _, _, body in amqp_take(channel, "billing", 2)) == [b"1", b"2"]


if __name__ == "__main__":
    both = Regions(sys.argv[1])
    checks = [outage_loses_nothing, switchover_repeats_nothing, outage_after_removing_the_primary]
    run_checks([*checks, outage_with_all_subscriptions_replicated, state_arrives_after_the_failover], both.nodes, both)
