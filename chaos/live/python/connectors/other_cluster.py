"""The Pulsar source and sink copy keys, properties and schemas, and reach only granted addresses."""

import json
import time

import pulsar.schema
from fixture import FOLDER, Connectors, eventually, grants, receive, run_checks, texts
from region import Region


class Order(pulsar.schema.Record):
    number = pulsar.schema.Integer()


def url(remote: Connectors, host: str = "127.0.0.1") -> dict[str, str]:
    return {"serviceUrl": f"pulsar://{host}:{remote.node.ports['pulsar']}"}


def round_trip(sources: Connectors, sinks: Connectors, remote: Connectors) -> None:
    schema = pulsar.schema.AvroSchema(Order)
    typed, raw = remote.client.create_producer("orders", schema=schema), remote.client.create_producer("orders")
    for number in range(3):
        typed.send(Order(number=number), partition_key="k", properties={"n": str(number)}, event_timestamp=7)
        raw.send(b"raw")
    sources.create("in", "pulsar", configs=url(remote) | {"topics": "orders", "topicPrefix": "old-"})
    eventually(lambda: sources.status("in")["numWritten"], 6)
    sinks.create("out", "pulsar", configs=url(remote) | {"topic": "back"}, inputs=["old-orders"])
    eventually(lambda: sinks.status("out")["numWrittenToSink"], 6)
    sent, got = (
        [(m.data(), m.partition_key(), m.properties(), m.event_timestamp()) for m in receive(remote.subscribe(topic), 6)]
        for topic in ("orders", "back")
    )
    assert sent == got, got
    assert remote.node.http("GET", "/admin/v2/schemas/public/default/back/schema")["type"] == "AVRO"
    sinks.reports("out", "does not deduplicate")
    assert len(remote.admin("GET", "back/stats")["publishers"]) == 2, "each schema keeps its producer"
    sources.call("DELETE", "in")
    assert remote.admin("GET", "orders/subscriptions") == ["check"]


def a_rewound_subscription_repeats_nothing(sources: Connectors, _: Connectors, remote: Connectors) -> None:
    remote.send("log", "abc")
    sources.create("log", "pulsar", configs=url(remote) | {"topics": ["log"], "subscriptionName": "own"})
    output = sources.subscribe("log-out")
    assert texts(output, 3) == list("abc")
    remote.admin("POST", "log/subscription/own/resetcursor/1")
    remote.send("log", "d")
    assert texts(output, 1) == ["d"]
    sources.reports("log", "redelivered messages")
    eventually(lambda: remote.admin("GET", "log/stats")["subscriptions"]["own"]["msgBacklog"], 0)


def the_position_of_a_replaced_cluster_loses_nothing(sources: Connectors, _: Connectors, remote: Connectors) -> None:
    remote.admin("PUT", "rebuilt")
    sources.create("rebuilt", "pulsar", configs=url(remote) | {"topics": "rebuilt"})
    sources.call("POST", "rebuilt/stop")
    eventually(lambda: any(own["consumers"] for own in remote.admin("GET", "rebuilt/stats")["subscriptions"].values()), False)
    remote.send("rebuilt", "ab")
    last = [2**60, 0, -1, int(time.time() * 1000)]
    position = json.dumps({"id": last[:3], "publish_time_ms": last[3], "last": last})
    sources.node.http("PUT", "/admin/v3/sources/public/default/rebuilt/positions", {remote.topic("rebuilt"): position})
    sources.call("POST", "rebuilt/start")
    sources.reports("rebuilt", "skipped")
    remote.send("rebuilt", "c")
    assert texts(sources.subscribe("rebuilt-out"), 3) == list("abc")


def refusals(sources: Connectors, _: Connectors, remote: Connectors) -> None:
    assert "does not exist" in sources.submit("x", "pulsar", configs=url(remote) | {"topics": "none"})[1]["reason"]
    remote.admin("PUT", "none")
    sources.node.http("PUT", "/admin/v2/tenants/named", {"adminRoles": [], "allowedClusters": ["one"]})
    sources.node.http("PUT", "/admin/v2/namespaces/named/n")
    named = Connectors(sources.node, "source", "named/n")
    response = named.submit("x", "pulsar", configs=url(remote, "localhost") | {"topics": "none"})
    assert "--allow-net named=127.0.0.1:" in str(response), "the lookup names an address that is not granted"
    named.client.close()


if __name__ == "__main__":
    one, other = Region(FOLDER, "one", *grants(), "--worker-arg=--allow-net=named=localhost:*"), Region(FOLDER, "other")
    apis = Connectors(one, "source"), Connectors(one, "sink"), Connectors(other, "source")
    for api in apis:
        api.retain()
    redeliveries = [a_rewound_subscription_repeats_nothing, the_position_of_a_replaced_cluster_loses_nothing]
    run_checks([round_trip, *redeliveries, refusals], *apis)
    for api in apis:
        api.client.close()
    one.stop()
    other.stop()
