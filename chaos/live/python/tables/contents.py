"""Records of Pulsar and Kafka producers become the rows that PyIceberg reads, through changes of schemas, topics and files."""

import json
import os
from datetime import UTC, date, datetime, time
from decimal import Decimal
from pathlib import Path

import pyarrow
import pytest
from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import SerializationContext
from fixture import FOLDER, Tables, eventually, record, run_checks
from opentelemetry.proto.common.v1.common_pb2 import EntityRef
from pyiceberg.exceptions import NoSuchNamespaceError, NoSuchTableError
from pyiceberg.table import StaticTable
from region import Region
from wire import payload

NAMESPACE = "/admin/v2/namespaces/public/default"


def directory(t: Tables, topic: str) -> Path:
    return Path(t.status(topic)["location"].removeprefix("file://"))


def types_and_metadata(t: Tables) -> None:
    schema = record(
        id="long",
        note=["null", "string"],
        price={"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
        day={"type": "int", "logicalType": "date"},
        items={"type": "array", "items": record("Item", weight="double")},
    )
    row = {"id": 7, "note": "é" * 99, "price": Decimal("-1.25"), "day": date(2024, 2, 29), "items": [{"weight": 0.5}]}
    t.enable("orders")
    t.send_avro("orders", schema, [row, b"\x80", row], partition_key="k", properties={"a": "b"}, event_timestamp=1000)
    t.wait_for("orders", rows=2, errorRows=1, backlog=0)
    metadata = {"__offset": 2, "__key": "k", "__headers": [("a", "b")], "__event_time": datetime.fromtimestamp(1, UTC)}
    last = t.rows("orders")[1]
    assert last == last | row | metadata, last
    [(offset, value, error)] = t.rows("orders__errors", "__offset", "value", "error")
    assert (offset, value) == (1, b"\x80") and "does not match" in error
    table = StaticTable.from_metadata(t.status("orders")["location"])
    assert table.scan(f"note = '{row['note']}' and id = 7").count() == 2 and not table.scan("id > 7").plan_files()
    assert last["__time"].date() in [one["__period"] for one in table.inspect.partitions()["partition"].to_pylist()]
    assert 'topic="persistent://public/default/orders"} 2\n' in t.node.http("GET", "/metrics/functions")


def evolution(t: Tables) -> None:
    t.node.http("PUT", f"{NAMESPACE}/schemaCompatibilityStrategy", "ALWAYS_COMPATIBLE")
    t.enable("changing", partitionBy="none")
    first, recursive = record(n="int", at=record("At", x="float")), record(next=["null", "Row"])
    versions = [
        (first, {"n": 1, "at": {"x": 1}}),
        (
            record(n="long", at=record("At", y="string", x="double"), __key="int"),
            {"n": 1 << 40, "at": {"x": 2, "y": "y"}, "__key": 5},
        ),
        (record(n="string"), {"n": "three"}),
        (recursive, {"next": None}),
        (first, {"n": 4, "at": {"x": 4}}),
    ]
    expected = [
        (1, None, {"x": 1, "y": None}, None),
        (1 << 40, None, {"x": 2, "y": "y"}, 5),
        (None, "three", None, None),
        (4, None, {"x": 4, "y": None}, None),
    ]
    # The second round merges files of all versions.
    for rounds, files in ((1, 4), (2, 1)):
        for schema, row in versions:
            t.send_avro("changing", schema, [row])
            t.wait_for("changing", backlog=0)
        t.wait_for("changing", files=files)
        assert t.rows("changing", "n", "n_2", "at", "__key_2") == expected * rounds
    assert "recursive" in t.rows("changing__errors", "error")[0]
    t.send_avro("tree", recursive, [])
    assert "recursive" in t.node.ask("PUT", t.route("tree"))[1]["reason"]


def field_of_a_new_schema(t: Tables) -> None:
    t.node.http("PUT", f"{NAMESPACE}/schemaCompatibilityStrategy", "ALWAYS_COMPATIBLE")
    t.enable("plain")
    for count, name in enumerate("abc", 1):
        t.set_schema("plain", "JSON", record(**{name: "int"}))
        t.send("plain", [json.dumps({name: 1})])
        t.wait_for("plain", rows=count)
    assert [row.get(name) for row, name in zip(t.rows("plain"), "abc", strict=True)] == [1, 1, 1]


def times_of_day(t: Tables) -> None:
    kind = {"type": "long", "logicalType": "time-micros"}
    schema = record(opens=kind, breaks={"type": "array", "items": kind})
    # The second writer takes the columns from the table.
    for count in (1, 2):
        t.enable("shops", commitIntervalMs=100 * count)
        t.send_avro("shops", schema, [{"opens": time(9, 30, 0, 1), "breaks": [time(12)]}])
        assert "column opens is stored as a string" in t.wait_for("shops", rows=count, backlog=0)["warnings"][0]
    assert t.rows("shops", "opens", "breaks") == [("09:30:00.000001", ["12:00:00"])] * 2
    query = "select count(*) from shops where extract(hour from opens) = 9 and breaks[1] > time '9:00'"
    assert t.node.http("POST", "/admin/v2/sql", {"query": query})["rows"] == [[2]]


def kafka_records(t: Tables) -> None:
    registry = SchemaRegistryClient({"url": f"http://127.0.0.1:{t.node.ports['http']}/schema-registry"})
    described = {"title": "Row", "type": "object", "properties": {"type": {"type": "string"}}}
    formats = {
        "avro": (AvroSerializer(registry, json.dumps(record(type="string"))), dict),
        "json": (JSONSerializer(json.dumps(described), registry), dict),
        "protobuf": (ProtobufSerializer(EntityRef, registry), EntityRef),
    }
    producer = Producer({"bootstrap.servers": t.node.addresses["kafka"], "compression.type": "zstd"})
    for topic, (serialize, make) in formats.items():
        t.enable(topic, partitions=2)
        for text in "abc":
            producer.produce(topic, serialize(make(type=text), SerializationContext(topic, "value")), partition=1)
    assert producer.flush(60) == 0
    for topic in formats:
        t.wait_for(topic, rows=3)
        assert t.rows(topic, "__partition", "__offset", "type") == [(1, 0, "a"), (1, 1, "b"), (1, 2, "c")]
        assert json.loads(t.table(topic).current_snapshot().summary["meridian.kafka-offsets"]) == {"0": -2, "1": 3}


def bytes_and_chunks(t: Tables) -> None:
    values = [b"", *(bytes([0, 0, 0, 0, number]) for number in range(9)), os.urandom(6 << 20)]
    producer = t.client.create_producer(t.topic("raw"), chunking_enabled=True)
    for value in values:
        producer.send(value)
    t.enable("raw")
    t.wait_for("raw", rows=len(values), backlog=0)
    assert t.rows("raw", "value") == values


def malformed_entries(t: Tables) -> None:
    t.enable("odd")
    entries = [{"schema_version": b"x"}, {"compression": 3, "uncompressed_size": 99}, {"time": 1 << 62}]
    with t.node.raw() as raw:
        raw.log_in().ask("producer", topic=t.topic("odd"), producer_id=1)
        for number, metadata in enumerate(entries):
            raw.send("send", payload("text", number, **metadata), producer_id=1, sequence_id=number)
        t.wait_for("odd", rows=2, errorRows=1, backlog=0)
    assert t.rows("odd", "value") == [b"text"] * 2 and "cannot be read" in t.rows("odd__errors", "error")[0]


def latest_values(t: Tables) -> None:
    expected = {str(key): b"old" for key in range(20)}
    producer = t.client.create_producer(t.topic("prices"))
    for key, value in expected.items():
        producer.send(value, partition_key=key)
    t.admin("PUT", "prices/compaction")
    eventually(lambda: t.admin("GET", "prices/compaction")["status"], "SUCCESS")
    t.admin("PUT", "prices/unload")
    eventually(lambda: t.admin("GET", "prices/internalStats")["numberOfEntries"], 0)
    t.enable("prices", mode="latest")
    t.wait_for("prices", rows=20)
    for key, value in (("1", b"a"), ("1", b"b"), ("2", b""), (None, b"no key")):
        producer.send(value, partition_key=key)
    t.wait_for("prices", rows=19, errorRows=1, backlog=0)
    del expected["2"]
    assert sorted(t.rows("prices", "__key", "value")) == sorted((expected | {"1": b"b"}).items())


def another_program(t: Tables) -> None:
    t.enable("shared", partitionBy="none")
    t.send("shared", ["a"])
    t.wait_for("shared", rows=1, backlog=0)
    table = t.table("shared")
    refused = t.node.ask("POST", "/iceberg/v1/namespaces/public.default/tables/shared", {})[1]["error"]
    assert refused["code"] == 403 and "read-only" in refused["message"], refused
    transaction = table.transaction()
    transaction.append(
        pyarrow.Table.from_pylist([t.rows("shared")[0] | {"value": b"x", "__offset": 9}], table.schema().as_arrow())
    )
    version = int((directory(t, "shared") / "metadata/version-hint.text").read_text()) + 1
    file = directory(t, "shared") / f"metadata/v{version}.metadata.json"
    file.write_text("{")
    t.send("shared", ["b"])
    t.reports("shared", f"{file.name} is not Iceberg metadata")
    file.write_text(transaction.table_metadata.model_dump_json())
    t.wait_for("shared", rows=3, state="running")
    assert t.rows("shared", "value") == [b"a", b"b", b"x"]


def recreated_topic(t: Tables) -> None:
    t.enable("again")
    t.send("again", ["old"] * 3)
    t.wait_for("again", rows=3)
    old = directory(t, "again")
    t.admin("DELETE", "again?force=true")
    assert not t.catalog().table_exists("public.default.again")
    t.send("again", ["new"])
    t.wait_for("again", rows=1)
    assert t.rows("again", "value") == [b"new"]
    new = directory(t, "again")
    t.node.http("DELETE", t.route("again") + "?purge=true")
    assert t.admin("GET", "again/subscriptions") == [] and list(old.rglob("*.parquet")) and not list(new.rglob("*.*"))
    with pytest.raises(NoSuchTableError, match="enable-table"):
        t.table("again")
    with pytest.raises(NoSuchNamespaceError):
        t.catalog().list_tables("public.missing")


if __name__ == "__main__":
    tables = Tables(Region(FOLDER, "one", "--worker", "--kafka-port", "0"))
    checks = [
        types_and_metadata,
        evolution,
        field_of_a_new_schema,
        times_of_day,
        kafka_records,
        bytes_and_chunks,
        malformed_entries,
        latest_values,
        another_program,
        recreated_topic,
    ]
    run_checks(checks, tables)
    tables.client.close()
    tables.node.stop()
