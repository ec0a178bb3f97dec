"""Without a primary region, each region routes every message. With one, a switchover repeats none."""

import sys
from pathlib import Path

from region import until
from services.fixtures import Mqtt, Regions, run_checks

NAMESPACE = "public/default"


def session(node):
    return Mqtt(node, "meter", clean=False, SessionExpiryInterval=3600)


def publish(node, text):
    with Mqtt(node) as client:
        client.publish("commands", text)


def assert_received(node, texts):
    with session(node) as meter:
        assert (got := [message.payload for message in meter.take(len(texts))]) == texts, got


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
    topic = f"persistent://{NAMESPACE}/mqtt"
    until("east has restarted its service", lambda: regions.east.stats(topic)["subscriptions"]["mqtt"]["isReplicated"])
    with session(regions.east) as meter:
        meter.subscribe("commands")
    publish(regions.east, b"stored")
    # SUBACK follows a checkpoint that includes the message.
    Mqtt(regions.east, "other", SessionExpiryInterval=60).subscribe("other")
    regions.geo("switchover", "west", "--pause", "9s")
    publish(regions.west, b"last")
    assert_received(regions.west, [b"stored", b"last"])


def outage_with_all_subscriptions_replicated(regions):
    folder = Path(sys.argv[1], "all-replicated")
    folder.mkdir()
    others = Regions(str(folder))
    regions.nodes += others.nodes
    for node in others.nodes:
        node.http("POST", f"/admin/v2/namespaces/{NAMESPACE}/replicateSubscriptionState", True)
    outage_loses_nothing(others)


if __name__ == "__main__":
    both = Regions(sys.argv[1])
    run_checks([outage_loses_nothing, switchover_repeats_nothing, outage_with_all_subscriptions_replicated], both.nodes, both)
