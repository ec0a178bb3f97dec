"""Writes each order to Parquet once: first the rows of the Iceberg table, then the topic from where that snapshot ends."""

import argparse
import json
from pathlib import Path

from pyspark.sql import SparkSession

TABLE = "meridian.public.default.orders"

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("output", type=Path, help="the directory for the results and the checkpoint")
parser.add_argument("--bootstrap", default="localhost:9092")
parser.add_argument("--catalog", default="http://localhost:8080/iceberg")
options = parser.parse_args()

spark = (
    SparkSession.builder.config("spark.sql.catalog.meridian", "org.apache.iceberg.spark.SparkCatalog")
    .config("spark.sql.catalog.meridian.type", "rest")
    .config("spark.sql.catalog.meridian.uri", options.catalog)
    .getOrCreate()
)


def copy_history() -> str:
    """Returns the offsets that follow the copied rows. Both come from one snapshot, because the table keeps growing."""
    snapshots = spark.table(f"{TABLE}.snapshots").selectExpr("*", "summary['meridian.kafka-offsets'] AS offsets")
    snapshot = snapshots.where("offsets IS NOT NULL").orderBy("committed_at", ascending=False).first()
    if snapshot is None:
        raise SystemExit(f"{TABLE} has no snapshot yet; publish an order, and wait for its commit")
    history = spark.sql(f"SELECT __partition, __offset, item, amount FROM {TABLE} VERSION AS OF {snapshot.snapshot_id}")
    history.write.mode("overwrite").parquet(str(options.output / "history"))
    return str(snapshot.offsets)


# A restarted job must not copy a newer snapshot, which would overlap with the rows that it has streamed.
offsets = options.output / "offsets.json"
if not offsets.exists():
    pending = offsets.with_suffix(".tmp")
    pending.write_text(copy_history())
    pending.rename(offsets)

live = (
    spark.readStream.format("kafka")
    .option("kafka.bootstrap.servers", options.bootstrap)
    .option("kafka.isolation.level", "read_committed")
    .option("subscribe", "orders")
    .option("startingOffsets", json.dumps({"orders": json.loads(offsets.read_text())}))
    .load()
    .selectExpr("partition AS __partition", "offset AS __offset", "from_json(string(value), 'item string, amount long') AS body")
    .select("__partition", "__offset", "body.*")
)
query = (
    live.writeStream.format("parquet")
    .option("checkpointLocation", str(options.output / "checkpoint"))
    .trigger(processingTime="1 second")
    .start(str(options.output / "live"))
)
query.awaitTermination()
