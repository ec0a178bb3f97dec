"""One node of three has a small disk. Although no policy asks for it, the region offloads when that disk nears full, so the
node takes more than its size in messages, and all of them can be read."""

import os
import subprocess
import sys
from pathlib import Path

import disks
import pulsar
from cluster import Cluster
from members import move
from region import until

DISK, PIECE, AT_ONCE = 512 * disks.MIB, 1 * disks.MIB, 8
# Files have 64 MiB, and 128 MiB are reserved: offloading starts with the fourth file, and the sixth fills the disk.
EARLY_PERCENT, EARLY_FILES = 60, 4
COUNT = DISK // PIECE + 32
TOPIC = "persistent://public/default/large"
FILLER = os.urandom(PIECE)


def publish(client, small):
    """No faster than the store takes it, which early offloading cannot make up for."""
    producer, results = client.create_producer(TOPIC, batching_enabled=False), []

    def has_room():
        if len(list(small.rglob("log-0*"))) < EARLY_FILES:
            return True
        producer.send(b"")  # The ledger with a topic's last entry is never released.
        return False

    for number in range(COUNT):
        producer.send_async(number.to_bytes(8, "big") + FILLER, lambda result, _: results.append(result))
        if (number + 1) % AT_ONCE == 0:
            producer.flush()
            until("offloading makes room on the small disk", has_room)
    until("every message has a receipt", lambda: len(results) == COUNT)
    assert set(results) == {pulsar.Result.Ok}, set(results)


def main():
    disks.enter_own_mounts()
    folder = Path(sys.argv[1]).resolve()
    small = folder / "east-1/data"
    for directory in (small, folder / "cold"):
        directory.mkdir(parents=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK}", "tmpfs", small], check=True)
    offload = f'[offload]\ndriver = "filesystem"\nbucket = "{folder}/cold"\nearly_percent = {EARLY_PERCENT}\n'
    cluster = Cluster(str(folder), extra=offload)
    owner, filling, _ = cluster.nodes
    client = cluster.client()
    try:
        consumer = client.subscribe(TOPIC, "late", receiver_queue_size=8)
        move(cluster, TOPIC, owner)
        publish(client, small)
        assert "has reached [offload] early_percent" in owner.logged()
        assert "nearly full" not in filling.logged(), "the small disk became full"
        pieces = filter(None, iter(lambda: consumer.receive(30_000).data(), None))
        for number in range(COUNT):
            assert next(pieces) == number.to_bytes(8, "big") + FILLER, number
    finally:
        client.close()
        cluster.stop()


main()
