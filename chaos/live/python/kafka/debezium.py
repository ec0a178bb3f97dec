"""Runs the Debezium example of docs/guides/connectors.md: exactly-once capture, while Meridian and Connect are killed.

Not part of CI. It needs `mvn` and PostgreSQL, and fetches Connect and Debezium into `target`.
"""

import json
import os
import re
import subprocess
import sys
from collections import defaultdict
from contextlib import ExitStack
from pathlib import Path

import pulsar
from confluent_kafka import TopicPartition
from connect import JARS, LIVE, PATIENCE, Worker, fetch_connect
from connectors.database import Postgres
from kafka_clients import Clients, KafkaServer
from region import free_ports, until

PLUGIN, PLUGINS = "io.debezium:debezium-connector-postgres:3.7.1.Final:tar.gz:plugin", JARS.with_name("debezium")
PAGE = (LIVE.parents[1] / "docs/guides/connectors.md").read_text()
SECTION = PAGE.split("\n## Kafka Connect and Debezium\n")[1].split("\n## ")[0]
GUIDE = dict(re.findall(r"```(\w+)\n(.*?)```", SECTION, re.DOTALL))
TOPIC, ROUND = "shop.public.orders", 300


def histories(values):
    """The operations on each row, without tombstones."""
    found = defaultdict(str)
    for event in map(json.loads, filter(None, values)):
        found[(event["after"] or event["before"])["id"]] += event["op"]
    return found


def main(directory, stack):
    database, node, [port] = Postgres(directory, stack), KafkaServer(directory), free_ports(1)
    stack.callback(node.kill)
    database.sql(GUIDE["sql"])
    os.environ["SHOP_PASSWORD"] = database.PASSWORD
    # Later lines win. The worker's own ports replace those of the guide in the same way.
    settings = f"{GUIDE['properties']}plugin.path={PLUGINS}\nscheduled.rebalance.max.delay.ms=0\n"
    worker = Worker(directory, [node], port, settings)
    stack.callback(lambda: worker.process.kill())
    until("Connect is healthy", lambda: worker.call("GET", "/health"), PATIENCE)
    worker.create("shop", json.loads(GUIDE["json"]) | {"database.port": str(database.port)})
    clients = Clients(node.ports["kafka"])
    until("the topic exists", lambda: TOPIC in clients.topics(), PATIENCE)
    consumer = stack.enter_context(clients.consumer(settings={"isolation.level": "read_committed"}))
    consumer.assign([TopicPartition(TOPIC, partition) for partition in range(3)])
    expected, values = {1: "r"}, []

    def change():
        rows = range(len(expected) + 1, len(expected) + 1 + ROUND)
        steps = "insert into orders values ({0}, 'new'); update orders set item = 'paid' where id = {0};"
        database.sql("".join(map(steps.format, rows)) + f"delete from orders where id >= {rows[0]} and id % 3 = 0")
        expected.update({row: "cu" if row % 3 else "cud" for row in rows})

    def has_arrived():
        values.extend(record.value() for record in consumer.consume(10_000, 0.5) if not record.error())
        found = histories(values)
        assert all(expected[row].startswith(history) for row, history in found.items()), found
        return found == expected

    until("the snapshot arrives", has_arrived, PATIENCE)
    for victim in (None, node, worker):
        change()
        if victim is node:
            node.kill()
            node.start()
        elif victim is worker:
            worker.process.kill()
            worker = Worker(directory, [node], port, settings)
        change()
        until(f"the changes of {len(expected)} rows arrive", has_arrived, PATIENCE)
    client = node.client()
    stack.callback(client.close)
    reader = client.subscribe(TOPIC, "check", initial_position=pulsar.InitialPosition.Earliest)
    assert histories([reader.receive(30_000).data() for _ in values]) == expected
    print(f"{len(values)} events of {len(expected)} rows, each once")


if __name__ == "__main__":
    fetch_connect()
    if not any(PLUGINS.glob("*/*.jar")):
        PLUGINS.mkdir(exist_ok=True)
        subprocess.run(["mvn", "-q", "-B", "dependency:copy", f"-Dartifact={PLUGIN}", f"-DoutputDirectory={PLUGINS}"], check=True)
        [archive] = PLUGINS.glob("*.tar.gz")
        subprocess.run(["tar", "-xf", archive], cwd=PLUGINS, check=True)
        archive.unlink()
    with ExitStack() as resources:
        main(Path(sys.argv[1]).resolve(), resources)
