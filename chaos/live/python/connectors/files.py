"""The file source, the file sink and the object-store sink, with SeaweedFS, rotation and kills. KILLS sets the rounds."""

import io
import json
import os
import threading
from contextlib import ExitStack

import pulsar.schema
import pyarrow.parquet
from fixture import FOLDER, Connectors, eventually, grants, kill_worker, receive, run_checks
from offload.proxy import error
from offload.stores import BUCKET, SeaweedFS
from region import Region

GRANTED = FOLDER / "granted"


def directory(name):
    (GRANTED / name).mkdir(parents=True)
    return GRANTED / name


def bucket(prefix, **configs):
    keys = {"accessKeyId": "node", "secretAccessKey": store.SECRET}
    return {"endpoint": store.proxy.url, "bucket": BUCKET, "pathPrefix": prefix, "batchTimeMs": 50} | keys | configs


def objects(prefix):
    return [store.request("GET", key)[1] for key in sorted(store.objects()) if key.startswith(f"{prefix}/public/")]


def a_rotated_log_is_copied_once_through_kills():
    log, target, lines = directory("logs") / "app.log", directory("copies"), []

    def append():
        new = [f"line {len(lines) + n}" for n in range(200)]
        with log.open("a") as file:
            file.write("\r\n".join([*new, ""]))
        lines.extend(new)

    def copied():
        return "".join(file.read_text() for file in sorted(target.glob("public/**/*.txt"))).splitlines()

    sinks.create("copies", "file", inputs=["logs-out"], configs={"directory": str(target), "batchSize": 50, "batchTimeMs": 20})
    sources.create("logs", "file", configs={"inputDirectory": str(log.parent), "fileFilter": r".*\.log", "pollingInterval": 20})
    for kill in range(int(os.environ.get("KILLS", 2))):
        append()
        eventually(lambda: len(copied()) > len(lines) - 200)
        if kill % 2:
            node.kill()
            append()
            log.rename(f"{log}.{kill}")
            node.start()
        else:
            kill_worker(node)
            append()
            log.with_suffix(f".log.{kill}").write_bytes(log.read_bytes())
            log.write_text("")
    append()
    eventually(lambda: lines[-1] in copied())
    assert copied() == lines


def a_spreadsheet_export_becomes_keyed_json():
    exports = directory("exports")
    (exports / "a.csv").write_bytes('id;price, net\r\n007;"1,5\nx"\r\n1;2;3\r\n;\r\n8;=ü'.encode("utf-16"))
    configs = {"inputDirectory": str(exports), "format": "CSV", "keyField": "id", "lastLineTimeoutMs": 50, "pollingInterval": 50}
    sources.create("csv", "file", configs=configs)
    found = [(message.partition_key(), json.loads(message.data())) for message in receive(sources.subscribe("csv-out"), 2)]
    assert found == [("007", {"id": "007", "price, net": "1,5\nx"}), ("8", {"id": "8", "price, net": "=ü"})]
    assert "the row has 3 fields" in sources.dead_letters("csv", 1)[0].properties()["CONNECTOR_ERROR"]


def objects_are_written_once_whether_or_not_an_upload_arrived():
    failed = threading.Event()

    def lose_responses(method, target, body, forward):
        response = forward(body)
        if method != "PUT" or not target.endswith(".jsonl"):
            return response
        failed.set()
        return error(503, "Lost")

    def refuse_uploads(method, target, body, forward):
        return error(503, "Unavailable") if method == "PUT" and target.endswith(".jsonl") else forward(body)

    def send(first):
        sinks.send("lake-in", [json.dumps({"n": n}, indent=1) for n in range(first, first + 10)])

    sinks.create("lake", "object-store", configs=bucket("lake"))
    store.proxy.fault = lose_responses
    send(0)
    assert failed.wait(60)
    store.proxy.fault = refuse_uploads
    send(10)
    kill_worker(node)
    sinks.reports("lake", "Unavailable")
    sinks.send("lake-in", ["not JSON"])
    send(20)
    store.proxy.fault = None
    eventually(lambda: sinks.backlog("lake"), 0)
    assert [json.loads(line)["n"] for line in b"".join(objects("lake")).splitlines()] == list(range(30))
    assert sinks.dead_letters("lake", 1)[0].data() == b"not JSON"


def parquet_follows_a_changed_schema():
    fields = {"n": pulsar.schema.Long()}
    for row, added in [({"n": 1}, {}), ({"n": 2, "s": "a"}, {"s": pulsar.schema.String(required_default=True)})]:
        record = type("Row", (pulsar.schema.Record,), fields | added)
        sinks.client.create_producer("columns-in", schema=pulsar.schema.AvroSchema(record)).send(record(**row), partition_key="k")
    sinks.create("columns", "object-store", configs=bucket("/columns/", formatType="parquet", withMetadata=True))
    found = eventually(lambda: objects("columns"), lambda found: len(found) == 2)
    tables = [pyarrow.parquet.ParquetFile(io.BytesIO(content)).read(["n", "s", "__key"], use_threads=False) for content in found]
    assert [table.to_pylist() for table in tables] == [[{"n": 1, "__key": "k"}], [{"n": 2, "s": "a", "__key": "k"}]]


def parquet_has_the_field_of_a_new_schema():
    sinks.create("plain", "object-store", configs=bucket("/plain/", formatType="parquet"))
    fields = []
    for name in "abc":
        fields.append({"name": name, "type": ["null", "int"], "default": None})
        schema = json.dumps({"type": "record", "name": "Row", "fields": fields})
        node.http("POST", "/admin/v2/schemas/public/default/plain-in/schema", {"type": "JSON", "schema": schema})
        sinks.send("plain-in", [json.dumps({name: 1})])
        newest = eventually(lambda: objects("plain"), lambda found: len(found) == len(fields))[-1]
        assert pyarrow.parquet.ParquetFile(io.BytesIO(newest)).read(use_threads=False).to_pylist()[0].get(name) == 1


def mistakes_and_missing_grants_are_refused():
    node.http("PUT", "/admin/v2/tenants/guest", {"allowedClusters": [node.name]})
    node.http("PUT", "/admin/v2/namespaces/guest/default")
    cases = [
        (sinks, "object-store", bucket("x", secretAccessKey="wrong"), "check accessKeyId"),
        (sinks, "object-store", bucket("x", bucket="s3://cold"), "not a bucket's name"),
        (Connectors(node, "sink", "guest/default"), "object-store", bucket("x"), "--allow-"),
        (sinks, "file", {"directory": str(FOLDER)}, "--allow-dir"),
        (sources, "file", {"inputDirectory": str(GRANTED), "fileFilter": "*.csv"}, "regular expression"),
    ]
    for connectors, kind, configs, cause in cases:
        status, body = connectors.submit("refused", kind, configs=configs)
        assert status in (400, 403) and cause in body["reason"], (cause, status, body)


with ExitStack() as stack:
    GRANTED.mkdir(parents=True)
    store, node = SeaweedFS(FOLDER, stack), Region(FOLDER, "one", *grants(GRANTED))
    stack.callback(node.kill)
    sources, sinks = Connectors(node, "source"), Connectors(node, "sink")
    sources.retain()
    eventually(lambda: sources.ask("GET", "")[0], 200)
    store.wait()
    checks = [
        a_rotated_log_is_copied_once_through_kills,
        a_spreadsheet_export_becomes_keyed_json,
        objects_are_written_once_whether_or_not_an_upload_arrived,
        parquet_follows_a_changed_schema,
        parquet_has_the_field_of_a_new_schema,
        mistakes_and_missing_grants_are_refused,
    ]
    run_checks(checks)
