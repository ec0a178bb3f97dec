"""Pulsar's function model on one node: inputs, outputs, guarantees, retries, state, windows, updates and deletion."""

import json
import os
import threading
import time

import pulsar
from fixture import FOLDER, Functions, eventually, module, receive, run_checks, texts
from region import Region
from traced import PARENT, Collector

COMMANDS, COPY, JOIN = module("commands"), module("copy"), module("join")
COLLECTOR = Collector()


def message_and_context(f: Functions) -> None:
    secret = FOLDER / "secrets/public/default/db/password"
    secret.parent.mkdir(parents=True)
    secret.write_bytes(b"\xef\xbb\xbffrom a file\r\n")
    f.send("all-in", ["before the function"])
    out, log, side = (f.subscribe(name) for name in ("all-out", "log", "side"))
    secrets = {"a": "literal", "b": {"path": "db", "key": "password"}}
    f.create("all", COMMANDS, userConfig={"n": [1]}, secrets=secrets, logTopic="log", producerConfig={"compressionType": "ZSTD"})
    commands = ["config n", "secret a", "secret b", 'log hello;metric a"b;publish side x', "repeat 9999"]
    f.send("all-in", commands, partition_key="k", properties={"p": "v"}, event_timestamp=7)
    messages = receive(out, 4)
    assert [message.data() for message in messages] == [b"[1]", b"literal", b"from a file", b"x" * 9999]
    for message in messages:
        assert (message.partition_key(), message.event_timestamp(), message.properties()["p"]) == ("k", 7, "v")
        assert message.properties()["__pfn_input_topic__"] == f.topic("all-in")
    assert (texts(log, 1), texts(side, 1), f.call("GET", "all/logs")[0]["text"]) == (["hello"], ["x"], "hello")
    assert "literal" not in json.dumps(f.call("GET", "all"))
    assert f.call("POST", "all/trigger", data="triggered") == "triggered"
    assert f.call("GET", "all/stats")["processedSuccessfullyTotal"] == 6
    assert 'metric="a\\"b"} 2.5' in f.call("GET", "/metrics/functions")
    chunking = f.client.create_producer(f.topic("all-in"), chunking_enabled=True)
    chunking.send(b"size " + b"x" * 6_000_000)
    assert texts(out, 2) == ["triggered", "6000000"]
    eventually(lambda: f.backlog("all"), 0)


def patterns_and_new_partitions(f: Functions) -> None:
    f.admin("PUT", "part/partitions", 1)
    out = f.subscribe("many-out")
    f.create("many", COPY, inputs=["part"], topicsPattern="persistent://public/default/sensor-.*", parallelism=2)
    f.admin("POST", "part/partitions", 3)
    for topic in ("sensors", "sensor-1", "part-partition-2"):
        f.send(topic, [topic])
    assert sorted(texts(out, 2)) == ["part-partition-2", "sensor-1"]
    f.call("DELETE", "many")
    assert f.admin("GET", "sensor-1/subscriptions") == f.admin("GET", "part/subscriptions") == []


def traces(f: Functions) -> None:
    f.create("one", COPY, output="two-in")
    f.create("two", COPY, forwardSourceMessageProperty=False)
    f.send("one-in", ["x"], properties={"traceparent": f"00-{7:032x}-{PARENT}-01"})
    spans = {span.raw.name: span for span in COLLECTOR.of(7, 7)}
    one, two = (spans[f"process public/default/{name}"] for name in ("one", "two"))
    assert (one.parent, two.parent, spans[f"store {f.topic('two-out')}"].parent) == (PARENT, one.id, two.id)


def schemas(f: Functions) -> None:
    string = pulsar.schema.StringSchema()
    f.create("typed", COMMANDS, outputSchemaType="string")
    assert f.node.http("GET", "/admin/v2/schemas/public/default/typed-out/schema")["type"] == "STRING"
    out = f.subscribe("typed-out", schema=string)
    f.create("avro", COPY, inputs=[], customSchemaInputs={"typed-in": "avro"})
    f.client.create_producer(f.topic("typed-in"), schema=string).send("schema")
    assert json.loads(texts(out, 1)[0])["type"] == "STRING"
    f.reports("avro", "schemaType is AVRO")
    f.update("avro", outputSchemaType="avro")
    f.reports("avro", "has no AVRO schema")
    f.call("DELETE", "avro")


def output_follows_a_new_json_schema(f: Functions) -> None:
    fields = []
    for name in "ab":
        fields.append({"name": name, "type": ["null", "int"], "default": None})
        schema = json.dumps({"type": "record", "name": "Row", "fields": fields})
        f.node.http("POST", "/admin/v2/schemas/public/default/json-out/schema", {"type": "JSON", "schema": schema})
        if name == "a":
            out = f.subscribe("json-out")
            f.create("json", COPY, outputSchemaType="json")
        f.send("json-in", [json.dumps({name: 1})])
        receive(out, 1)
    assert f.node.http("POST", "/admin/v2/sql", {"query": 'select count(a), count(b) from "json-out"'})["rows"] == [[1, 1]]
    f.call("DELETE", "json")


def failed_messages(f: Functions) -> None:
    for guarantee in ("ATLEAST_ONCE", "EFFECTIVELY_ONCE"):
        f.create(guarantee, COMMANDS, processingGuarantees=guarantee, maxMessageRetries=2)
        f.admin("DELETE", f"{guarantee}-DLQ?force=true")
        out, dead = f.subscribe(f"{guarantee}-out"), f.subscribe(f"{guarantee}-DLQ")
        failing = f"count n;publish {guarantee}-out never;fail"
        f.send(f"{guarantee}-in", ["count n", failing, "count n"])
        (letter,) = receive(dead, 1)
        assert (letter.data().decode(), letter.properties()["FUNCTION_ERROR"]) == (failing, "failed on request")
        assert texts(out, 2) == ["1", "2"]
        assert f.admin("GET", f"{guarantee}-DLQ/stats")["subscriptions"]["unprocessed"]["msgBacklog"] == 1
        (status,) = f.running(guarantee)
        assert (status["numUserExceptions"], status["numSystemExceptions"]) == (3, 0), status
    eventually(lambda: f.backlog("ATLEAST_ONCE") + f.backlog("EFFECTIVELY_ONCE"), 0)


def limits_of_topics(f: Functions) -> None:
    out, dead = f.subscribe("small-out"), f.subscribe("small-DLQ")
    for topic in ("small-out", "small-DLQ"):
        f.admin("POST", f"{topic}/maxMessageSize", 2000)
    f.create("small", COMMANDS, maxMessageRetries=0, processingGuarantees="EFFECTIVELY_ONCE")
    f.send("small-in", ["y" * 30_000] + ["repeat 1000"] * 50)
    assert (texts(dead, 1), texts(out, 50)) == (["y" * 30_000], ["x" * 1000] * 50)
    assert f.running("small")[0]["numSystemExceptions"] == 0


def order_is_kept_until_an_update_fixes_the_function(f: Functions) -> None:
    settings = {"retainOrdering": True, "retainKeyOrdering": True, "processingGuarantees": "EFFECTIVELY_ONCE"}
    for name, value in settings.items():
        out = f.subscribe(f"{name}-out")
        f.create(name, COMMANDS, **{name: value})
        f.send(f"{name}-in", ["first", "fail", "last"])
        f.reports(name, "wait behind one that fails")
        f.update(name, userConfig={"fixed": True})
        assert texts(out, 3) == ["first", "fail", "last"]


def other_guarantees(f: Functions) -> None:
    out = f.subscribe("once-out")
    f.create("once", COMMANDS, processingGuarantees="ATMOST_ONCE")
    f.send("once-in", ["fail", "next"])
    assert (texts(out, 1), f.backlog("once")) == (["next"], 0)
    f.call("POST", "once/stop")
    f.send("once-in", ["skipped"])
    f.update("once", skipToLatest=True)
    f.call("POST", "once/start")
    f.running("once")
    f.send("once-in", ["latest"])
    assert texts(out, 1) == ["latest"]
    out = f.subscribe("manual-out")
    f.create("manual", COMMANDS, processingGuarantees="MANUAL")
    f.send("manual-in", ["a;ack", "b"])
    assert texts(out, 2) == ["a", "b"]
    f.call("POST", "manual/restart")
    assert texts(out, 1) == ["b"]


def state_and_deletion(f: Functions) -> None:
    f.create("state", COMMANDS, parallelism=3)
    producer = f.client.create_producer(f.topic("state-in"))
    for _ in range(60):
        producer.send(b"count a/b?")
    eventually(lambda: f.state("state", "a/b?"), 60)
    assert all(status["numReceived"] > 0 for status in f.running("state"))
    f.call("POST", "state/stop")
    assert (f.state("state", "a/b?"), f.state("state", "a")) == (60, None)
    f.call("POST", "state/state/text", state={"key": "text", "stringValue": "é"})
    f.call("POST", "state/state/a%2Fb%3F", state={"numberValue": 5})
    f.call("POST", "state/1/start")
    assert [f.call("POST", "state/trigger", data=command) for command in ("get text", "count a/b?")] == ["é", 6]
    listing = "?includeSystemTopic=true"
    before = set(f.admin("GET", listing))
    f.call("DELETE", "state")
    (removed,) = before - set(f.admin("GET", listing))
    assert "functions_state" in removed and f.admin("GET", "state-in/subscriptions") == []
    f.create("state", COMMANDS)
    assert f.call("POST", "state/trigger", data="count a/b?") == 1


def windows(f: Functions) -> None:
    counted, timed, events, late = (f.subscribe(name) for name in ("counted-out", "timed-out", "events-out", "late"))
    f.create("counted", JOIN, windowConfig={"windowLengthCount": 3, "slidingIntervalCount": 2})
    f.send("counted-in", "abc")
    eventually(lambda: f.backlog("counted"), 0)
    f.call("POST", "counted/restart")
    f.send("counted-in", "def")
    assert texts(counted, 3) == ["a,b", "b,c,d", "d,e,f"]
    f.create("timed", JOIN, windowConfig={"windowLengthDurationMs": 600, "slidingIntervalDurationMs": 200})
    f.send("timed-in", "a")
    assert texts(timed, 3) == ["a"] * 3
    by_event = {"timestampExtractorClassName": "eventTime", "maxLagMs": 5, "lateDataTopic": "late"}
    f.create("events", JOIN, windowConfig={"windowLengthDurationMs": 10} | by_event)
    for at in (3, 12, 1, 15, 9, 25):
        f.send("events-in", [at], event_timestamp=at)
    assert (texts(events, 2), texts(late, 1)) == (["1,3", "12,15"], ["9"])


def updates_lose_and_repeat_nothing(f: Functions) -> None:
    out, stop, sent = f.subscribe("live-out"), threading.Event(), []
    f.create("live", COPY, retainOrdering=True)

    def produce() -> None:
        while not stop.wait(0.01):
            values = [f"{time.time_ns()}-{index}" for index in range(10)]
            f.send("live-in", values)
            sent.extend(values)

    thread = threading.Thread(target=produce, daemon=True)
    thread.start()
    for parallelism, code in enumerate([COMMANDS, COPY, COMMANDS], 2):
        f.call("PUT", "live", functionConfig={"parallelism": parallelism}, data=code)
        eventually(lambda: f.call("GET", "live/stats")["receivedTotal"] > 0)
    stop.set()
    thread.join()
    assert texts(out, len(sent)) == sent


def restart_of_the_server(f: Functions) -> None:
    f.create("kept", COMMANDS, processingGuarantees="EFFECTIVELY_ONCE")
    assert f.call("POST", "kept/trigger", data="count n") == 1
    f.node.kill()
    f.node.start()
    f.running("kept")
    assert f.call("POST", "kept/trigger", data="count n") == 2


if __name__ == "__main__":
    os.environ["OTEL_EXPORTER_OTLP_ENDPOINT"] = COLLECTOR.url
    functions = Functions(Region(FOLDER, "standalone", "--worker", f"--worker-arg=--secrets-dir={FOLDER}/secrets"))
    checks = [
        message_and_context,
        patterns_and_new_partitions,
        schemas,
        output_follows_a_new_json_schema,
        failed_messages,
        other_guarantees,
        state_and_deletion,
    ]
    checks += [order_is_kept_until_an_update_fixes_the_function, windows, updates_lose_and_repeat_nothing, restart_of_the_server]
    run_checks([limits_of_topics, traces, *checks], functions)
    functions.client.close()
    functions.node.stop()
