"""The tables of one namespace, as PyIceberg reads them, and what their scenarios share."""

import io
import json
import os
from collections.abc import Iterable
from typing import Any

import fastavro
import pulsar
from functions.fixture import FOLDER, Functions, Worker, eventually, run_checks
from pyiceberg.catalog.rest import RestCatalog

__all__ = ["FOLDER", "Tables", "Worker", "avro", "eventually", "record", "run_checks"]

os.environ["AWS_EC2_METADATA_DISABLED"] = "true"


def record(name: str = "Row", /, **fields: Any) -> dict[str, Any]:
    """An Avro schema."""
    return {"type": "record", "name": name, "fields": [{"name": key, "type": kind} for key, kind in fields.items()]}


def avro(schema: Any, row: Any) -> bytes:
    encoded = io.BytesIO()
    fastavro.schemaless_writer(encoded, schema, row)
    return encoded.getvalue()


class Tables(Functions):
    def route(self, topic: str) -> str:
        return f"/admin/v2/persistent/{self.namespace}/{topic}/table"

    def enable(self, topic: str, partitions: int = 0, **settings: Any) -> Any:
        """Creates the topic if it is missing, and returns the table's status. Commits are frequent by default."""
        path = f"/admin/v2/persistent/{self.namespace}/{topic}"
        self.node.ask("PUT", path + "/partitions" * bool(partitions), partitions or None)
        body = {"commitIntervalMs": 100} | settings
        code, status = eventually(lambda: self.node.ask("PUT", self.route(topic), body), lambda got: got[0] not in (501, 503))
        assert code == 200, (code, status)
        return status

    def status(self, topic: str) -> Any:
        return self.node.ask("GET", self.route(topic))[1]

    def wait_for(self, topic: str, **expected: Any) -> Any:
        """Waits until the status has these fields."""
        return eventually(lambda: self.status(topic), lambda status: expected.items() <= status.items())

    def reports(self, name: str, text: str) -> None:
        eventually(lambda: self.status(name), lambda status: text in str(status.get("error")))

    def catalog(self, **properties: str) -> Any:
        login = {"token": self.token} if self.token else {}
        return RestCatalog("meridian", uri=f"http://127.0.0.1:{self.node.ports['http']}/iceberg", **(login | properties))

    def table(self, topic: str, **properties: str) -> Any:
        return self.catalog(**properties).load_table((*self.namespace.split("/"), topic))

    def rows(self, topic: str, *columns: str, **properties: str) -> list[Any]:
        """In the order of the log: whole rows, the values of one column, or tuples."""
        rows = self.table(topic, **properties).scan().to_arrow().to_pylist()
        rows.sort(key=lambda row: (row["__partition"], row["__offset"]))
        if len(columns) == 1:
            return [row[columns[0]] for row in rows]
        return [tuple(row[name] for name in columns) if columns else row for row in rows]

    def set_schema(self, topic: str, kind: str, definition: Any) -> None:
        self.node.http(
            "POST", f"/admin/v2/schemas/{self.namespace}/{topic}/schema", {"type": kind, "schema": json.dumps(definition)}
        )

    def send_avro(self, topic: str, schema: Any, rows: Iterable[Any], **options: Any) -> None:
        """A row of bytes is sent as it is."""
        codec = pulsar.schema.AvroSchema(None, schema_definition=schema)
        codec.encode = lambda row: row if isinstance(row, bytes) else avro(schema, row)
        producer = self.client.create_producer(self.topic(topic), schema=codec, batching_enabled=True, block_if_queue_full=True)
        for row in rows:
            producer.send_async(row, lambda *_: None, **options)
        producer.flush()
        producer.close()
