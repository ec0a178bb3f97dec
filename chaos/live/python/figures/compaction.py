"""Measures compaction and key lookup. Each key is written twice, with random values; then the topic is compacted and keys are
looked up over HTTP. Live data is the bytes of the keys and their latest values. Writes `compaction.json` into DIRECTORY."""

import argparse
import http.client
import random
import statistics
import time
from pathlib import Path

from measured_server import MeasuredServer, measured_server, report
from region import until

TOPIC, PATH = "persistent://public/default/table", "persistent/public/default/table"
KEY_BYTES = len("key-000000000")
LOOKUPS, CACHED_KEYS = 2_000, 100
GOALS = {
    "peak_mib": "at most 256",
    "stored_to_live_ratio": "at most 1.3",
    "cached_lookup_p99_ms": "below 2",
    "reads_per_cold_lookup": "at most 2",
}


def compact(server: MeasuredServer) -> float:
    started = time.monotonic()
    server.region.http("PUT", f"/admin/v2/{PATH}/compaction")
    while (status := server.region.http("GET", f"/admin/v2/{PATH}/compaction"))["status"] == "RUNNING":
        time.sleep(0.1)
    if status["status"] != "SUCCESS":
        raise RuntimeError(f"compaction failed: {status}")
    return time.monotonic() - started


def size_after_trimming(server: MeasuredServer) -> int:
    """Waits until the size has not changed for ten seconds."""
    sizes: list[int] = []

    def is_settled() -> bool:
        time.sleep(1)
        sizes.append(server.region.stats(TOPIC)["storageSize"])
        return sizes[-10:] == [sizes[-1]] * 10

    until("the topic's size settles", is_settled, 300)
    return sizes[-1]


def look_up(server: MeasuredServer, keys: list[int], value_bytes: int) -> tuple[list[float], float]:
    """The milliseconds of each lookup, and the server's read system calls per lookup."""
    connection = http.client.HTTPConnection("127.0.0.1", server.region.ports["http"])
    reads, times = server.counter("io", "syscr"), []
    for key in keys:
        started = time.perf_counter()
        connection.request("GET", f"/topics/{PATH}/keys/key-{key:09}")
        response = connection.getresponse()
        body = response.read()
        times.append(1000 * (time.perf_counter() - started))
        if (response.status, len(body)) != (200, value_bytes):
            raise RuntimeError(f"key {key}: {response.status} {body!r}")
    return times, (server.counter("io", "syscr") - reads) / len(keys)


def measure_lookups(server: MeasuredServer, keys: int, value_bytes: int) -> dict[str, float]:
    """A restart empties the server's caches. The first lookup loads the topic, and is reported separately."""
    server.restart()
    [first], _ = look_up(server, [0], value_bytes)
    sample = random.sample(range(keys), min(keys, LOOKUPS))
    cold, cold_reads = look_up(server, sample, value_bytes)
    look_up(server, sample[:CACHED_KEYS], value_bytes)
    cached, cached_reads = look_up(server, random.choices(sample[:CACHED_KEYS], k=LOOKUPS), value_bytes)
    return {
        "first_lookup_ms": first,
        "cold_lookup_p50_ms": statistics.median(cold),
        "cold_lookup_p99_ms": statistics.quantiles(cold, n=100)[98],
        "reads_per_cold_lookup": cold_reads,
        "cached_lookup_p50_ms": statistics.median(cached),
        "cached_lookup_p99_ms": statistics.quantiles(cached, n=100)[98],
        "reads_per_cached_lookup": cached_reads,
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--keys", type=int, default=10_000_000)
    parser.add_argument("--value-bytes", type=int, default=100)
    options = parser.parse_args()
    with measured_server(options.directory) as server:
        # A threshold keeps the messages until the first run; this one is never reached.
        server.region.http("PUT", "/admin/v2/namespaces/public/default/compactionThreshold", 1 << 50)
        for _ in range(2):
            server.bulk("keys", TOPIC, options.keys, options.value_bytes)
        live, before = options.keys * (KEY_BYTES + options.value_bytes), server.region.stats(TOPIC)["storageSize"]
        figures = {"keys": options.keys, "live_mib": live / 2**20, "stored_before_mib": before / 2**20}
        figures["peak_while_publishing_mib"] = server.peak_mib()
        # The peak of the next process is that of compaction alone.
        server.restart()
        figures["compaction_seconds"] = compact(server)
        after = size_after_trimming(server)
        figures |= {"peak_mib": server.peak_mib(), "stored_after_mib": after / 2**20, "stored_to_live_ratio": after / live}
        figures |= measure_lookups(server, options.keys, options.value_bytes)
    report(options.directory / "compaction.json", figures, GOALS)


if __name__ == "__main__":
    main()
