"""Kafka Streams and Kafka Connect run with only the ACLs that docs/guides/security.md lists, and are denied no request."""

import shutil
import sys
from contextlib import ExitStack
from pathlib import Path

import connect
import streams
from confluent_kafka import TopicPartition
from exactly_once import PARTITIONS, PATIENCE, Pipeline
from kafka_clients import TIMEOUT, run_checks
from region import free_ports, until
from security.acl_fixtures import SecureServer, create_acls, kafka_clients
from security.protocol_logins import NAMESPACE, USERS


def login(server, name, *acls):
    """Creates a user, and returns the settings of its Java clients."""
    user = server.http("PUT", f"{USERS}/{name}")
    create_acls(server, user["role"], *acls)
    module = "org.apache.kafka.common.security.scram.ScramLoginModule"
    jaas = f'{module} required username="{user["role"]}@{NAMESPACE}" password="{user["secret"]}";'
    return ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-512", f"sasl.jaas.config={jaas}"]


def streams_counts_exactly_once(server, clients):
    own = (f"all {resource} counting*" for resource in ("topic", "group", "transactional-id"))
    settings = login(server, "streams", *own, "read topic input", "write topic counts")
    with Pipeline(clients, {"counts": streams.command(clients, *settings)}) as pipeline, clients.consumer() as consumer:
        pipeline.await_progress("at the start")
        # It now validates its internal topics, and restores its state from the changelog.
        pipeline.restart_processors()
        pipeline.await_progress("after a kill")
        internal = {topic.rsplit("-", 1)[1]: topic for topic in clients.topics() if topic.startswith("counting-")}
        assert internal.keys() == {"changelog", "repartition"}, internal
        partitions = [TopicPartition(internal["repartition"], index) for index in PARTITIONS]
        until("records are purged", lambda: any(consumer.get_watermark_offsets(one, TIMEOUT)[0] for one in partitions), PATIENCE)


def connect_copies_a_file(server, _):
    directory = Path(sys.argv[1]).resolve()
    source, sink = directory / "source.txt", directory / "sink.txt"
    source.write_text("".join(f"{number}\n" for number in range(100)))
    sink.touch()
    acls = ("all topic connect*", "all group connect*", "read topic lines", "write topic lines", "create topic lines")
    lines = login(server, "connect", *acls)
    settings = "".join(f"{client}{line}\n" for client in ("", "producer.", "consumer.", "admin.") for line in lines)
    with ExitStack() as stack:
        worker = connect.Worker(directory, [server], free_ports(1)[0], connect.SETTINGS + settings)
        stack.callback(worker.process.kill)
        creation = {"topic.creation.default.partitions": 1, "topic.creation.default.replication.factor": 1}
        worker.create("source", {"connector.class": "FileStreamSource", "file": str(source), "topic": "lines", **creation})
        until("the source commits", lambda: (worker.call("GET", "/connectors/source/offsets") or {}).get("offsets"), PATIENCE)
        worker.create("sink", {"connector.class": "FileStreamSink", "file": str(sink), "topics": "lines"})
        until("the sink commits", lambda: (worker.call("GET", "/connectors/sink/offsets") or {}).get("offsets"), PATIENCE)
        until("every line arrives", lambda: sink.read_text() == source.read_text(), PATIENCE)


def nothing_was_denied(server, _):
    def denials():
        return [line for file in Path(server.folder).glob("audit/refusals*") for line in file.read_text().splitlines()]

    assert server.ask("GET", USERS, token=server.keys.token("marker"))[0] == 403
    until("the audit log is written", lambda: any("marker" in line for line in denials()))
    assert len(denials()) == 1, denials()


if __name__ == "__main__":
    if shutil.which("mvn") and shutil.which("javac"):
        streams.build()
        connect.fetch_connect()
        node = SecureServer(sys.argv[1])
        checks = [streams_counts_exactly_once, connect_copies_a_file, nothing_was_denied]
        run_checks(checks, [node], node, kafka_clients(node, node.token))
    print("NOT RUN: Kafka Streams and Kafka Connect need mvn and javac")
