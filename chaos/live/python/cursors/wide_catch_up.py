"""A consumer catches up on partitions whose entries are interleaved in the log. The server reads at most three times the backlog,
and its memory stays near the size of its caches."""

import sys
from pathlib import Path

from backups import path
from region import Region

MESSAGES, SIZE = 10_000, 1024


def counter(region, file, name):
    lines = Path(f"/proc/{region.process.pid}/{file}").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(name))


def catch_up(region, partitions):
    topic = f"public/default/wide-{partitions}"
    region.http("PUT", f"{path(topic)}/partitions", partitions)
    region.http("PUT", f"{path(topic)}/subscription/s")
    client = region.client()
    producer = client.create_producer(topic, block_if_queue_full=True)
    for _ in range(MESSAGES):
        producer.send_async(bytes(SIZE), lambda *_: None)
    producer.flush()
    client.close()
    region.stop()
    region.start()

    read, resident_kib = counter(region, "io", "rchar"), counter(region, "status", "VmHWM")
    client = region.client()
    consumer = client.subscribe(topic, "s")
    for _ in range(MESSAGES):
        consumer.acknowledge(consumer.receive(30_000))
    read, grown_kib = counter(region, "io", "rchar") - read, counter(region, "status", "VmHWM") - resident_kib
    client.close()
    assert read <= 3 * MESSAGES * SIZE, f"{partitions} partitions: {read} bytes read"
    assert grown_kib < 150 << 10, f"{partitions} partitions: memory grew by {grown_kib} KiB"


def main():
    region = Region(sys.argv[1])
    try:
        for partitions in (10, 100):
            catch_up(region, partitions)
    finally:
        region.kill()


if __name__ == "__main__":
    main()
