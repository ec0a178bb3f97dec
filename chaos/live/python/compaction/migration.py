"""A topic that was compacted before format 6, when compaction only marked the live entries, reads the same after an upgrade. Its
next compaction frees the old ledgers.

`python compaction/migration.py OUT --keep` writes the test data into OUT instead; `MERIDIAN_BIN` must be commit 8d82549.
"""

import json
import os
import sys
import tarfile
import tempfile
from pathlib import Path

from compacted_topic import CompactedTopic
from kept import pack
from region import Region, until

ARCHIVE = "marked_compaction"
FILLER = "x" * 10_000


def keep(out, topic):
    with tempfile.TemporaryDirectory() as directory:
        server = Region(directory)
        server.http("PUT", "/admin/v2/namespaces/public/default/compactionThreshold", 1 << 40)
        client = server.client()
        topic.write(client, [("still", "written once"), ("deleted", "value"), *[("large", FILLER)] * 100, ("deleted", "")])
        topic.write(client, ((f"key-{n % 15}", f"value {n}") for n in range(20)), batching_enabled=True, batching_max_messages=10)
        topic.compact(server)
        topic.write(client, [("key-0", "after compaction"), ("key-1", "")])
        manifest = {"expected": topic.expected, "read": topic.read(client)}
        client.close()
        server.stop()
        pack(out, ARCHIVE, {"standalone": server.folder}, manifest)


def check(directory, topic):
    with tarfile.open(Path(__file__).with_name(f"{ARCHIVE}.tar.xz")) as archive:
        archive.extractall(directory, filter="data")
    manifest = json.loads(Path(directory, "manifest.json").read_text())
    server, topic.expected = Region(directory), manifest["expected"]
    client = server.client()
    assert topic.read(client) == [tuple(pair) for pair in manifest["read"]]
    topic.assert_lookups(server, topic.expected)
    topic.compact_after_current_run(server)
    until("the old ledgers are freed", lambda: server.stats(topic.name)["storageSize"] < 10 * len(FILLER), 60)
    server.kill()
    server.start()
    topic.assert_compacted(client)
    topic.assert_lookups(server, topic.expected)
    client.close()
    server.stop()


(keep if sys.argv[2:] == ["--keep"] else check)(sys.argv[1], CompactedTopic("public/default/prices"))
sys.stdout.flush()
os._exit(0)
