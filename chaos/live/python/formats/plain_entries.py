"""Entries in the plain format reach a Pulsar client, also after kill -9 and after backup and restore.

`python formats/plain_entries.py OUT --keep` writes the test data of format 5 into OUT instead, with the binary of `MERIDIAN_BIN`.
"""

import os
import struct
import sys
import tempfile
import time

import kept
import pulsar
from cluster import Cluster
from region import Region, run
from wire import crc32c

TOPIC = "persistent://public/default/plain"
FORMAT_5 = "[server]\ndata_format = 5\n"
BATCHES = [["a", "b", "c"], ["d"], ["e", "f"]]
TEXTS = [text for batch in BATCHES for text in batch]


class Format5Cluster(Cluster):
    def config(self, *arguments: object, **options: object) -> str:
        return super().config(*arguments, **options).replace("[server]\n", FORMAT_5, 1)


def tagged_plain(sequence_id: int, texts: list[str]) -> bytes:
    """A batch in the plain format, tagged for a SEND command. Each value is also its record's key."""
    fields = [b"plain"] + [text.encode() for text in texts for _ in ("key", "value")]
    rest = struct.pack(">QQI", sequence_id, int(time.time() * 1000), len(texts))
    rest += b"".join(struct.pack(">I", len(field)) + field for field in fields)
    return b"\xffME\x02" + struct.pack(">II", len(texts), crc32c(rest)) + rest


def publish(server: Region) -> list[str]:
    """Sends every batch to a topic with the subscription `all`; returns the names of the responses."""
    server.http("PUT", "/admin/v2/persistent/public/default/plain/subscription/all")
    responses, sequence_id = [], 0
    with server.raw().log_in() as connection:
        name, answer = connection.ask("producer", topic=TOPIC, producer_id=1)
        assert name == "producer_success", answer
        for batch in BATCHES:
            connection.send("send", tagged_plain(sequence_id, batch), producer_id=1, sequence_id=sequence_id)
            responses.append(connection.receive()[0])
            if responses[-1] != "send_receipt":
                break
            sequence_id += len(batch)
    return responses


def assert_readable(server: Region) -> None:
    client = server.client()
    reader = client.create_reader(TOPIC, pulsar.MessageId.earliest)
    messages = [reader.read_next(20_000) for _ in TEXTS]
    assert [(message.partition_key(), message.data().decode()) for message in messages] == [(text, text) for text in TEXTS]
    client.close()


def start(folder: str, name: str) -> Region:
    config = os.path.join(folder, "format-5.toml")
    with open(config, "w") as file:
        file.write(FORMAT_5)
    return Region(folder, name, "--config", config)


def addresses(server: Region) -> list[str]:
    return [
        "--service-url",
        f"pulsar://127.0.0.1:{server.ports['pulsar']}",
        "--admin-url",
        f"http://127.0.0.1:{server.ports['http']}",
    ]


def check(folder: str) -> None:
    default = Region(folder, "default")
    assert publish(default) == ["send_error"], "the format is off until data_format is raised"
    default.stop()

    source = start(folder, "source")
    assert publish(source) == ["send_receipt"] * len(BATCHES)
    source.kill()
    source.start()
    assert_readable(source)

    repository, target = os.path.join(folder, "backups"), start(folder, "target")
    for command in (["backup", "--to", repository, *addresses(source)], ["restore", "--from", repository, *addresses(target)]):
        code, out, error = run(*command)
        assert code == 0, (command, out, error)
    assert_readable(target)


def keep(out: str) -> None:
    """Writes what `kept.py` writes, and on the single server entries in the plain format."""
    os.makedirs(out, exist_ok=True)
    with tempfile.TemporaryDirectory() as folder:
        alone = start(folder, "standalone")
        held = kept.fill(alone)
        assert publish(alone) == ["send_receipt"] * len(BATCHES)
        held["unread"][f"{TOPIC} all"] = TEXTS
        alone.stop()
        kept.pack(out, "alone", {"data": alone.folder}, held)
        region = Format5Cluster(folder, net=kept.Loopback(), plans=kept.PLANS)
        held = kept.fill(region.nodes[0])
        region.stop()
        folders = {f"data-{node.index}": os.path.join(node.folder, "data") for node in region.nodes}
        kept.pack(out, "three", folders | {"identity": region.identity}, held)


if __name__ == "__main__":
    (keep if sys.argv[2:] == ["--keep"] else check)(sys.argv[1])
    sys.stdout.flush()
    os._exit(0)
