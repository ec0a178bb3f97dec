"""MQTT shards as an operator sees them: merged lists, metrics, usage, quotas, export, deletion and a first primary region."""

import sys
import time
import urllib.request
from pathlib import Path

from mqtt.shards import METERS, ROUTE
from region import run, until
from services.fixtures import Mqtt, Regions, ThreeNodes, run_checks

FOLDER = Path(sys.argv[1])
STATE_TOPICS = ["__transaction_mqtt", *(f"__transaction_mqtt_shard_{index}" for index in (1, 2, 3))]
SUBSCRIPTIONS = {"mqtt", "mqtt.shard-1", "mqtt.shard-2", "mqtt.shard-3"}


def command(node, *words, code=0):
    got, out, error = run(*words, "--admin-url", f"http://127.0.0.1:{node.ports['http']}")
    assert got == code, out + error
    return out + error


def await_shards(node, route):
    until("all shards run", lambda: [one["error"] for one in node.ask("GET", route)[1].get("shards", [])] == [None] * 4)


class Fleet:
    """A new tenant's namespace with four shards, and a subscriber of `all` in each."""

    def __init__(self, node, tenant, partitions=0, **quotas):
        self.node, self.name = node, f"{tenant}/iot"
        self.route, self.topics = f"/admin/v2/meridian/mqtt/{self.name}", f"/admin/v2/persistent/{self.name}"
        node.http("PUT", f"/admin/v2/tenants/{tenant}", {"allowedClusters": ["east"], **quotas})
        node.http("PUT", f"/admin/v2/namespaces/{self.name}", {"mqttShards": 4})
        if partitions:
            node.http("PUT", f"{self.topics}/mqtt/partitions", partitions)
        self.connect(check=False).close()
        await_shards(node, self.route)
        self.clients = [self.connect(client_id) for client_id in METERS]
        assert all(client.subscribe("all").value == 1 for client in self.clients)

    def connect(self, client_id="", **options):
        return Mqtt(self.node, client_id, prepare=lambda client: client.username_pw_set(self.name), **options)

    def broadcast(self, count):
        """Returns the seconds until all subscribers have the messages."""
        start = time.monotonic()
        for number in range(count):
            self.clients[number % 4].paho.publish("all", "text", 1)
        for client in self.clients:
            client.take(count)
        return time.monotonic() - start

    def is_acknowledged(self, topic):
        subscriptions = self.node.http("GET", f"{self.topics}/{topic}/stats")["subscriptions"]
        return not any(one["msgBacklog"] for one in subscriptions.values())

    def close(self):
        for client in self.clients:
            client.close()


def lists_are_merged(cluster, _regions):
    fleet = Fleet(node := cluster.any(), "lists")
    summary = node.http("GET", fleet.route)
    assert summary["connections"] == 4 and [one["connections"] for one in summary["shards"]] == [1] * 4, summary
    assert len({one["node"] for one in summary["shards"]}) == 3, summary
    first = node.http("GET", f"{fleet.route}/sessions?limit=3")
    rest = node.http("GET", f"{fleet.route}/sessions?limit=3&after={first['next']}")
    assert [one["clientId"] for one in first["items"] + rest["items"]] == sorted(METERS) and rest["next"] is None
    assert [node.http("GET", f"{fleet.route}/sessions/{client_id}")["shard"] for client_id in METERS] == [0, 1, 2, 3]
    assert [one["clientId"] for one in node.http("GET", f"{fleet.route}/match?topic=all")["items"]] == sorted(METERS)
    for name in ("kept/a", "kept/b"):
        fleet.clients[1].publish(name, "text", retain=True)
    fleet.broadcast(1)
    assert node.http("DELETE", f"{fleet.route}/retained?filter=kept/a") == {"deleted": 1, "next": None}
    assert len(node.http("GET", f"{fleet.route}/retained")["items"]) == node.http("GET", fleet.route)["retainedMessages"] == 1
    for client in fleet.clients:
        client.subscribe("kept/+")
        assert client.take(1)[0].topic == "kept/b"

    def series():
        pages = [urllib.request.urlopen(f"http://127.0.0.1:{one.ports['http']}/metrics").read().decode() for one in cluster.nodes]
        return [line for page in pages for line in page.splitlines() if line.startswith("meridian_mqtt_connections{")]

    until("each shard has a series", lambda: sum("mqtt_shard=" in line and line.endswith(" 1") for line in series()) == 4)
    node.http("DELETE", f"/admin/v2/namespaces/{fleet.name}?force=true")
    until("the shards have stopped", lambda: not series())


def subscriptions_are_kept_complete(cluster, _regions):
    fleet = Fleet(node := cluster.any(), "grown", partitions=1)
    path = f"{fleet.topics}/mqtt-partition-0"
    node.http("POST", f"/admin/v2/namespaces/{fleet.name}/retention", {"retentionTimeInMinutes": -1, "retentionSizeInMB": -1})
    fleet.broadcast(4)
    until("all is acknowledged", lambda: fleet.is_acknowledged("mqtt-partition-0"))
    node.http("DELETE", f"{path}/subscription/mqtt.shard-2?force=true")
    until("the subscription is back", lambda: set(node.http("GET", f"{path}/subscriptions")) == SUBSCRIPTIONS)
    assert node.http("GET", f"{path}/stats")["subscriptions"]["mqtt.shard-2"]["msgBacklog"] == 0
    fleet.broadcast(4)
    fleet.close()


def quotas_hold_and_stop_no_shard(cluster, _regions):
    fleet = Fleet(
        cluster.any(), "small", maxProducers=1, maxConsumers=1, maxSubscriptionsPerTopic=1, maxTopics=1, maxConnections=5
    )
    fleet.broadcast(4)
    fleet.clients.append(fleet.connect())

    def is_refused():
        with fleet.connect(check=False) as client:
            return client.reason == "Quota exceeded"

    until("a sixth client is refused", is_refused)
    fleet.close()


def only_deliveries_are_billed(_cluster, regions):
    fleet = Fleet(node := regions.east, "billed")
    fleet.broadcast(100)
    until("all is acknowledged", lambda: fleet.is_acknowledged("mqtt"))

    def usage():
        return node.http("GET", "/admin/v2/tenants/billed/usage")

    until("the usage is written", lambda: usage()["msgIn"] == 100 and usage()["msgDelivered"] >= 400)
    assert usage()["msgDelivered"] == 400 == usage()["msgOut"], usage()
    rate = {"dispatchThrottlingRateInMsg": 10, "ratePeriodInSecond": 1}
    node.http("POST", f"{fleet.topics}/mqtt/dispatchRate", rate)
    # Four readers that shared the rate would take 12 s.
    assert 1.5 < (seconds := fleet.broadcast(30)) < 8, seconds
    fleet.close()


def exported_and_applied(_cluster, regions):
    node, file = regions.east, FOLDER / "export.yaml"
    text = command(node, "admin", "export", "--tenant", "billed")
    assert "mqttShards: 4" in text, text
    file.write_text(text.replace("billed", "copy"))
    command(node, "admin", "apply", str(file), "--yes")
    assert command(node, "admin", "mqtt", "get-shards", "copy/iot").strip() == "4"


def started_again_with_one_shard(_cluster, regions):
    fleet = Fleet(node := regions.east, "fewer")
    fleet.close()
    assert node.ask("POST", f"{fleet.route}/shards", 1)[0] == 412
    for topic in (*STATE_TOPICS, "__transaction_mqtt_peers", "mqtt"):
        node.http("DELETE", f"{fleet.topics}/{topic}?force=true")
    node.http("POST", f"{fleet.route}/shards", 1)
    with fleet.connect() as client:
        client.subscribe("all")
    assert node.http("GET", f"{fleet.topics}/mqtt/subscriptions") == ["mqtt"]
    assert "mqttShards" not in command(node, "admin", "export", "--tenant", "fewer")


def first_primary_region(_cluster, regions):
    east, west = regions.nodes
    command(east, "admin", "mqtt", "set-shards", "public/default", "--shards", "4")
    until("west has the policy", lambda: west.http("GET", f"{ROUTE}/shards") == 4)
    for node in regions.nodes:
        Mqtt(node, check=False).close()
        await_shards(node, ROUTE)
    said = command(east, "geo", "set-primary", "--to", "east", "--namespace", "public/default", code=1)
    assert all(topic in said for topic in STATE_TOPICS), said
    for topic in STATE_TOPICS:
        command(west, "admin", "topics", "delete", "--force", f"public/default/{topic}")
    regions.geo("set-primary", "east")
    regions.geo("switchover", "west", "--pause", "9s")
    await_shards(west, ROUTE)
    for verb in ("status", "verify"):
        assert "peers" not in (said := command(west, "geo", verb, "--namespace", "public/default")), said
    assert not west.stats("persistent://public/default/__transaction_mqtt_peers")["replication"]


if __name__ == "__main__":
    (FOLDER / "regions").mkdir()
    three, both = ThreeNodes(FOLDER), Regions(FOLDER / "regions")
    checks = [lists_are_merged, subscriptions_are_kept_complete, quotas_hold_and_stop_no_shard, only_deliveries_are_billed]
    checks += [exported_and_applied, started_again_with_one_shard, first_primary_region]
    run_checks(checks, three.nodes + both.nodes, three, both)
