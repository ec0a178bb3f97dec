"""A tenant that has the server decompress large batches is billed for it, and its neighbour does not wait behind them."""

import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from quotas.quota_clients import Tenant, seconds_of, start_server
from region import until
from services.fixtures import TIMEOUT, run_checks
from tokens import Keys

CLIENTS, BATCHES = 8, 8
LARGE = {"compression.type": "zstd", "message.max.bytes": 8 << 20, "message.timeout.ms": 120_000}


def beside_neighbour(neighbour, actions):
    """Runs the actions together. Returns the neighbour's median latency, and the time for each of their batches."""

    def round_trip():
        neighbour.produce("t", b"x")
        assert neighbour.flush(TIMEOUT) == 0

    round_trip()
    latencies, started = [], time.monotonic()
    with ThreadPoolExecutor(len(actions)) as pool:
        running = [pool.submit(action) for action in actions]
        while not all(future.done() for future in running):
            latencies.append(seconds_of(round_trip))
    assert not any(future.result() for future in running)
    median, per_batch = statistics.median(latencies), (time.monotonic() - started) / (CLIENTS * BATCHES)
    print(f"{len(latencies)} round trips, median {median * 1000:.1f} ms; {per_batch * 1000:.1f} ms per batch", flush=True)
    return median, per_batch


def decompression_is_billed_and_shared(server, keys):
    noisy, quiet = Tenant(server, keys, "noisy"), Tenant(server, keys, "quiet")
    app, neighbour = noisy.role("app"), quiet.role("app").kafka().producer({"linger.ms": 0})
    kafka = app.kafka()

    def flood():
        producer = kafka.producer(LARGE)
        producer.list_topics("t", TIMEOUT)
        for _ in range(BATCHES):
            producer.produce("t", b"abcd" * (1 << 20))
        return producer.flush(120)

    median, per_batch = beside_neighbour(neighbour, [flood] * CLIENTS)
    beside_neighbour(neighbour, [lambda: app.consume_pulsar("t", CLIENTS * BATCHES)])
    assert median < per_batch
    assert ("cpuShare", "tenant noisy") in noisy.throttles()
    until("the conversions are billed", lambda: noisy.usage()["msgDelivered"] == CLIENTS * BATCHES)
    usage, micros_min = noisy.usage(), CLIENTS * BATCHES * 1000
    print({name: (usage[name], quiet.usage()[name]) for name in ("bytesIn", "cpuMicros", "poolCpuMicros")})
    assert micros_min < usage["poolCpuMicros"] < usage["cpuMicros"] - micros_min, usage


if __name__ == "__main__":
    signing = Keys(sys.argv[1], "secret")
    node = start_server(sys.argv[1], signing)
    run_checks([decompression_is_billed_and_shared], [node], node, signing)
