"""What an orchestrator sees of a node, and clients that run meanwhile."""

import shutil
from pathlib import Path

from members import admin, number
from region import until
from workload import Reader, Writer, prepare, read_back

TOPICS = [f"persistent://public/default/numbers-{index}" for index in range(6)]


def is_ready(node):
    return node.ask("GET", "/readyz")[0] == 200


def wait_until_ready(cluster):
    until("all nodes are ready", lambda: all(map(is_ready, cluster.nodes)), 90)


def why_not_ready(node):
    """Empty for a node that is ready."""
    status, response = node.ask("GET", "/readyz")
    return "" if status == 200 else response["reason"]


def can_stop(cluster, node):
    """The exit code and the error of the command."""
    code, _, error = admin(cluster, "cluster", "can-stop", str(number(cluster, node)))
    return code, error


def empty_disk(node):
    shutil.rmtree(Path(node.folder, "data"))


def edit_config(node, old, new):
    config = Path(node.config)
    assert old in config.read_text()
    config.write_text(config.read_text().replace(old, new))


class Traffic:
    """A writer and a reader for each topic."""

    def __init__(self, cluster):
        prepare(cluster)
        self.client = cluster.client()
        self.readers = [Reader(self.client, topic) for topic in TOPICS]
        self.writers = [Writer(self.client, topic, 0.02) for topic in TOPICS]
        for thread in (*self.readers, *self.writers):
            thread.start()

    def verify(self):
        """Stops the writers, and checks that each message with a receipt was consumed and is stored once."""
        for writer in self.writers:
            writer.stop()
        pairs = list(zip(self.readers, self.writers, strict=True))

        def has_everything():
            return all(reader.highest + 1 >= len(writer.receipts) for reader, writer in pairs)

        until("the consumers have everything", has_everything, 60)
        for reader, writer in pairs:
            wrong = reader.wrong or read_back(self.client, writer.topic, len(writer.receipts))
            assert not wrong, wrong
