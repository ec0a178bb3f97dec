"""The jobs in `examples/flink` and `examples/spark` write exactly the expected records. It is not part of CI.

It needs `mvn`, `javac` and Spark 4.1's `spark-submit` on the PATH, and fetches jars into `JARS` (default: `target/engines`)."""

import json
import os
import subprocess
from collections import Counter
from contextlib import ExitStack, contextmanager
from pathlib import Path
from urllib.parse import unquote, urlparse

import all_types
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from connectors.fixture import grants
from fixture import FOLDER, Tables, eventually, run_checks
from pyarrow import parquet
from region import Region, free_ports

ROOT, OUT = Path(__file__).resolve().parents[4], FOLDER.resolve()
JARS = Path(os.environ.get("JARS", ROOT / "target/engines")).resolve()
KAFKA_PORT = free_ports(1)[0]
BOOTSTRAP = f"127.0.0.1:{KAFKA_PORT}"
PARTITIONS, BATCH, PATIENCE = 3, 300, 240
os.environ |= {"JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC", "SPARK_LOCAL_IP": "127.0.0.1"}


def jars(engine):
    if not any((JARS / engine).glob("*.jar")):
        fetch = ["mvn", "-q", "-B", "dependency:copy-dependencies", f"-DoutputDirectory={JARS / engine}"]
        subprocess.run(fetch, cwd=ROOT / "examples" / engine, check=True)
    return f"{JARS / engine}/*"


@contextmanager
def job(name, *command):
    """Yields a function that waits for a condition while the job runs, and then kills the job."""
    with (OUT / f"{name}.log").open("ab") as log:
        process = subprocess.Popen(command, cwd=OUT, stdout=log, stderr=log)

    def wait(condition):
        eventually(lambda: process.poll() is not None or bool(condition()), seconds=PATIENCE)
        assert process.poll() is None, f"{name} exited with code {process.returncode}; see {log.name}"

    try:
        yield wait
    finally:
        process.kill()
        process.wait()


def spark(script, *arguments):
    command = ["spark-submit", "--master", "local[2]", "--jars", jars("spark"), "--conf", "spark.ui.enabled=false"]
    command += ["--conf", f"spark.local.dir={OUT}", "--driver-java-options", f"-Djava.io.tmpdir={OUT}"]
    return job(script, *command, ROOT / f"examples/spark/{script}.py", "--bootstrap", BOOTSTRAP, *arguments)


def flink(*arguments):
    command = ["java", f"-Djava.io.tmpdir={OUT}", "-cp", f"{OUT}:{jars('flink')}", "CountItems", "--bootstrap", BOOTSTRAP]
    command += ["--execution.checkpointing.dir", (OUT / "checkpoints").as_uri(), "--parallelism.default", "2"]
    for setting in ("rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host"):
        command += [f"--{setting}", "127.0.0.1"]
    return job("flink", *command, *arguments)


def publish(topic, values, partitions=PARTITIONS):
    """Commits the values, and then aborts a copy of them, so that each partition ends with a gap in its offsets."""
    producer = Producer({"bootstrap.servers": BOOTSTRAP, "transactional.id": topic})
    producer.init_transactions(60)
    for end in (producer.commit_transaction, producer.abort_transaction):
        producer.begin_transaction()
        for index, value in enumerate(values):
            producer.produce(topic, value, partition=index % partitions)
        assert producer.flush(60) == 0
        end(60)


def assert_same(found, expected):
    found, expected = Counter(found), Counter(expected)
    assert found == expected, f"missing {list(expected - found)[:10]}, extra {list(found - expected)[:10]}"


class Output:
    """A new topic with one partition, so a duplicate arrives before the results of later input."""

    def __init__(self, tables, topic):
        tables.admin("PUT", f"{topic}/partitions", 1)
        self.partition, self.values = TopicPartition(topic, 0, OFFSET_BEGINNING), []
        self.consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": topic, "log_level": 0})
        self.consumer.assign([self.partition])

    def read(self):
        self.values += [message.value().decode() for message in self.consumer.consume(10_000, 0.2) if not message.error()]
        return self.values

    def expect(self, wait, expected):
        wait(lambda: len(self.read()) >= len(expected))
        assert_same(self.read(), expected)


class Orders:
    """The topic `orders`, its table, and what has been published to it."""

    def __init__(self, tables):
        self.tables, self.sent = tables, []
        tables.admin("PUT", "orders/partitions", PARTITIONS)
        schema = {"type": "object", "properties": {"item": {"type": "string"}, "amount": {"type": "integer"}}}
        body = {"schemaType": "JSON", "schema": json.dumps(schema)}
        tables.node.http("POST", "/schema-registry/subjects/orders-value/versions", body)
        tables.enable("orders", PARTITIONS)

    def create(self):
        self.sent += [{"item": f"item-{len(self.sent) + amount}", "amount": amount} for amount in range(BATCH)]
        return [json.dumps(order) for order in self.sent[-BATCH:]]

    def publish(self):
        """With both protocols."""
        self.tables.send("orders", self.create())
        publish("orders", self.create())


def streamed_rows(directory):
    """The rows of the files that Spark's file sink has committed."""
    entries = [line for log in directory.glob("_spark_metadata/[0-9]*") for line in log.read_text().splitlines()[1:]]
    files = {unquote(urlparse(json.loads(entry)["path"]).path) for entry in entries}
    return [row for file in files for row in parquet.read_table(file).to_pylist()]


def spark_history_then_live(tables, orders):
    directory = OUT / "all-orders"
    arguments = (directory, "--catalog", f"http://127.0.0.1:{tables.node.ports['http']}/iceberg")
    # The last partition stays empty, so the snapshot has no offset in it.
    tables.send("orders-partition-0", orders.create())
    publish("orders", orders.create(), PARTITIONS - 1)
    in_table = tables.wait_for("orders", rows=len(orders.sent))["rows"]
    # The job starts while the table is behind the topic, and restarts when the table is ahead of its checkpoint.
    tables.enable("orders", PARTITIONS, commitIntervalMs=3_600_000)
    for _ in range(2):
        orders.publish()
        with spark("history_then_live", *arguments) as wait:
            wait((directory / "offsets.json").exists)
            history = parquet.read_table(directory / "history").to_pylist()
            assert len(history) == in_table, (len(history), in_table)
            tables.enable("orders", PARTITIONS)
            wait(lambda: in_table + len(streamed_rows(directory / "live")) >= len(orders.sent))
            orders.publish()
            wait(lambda: in_table + len(streamed_rows(directory / "live")) >= len(orders.sent))
    rows = parquet.read_table(directory / "history").to_pylist() + streamed_rows(directory / "live")
    assert_same([(row["item"], row["amount"]) for row in rows], [tuple(order.values()) for order in orders.sent])
    tables.wait_for("orders", rows=len(orders.sent))
    assert_same([tuple(row.values()) for row in rows], tables.rows("orders", "__partition", "__offset", "item", "amount"))
    print(f"{in_table} rows from the table and {len(rows) - in_table} from the topic")


def spark_stream(tables, orders):
    output = Output(tables, "large-orders")
    with spark("large_orders", OUT / "large-orders") as wait:
        for _ in range(2):
            orders.publish()
            output.expect(wait, [json.dumps(order) for order in orders.sent if order["amount"] >= 100])
    output.consumer.close()


def spark_types_and_mirror(_tables, _orders):
    with ExitStack() as stack:
        node = Region(OUT, "types", *grants())
        cases, catalog = all_types.create(node, stack), "spark.sql.catalog.meridian"
        settings = [f"{catalog}=org.apache.iceberg.spark.SparkCatalog", f"{catalog}.type=rest", "spark.ui.enabled=false"]
        settings += [f"{catalog}.uri=http://127.0.0.1:{node.ports['http']}/iceberg", "spark.sql.catalogImplementation=in-memory"]
        queries = ";".join(query.format(f"meridian.public.default.`{topic}`") for topic, query, _ in cases)
        command = ["spark-sql", "--master=local[1]", "--jars", jars("spark"), *(f"--conf={one}" for one in settings)]
        done = subprocess.run([*command, "-e", queries], cwd=OUT, capture_output=True, text=True, check=False)
        expected = ["\t".join(map(str, row)) for *_, row in cases]
        assert done.stdout.splitlines() == expected, (done.stdout, done.stderr[-5000:])


def flink_exactly_once(tables, _orders):
    source = ROOT / "examples/flink/CountItems.java"
    subprocess.run(["javac", "-proc:none", "-cp", jars("flink"), "-d", OUT, source], check=True)
    tables.admin("PUT", "items/partitions", PARTITIONS)
    output, counts = Output(tables, "item-counts"), Counter()

    def feed():
        items = [f"item-{number % 7}" for number in range(BATCH)]
        publish("items", items)
        counts.update(items)
        return [f"{item} {count + 1}" for item, total in counts.items() for count in range(total)]

    def feed_until_transaction_is_open():
        feed()
        return tables.node.http("GET", "/admin/v3/transactions/slowTransactions/0")

    with flink() as wait:
        output.expect(wait, feed())
        wait(feed_until_transaction_is_open)
        tables.node.kill()
        tables.node.start()
        output.expect(wait, feed())
        wait(feed_until_transaction_is_open)
    latest = max((path.parent for path in OUT.glob("checkpoints/*/chk-*/_metadata")), key=lambda path: int(path.name[4:]))
    with flink("--execution.state-recovery.path", latest) as wait:
        for _ in range(2):
            output.expect(wait, feed())
    aborted = output.consumer.get_watermark_offsets(output.partition, 60)[1] - counts.total()
    print(f"{counts.total()} counts; restored from {latest.name}; {aborted} records were aborted")
    output.consumer.close()


def main():
    tables = Tables(Region(OUT, "one", "--worker", "--kafka-port", str(KAFKA_PORT)))
    try:
        retention = {"retentionTimeInMinutes": 60, "retentionSizeInMB": -1}
        tables.node.http("POST", "/admin/v2/namespaces/public/default/retention", retention)
        run_checks([spark_history_then_live, spark_stream, spark_types_and_mirror, flink_exactly_once], tables, Orders(tables))
    finally:
        tables.client.close()
        tables.node.stop()


if __name__ == "__main__":
    main()
