"""Times aggregates beside DuckDB on the same Parquet files, and the delay until a new record is in a result.

Needs `pip install duckdb`. Meridian's times include HTTP, the query's process, the table's metadata and the log.
DuckDB runs in this process, and is given the list of files.
"""

import argparse
import io
import json
import random
import statistics
import time
from collections.abc import Callable
from typing import Any

import duckdb
import fastavro
from confluent_kafka import Producer
from pyiceberg.catalog.rest import RestCatalog
from region import Region, until
from sql.fixture import FOLDER, Sql, equal

FIELDS = {"customer": "long", "city": "string", "cents": "long"}
SCHEMA = {"type": "record", "name": "Sale", "fields": [{"name": name, "type": kind} for name, kind in FIELDS.items()]}
QUERIES = [
    "select city, count(*), sum(cents), max(cents) from sales group by city order by city",
    "select customer, sum(cents) from sales group by customer order by 2 desc, 1 limit 10",
    "select count(*), sum(cents) from sales where cents > 5000",
]


def encoded(schema: Any) -> bytes:
    out, number = io.BytesIO(), random.randrange
    fastavro.schemaless_writer(out, schema, {"customer": number(100_000), "city": f"city-{number(200)}", "cents": number(10_000)})
    return out.getvalue()


def load(sql: Sql, rows: int, payloads: list[bytes]) -> None:
    sql.admin("PUT", "sales/partitions", 2)
    schema = {"type": "AVRO", "schema": json.dumps(SCHEMA), "properties": {}}
    sql.node.http("POST", "/admin/v2/schemas/public/default/sales/schema", schema)
    sql.admin("PUT", "sales/table", {})
    producer = Producer({"bootstrap.servers": sql.node.addresses["kafka"], "linger.ms": 50})
    for start in range(0, rows, 50_000):
        for payload in random.choices(payloads, k=min(50_000, rows - start)):
            producer.produce("sales", payload)
        equal(producer.flush(60), 0)
    until("the table has all rows", lambda: sql.admin("GET", "sales/table")["rows"] == rows, 600)


def timed(action: Callable[..., Any], *arguments: Any) -> float:
    started = time.perf_counter()
    action(*arguments)
    return (time.perf_counter() - started) * 1000


def measure(sql: Sql, rows: int, runs: int) -> None:
    schema = fastavro.parse_schema(SCHEMA)
    payloads = [encoded(schema) for _ in range(min(rows, 200_000))]
    load(sql, rows, payloads)
    table = RestCatalog("meridian", uri=f"http://{sql.node.addresses['http']}/iceberg").load_table("public.default.sales")
    files = [task.file.file_path.removeprefix("file://") for task in table.scan().plan_files()]
    peer = duckdb.connect(config={"autoinstall_known_extensions": False})
    peer.execute(f"create view sales as select * from read_parquet({files})")
    print(f"{rows} rows in {len(files)} files; medians of {runs} runs; DuckDB {duckdb.__version__}")

    def peer_rows(query: str) -> list[list[Any]]:
        return [list(row) for row in peer.execute(query).fetchall()]

    for query in [*QUERIES, "select 1"]:
        sql.returns(query, peer_rows(query))
        pairs = [(timed(sql.rows, query), timed(peer_rows, query)) for _ in range(runs)]
        own, other = map(statistics.median, zip(*pairs, strict=True))
        print(f"Meridian {own:.0f} ms, DuckDB {other:.0f} ms, ratio {own / other:.2f}: {query}")
    producer = sql.producer("sales")

    def publish_and_count(expected: int) -> None:
        producer.send(payloads[0])
        sql.returns("select count(*) from sales", [[expected]])

    delays = [timed(publish_and_count, rows + 1 + run) for run in range(runs)]
    print(f"from a send to the result that has it: median {statistics.median(delays):.0f} ms, maximum {max(delays):.0f} ms")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory")
    parser.add_argument("--rows", type=int, default=10_000_000)
    parser.add_argument("--runs", type=int, default=7)
    options = parser.parse_args()
    node = Region(FOLDER, "standalone", "--worker", "--kafka-port=0")
    try:
        measure(Sql(node), options.rows, options.runs)
    finally:
        node.stop()
