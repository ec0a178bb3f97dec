"""Copies the orders with an amount of 100 or more from the topic `orders` to `large-orders`, at least once."""

import argparse

from pyspark.sql import SparkSession

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("checkpoint", help="the directory in which Spark keeps its offsets")
parser.add_argument("--bootstrap", default="localhost:9092")
options = parser.parse_args()

spark = SparkSession.builder.getOrCreate()
orders = (
    spark.readStream.format("kafka")
    .option("kafka.bootstrap.servers", options.bootstrap)
    .option("kafka.isolation.level", "read_committed")
    .option("subscribe", "orders")
    .option("startingOffsets", "earliest")
    .load()
)
query = (
    orders.where("from_json(string(value), 'amount long').amount >= 100")
    .select("key", "value")
    .writeStream.format("kafka")
    .option("kafka.bootstrap.servers", options.bootstrap)
    .option("topic", "large-orders")
    .option("checkpointLocation", options.checkpoint)
    .trigger(processingTime="1 second")
    .start()
)
query.awaitTermination()
