"""Measures the conversion of 1 KiB Avro records per core of the worker, and the time until a record is in the table.

The baseline converts the same records in this process, with fastavro and PyArrow."""

import argparse
import io
import os
import random
import statistics
import time
from pathlib import Path
from typing import Any

import fastavro
import pyarrow
import pyarrow.parquet
from region import Region
from tables.fixture import FOLDER, Tables, Worker, avro, record

SCHEMA = record(
    id="long",
    user="string",
    country="string",
    amount="double",
    count="int",
    tags={"type": "array", "items": "string"},
    text="string",
)


def generate(count: int) -> list[bytes]:
    """Every record is different, and its text compresses about as prose does."""
    words = [random.randbytes(random.randint(1, 5)).hex() for _ in range(2000)]
    text, schema = " ".join(random.choices(words, k=4_000_000 if count > 10_000 else 10_000)), fastavro.parse_schema(SCHEMA)

    def row(number: int) -> dict[str, Any]:
        start = number * 970 % (len(text) - 970)
        fields = {"id": number, "user": f"user-{random.randrange(10**6)}", "country": words[number % 50], "count": number % 9}
        return fields | {"amount": random.random(), "tags": random.choices(words, k=3), "text": text[start : start + 970]}

    return [avro(schema, row(number)) for number in range(count)]


def cpu_seconds(worker: Worker) -> float:
    fields = Path(f"/proc/{worker.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def baseline(payloads: list[bytes]) -> float:
    started, schema = time.process_time(), fastavro.parse_schema(SCHEMA)
    rows = [fastavro.schemaless_reader(io.BytesIO(payload), schema, None) for payload in payloads]
    pyarrow.parquet.write_table(pyarrow.Table.from_pylist(rows), FOLDER / "baseline.parquet", compression="zstd")
    return sum(map(len, payloads)) / 1e6 / (time.process_time() - started)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory")
    parser.add_argument("--records", type=int, default=500_000)
    parser.add_argument("--probes", type=int, default=3, help="records whose delay is measured")
    options = parser.parse_args()
    tables, payloads = Tables(Region(FOLDER, "one")), generate(options.records)
    worker = Worker("worker", [tables.node])
    tables.admin("PUT", "t/subscription/keep")
    tables.send_avro("t", SCHEMA, payloads)
    before = cpu_seconds(worker)
    tables.enable("t", commitIntervalMs=None)
    tables.wait_for("t", rows=len(payloads))
    delays = []
    for probe in range(options.probes):
        started = time.monotonic()
        tables.send_avro("t", SCHEMA, payloads[:1])
        tables.wait_for("t", rows=len(payloads) + probe + 1)
        delays.append(time.monotonic() - started)
    used, megabytes, status = cpu_seconds(worker) - before, sum(map(len, payloads)) / 1e6, tables.status("t")
    assert sum(tables.table("t").scan(selected_fields=("id",)).to_arrow()["id"].to_pylist()) == sum(range(len(payloads)))
    print(f"{megabytes:.0f} MB became {status['bytes'] / 1e6:.0f} MB in {status['files']} files")
    print(f"worker, with reading, commits and merges: {megabytes / used:.1f} MB/s per core (goal: 50)")
    print(f"fastavro and PyArrow, conversion only: {baseline(payloads[:100_000]):.1f} MB/s per core")
    print(f"in the table after: median {statistics.median(delays):.1f} s, maximum {max(delays):.1f} s (goal: 10)")
    tables.client.close()
    worker.kill()
    tables.node.stop()


if __name__ == "__main__":
    main()
