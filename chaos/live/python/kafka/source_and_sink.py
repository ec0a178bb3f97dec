"""The Kafka source and sink: a round trip from the other cluster and back, with kills; grants; dead letters."""

import os

from confluent_kafka import TopicPartition
from connectors.fixture import FOLDER, Connectors, eventually, grants, kill_worker, texts
from kafka_clients import result, run_checks, values
from other_cluster import OtherCluster, contents
from region import Region

KILLS = int(os.environ.get("KILLS", 2))
MESSAGES = int(os.environ.get("MESSAGES", 500))


def configs(topic, **more):
    return {"bootstrapServers": f"127.0.0.1:{other.port}", "topic": topic, **more}


def connection_test():
    topic = other.new_topic("tested")
    for settings, text in (
        (configs("missing"), "topic missing"),
        (configs(topic, saslUsername="app"), "saslPassword"),
        (configs(topic, bootstrapServers=f"127.0.0.1:{node.ports['http']}"), "check the"),
    ):
        status, body = sinks.submit("bad", "kafka", configs=settings)
        assert status == 400 and text in body["reason"], body
    assert "missing" not in other.topics()
    # This tenant may reach the bootstrap address, but not the one that the broker advertises.
    node.http("PUT", "/admin/v2/tenants/narrow", {"allowedClusters": ["one"]})
    node.http("PUT", "/admin/v2/namespaces/narrow/ns")
    narrow, settings = Connectors(node, "source", "narrow/ns"), configs(topic, bootstrapServers=alias)
    status, body = narrow.submit("denied", "kafka", configs=settings)
    assert status == 400 and "advertises" in body["reason"], body
    assert narrow.submit("denied", "kafka", "?skipConnectionTest=true", configs=settings)[0] == 204
    narrow.reports("denied", "--allow-")
    narrow.call("DELETE", "denied")


def dead_letters():
    topic = other.new_topic("small", 1, {"max.message.bytes": "2000"})
    sinks.create("small", "kafka", configs=configs(topic))
    sinks.send("small-in", ["x" * 5000, *range(100)])
    assert "max.message.bytes" in sinks.dead_letters("small", 1)[0].properties()["CONNECTOR_ERROR"]
    eventually(lambda: [int(record.value()) for record in other.read(topic)], list(range(100)))
    sinks.call("DELETE", "small")


def latest_and_deleted_records():
    topic = other.new_topic("latest")
    other.send(topic, values(3))
    sources.create("latest", "kafka", configs=configs(topic, autoOffsetReset="Latest"))
    eventually(lambda: sources.call("GET", "latest/positions").get(f"{topic}/0"), "3")
    other.send(topic, values(2, 3))
    assert texts(sources.subscribe("latest-out"), 2) == ["3", "4"]
    result(other.admin.delete_records([TopicPartition(topic, 0, 4)]))
    sources.call("POST", "latest/stop")
    eventually(lambda: put_positions("latest", {f"{topic}/0": "1"}), 204)
    sources.call("POST", "latest/start")
    sources.reports("latest", "set that position to 4")
    sources.call("DELETE", "latest")


def recreated_topic():
    topic = other.new_topic("again")
    other.send(topic, values(2))
    sources.create("again", "kafka", configs=configs(topic))
    eventually(lambda: sources.call("GET", "again/positions").get(f"{topic}/0"), "2")
    sources.call("POST", "again/stop")
    eventually(lambda: put_positions("again", {f"{topic}/0": "2"}), 204)
    other.recreate(topic)
    other.send(topic, values(3, 2))
    sources.call("POST", "again/start")
    sources.reports("again", "has a new ID")
    sources.call("POST", "again/stop")
    eventually(lambda: put_positions("again", {f"{topic}/0": None}), 204)
    sources.call("POST", "again/start")
    assert texts(sources.subscribe("again-out"), 5) == list("01234")
    sources.call("DELETE", "again")


def put_positions(name, positions):
    return node.ask("PUT", f"/admin/v3/sources/public/default/{name}/positions", positions)[0]


def round_trip_with_kills():
    start, end = other.new_topic("start", 3), other.new_topic("end", 3)
    sources.create("from", "kafka", configs=configs(start), topicName=sinks.topic("to-in"), parallelism=2)
    sinks.create("to", "kafka", configs=configs(end))

    def restart_node():
        node.kill()
        node.start()

    with other.consumer(settings={"isolation.level": "read_uncommitted"}) as watcher:

        def written():
            return watcher.get_watermark_offsets(TopicPartition(end, 0), 20)[1]

        for fault in [lambda: kill_worker(node)] * (KILLS - 1) + [restart_node, other.restart]:
            before = written()
            other.publish(start, MESSAGES)
            eventually(written, before.__lt__)
            fault()
    # The sink repeats no message that it has written, also if that is not acknowledged.
    eventually(lambda: node.ask("POST", f"{SUBSCRIPTION}/resetcursor/0")[0], 204)
    other.publish(start, 100)
    for partition in range(3):
        expected = contents(other.read(start, partition))
        eventually(lambda partition=partition: contents(other.read(end, partition)[-1:]), expected[-1:])
        assert contents(other.read(end, partition)) == expected, partition


SUBSCRIPTION = "/admin/v2/persistent/public/default/to-in/subscription/public%2Fdefault%2Fto"

if __name__ == "__main__":
    other = OtherCluster(FOLDER)
    (broker, *_) = other.admin.list_topics(timeout=20).brokers.values()
    alias = f"{'127.0.0.1' if broker.host == 'localhost' else 'localhost'}:{other.port}"
    node = Region(str(FOLDER), "one", *grants(), f"--worker-arg=--allow-net=narrow={alias}")
    sources, sinks = Connectors(node, "source"), Connectors(node, "sink")
    sources.retain()
    eventually(lambda: node.ask("GET", "/admin/v3/sinks/builtinsinks")[0], 200)
    checks = [connection_test, dead_letters, latest_and_deleted_records, recreated_topic, round_trip_with_kills]
    run_checks(checks, [node, *other.nodes])
