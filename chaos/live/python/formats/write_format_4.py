"""Writes the test data of format 4 into OUT: what `kept.py` writes, and on the single server a paged ledger list."""

import os
import sys
import tempfile
from pathlib import Path

from cluster import Cluster
from kept import EARLIEST, PLANS, Loopback, fill, pack
from region import Region

PAGED = "persistent://public/default/paged"
LEDGERS = 2_100


def write_paged_topic(server):
    client = server.client()
    client.subscribe(PAGED, "all", initial_position=EARLIEST).close()
    producer, texts = client.create_producer(PAGED), [f"ledger {number}" for number in range(LEDGERS)]
    for text in texts:
        producer.send(text.encode())
    client.close()
    return {f"{PAGED} all": texts}


def main(out, folder):
    config = Path(folder, "alone.toml")
    config.write_text("[topics]\nledger_max_entries = 1\n")
    alone = Region(folder, "standalone", "--config", str(config))
    held = fill(alone)
    held["unread"] |= write_paged_topic(alone)
    alone.stop()
    metadata = (path.read_bytes() for path in Path(alone.folder, "meta").rglob("*") if path.is_file())
    assert any(b"a paged ledger list" in content for content in metadata)
    pack(out, "alone", {"data": alone.folder}, held)
    region = Cluster(folder, net=Loopback(), plans=PLANS)
    held = fill(region.nodes[0])
    region.stop()
    folders = {f"data-{node.index}": os.path.join(node.folder, "data") for node in region.nodes}
    pack(out, "three", folders | {"identity": region.identity}, held)


os.makedirs(sys.argv[1], exist_ok=True)
with tempfile.TemporaryDirectory() as scratch:
    main(sys.argv[1], scratch)
os._exit(0)
