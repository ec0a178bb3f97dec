"""A sink must not take the new messages of a restored region for redeliveries, whatever their publish times."""

from contextlib import ExitStack

from fixture import FOLDER, Connectors, eventually, grants
from kafka.kafka_clients import Clients
from region import Region, free_ports, run

FILES, REPOSITORY = FOLDER.resolve() / "files", str(FOLDER / "repository")
[KAFKA_PORT] = free_ports(1)


def start(directory, stack):
    (FOLDER / directory).mkdir()
    node = Region(str(FOLDER / directory), "east", "--kafka-port", str(KAFKA_PORT), *grants(FILES))
    stack.callback(node.kill)
    return node


def cli(node, *arguments):
    code, _, error = run(*arguments, "--admin-url", f"http://127.0.0.1:{node.ports['http']}")
    assert code == 0, error


def copy(text):
    producer = Clients(KAFKA_PORT).producer()
    producer.produce("lines-in", text, timestamp=1_000_000)
    assert producer.flush(30) == 0
    eventually(lambda: text in [file.read_text().strip() for file in FILES.glob("public/**/[0-9]*.*")])


if __name__ == "__main__":
    FILES.mkdir()
    with ExitStack() as resources:
        original = start("original", resources)
        sinks = Connectors(original, "sink")
        sinks.create("lines", "file", configs={"directory": str(FILES), "format": "lines", "batchTimeMs": 100})
        cli(original, "backup", "--to", REPOSITORY)
        # A restart moves on to higher ledger IDs.
        original.stop()
        original.start()
        copy("before")
        original.stop()
        restored = start("restored", resources)
        cli(restored, "restore", "--from", REPOSITORY)
        copy("after")
