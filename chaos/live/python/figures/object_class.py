"""Measures the storage class `object` on SeaweedFS, beside plain PUTs. Writes `object_class.json` into DIRECTORY."""

import argparse
import base64
import hashlib
import json
import os
import queue
import re
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import pulsar
from measured_server import report
from offload.stores import OWNER_STAMP, SeaweedFS, succeeds
from offload.tiered import TieredRegion
from region import BINARY, until

FLUSH_INTERVAL_MS = 250
# As many as a node's journal has in flight.
CONCURRENT_PUTS = 8
# Merges that the last messages have caused end within this time.
SETTLE_SECONDS = 5
GOALS = {
    "publish_to_raw_put": "at least 0.8",
    "p99_to_interval_and_two_puts": "at most 1",
    "slow_topics_puts_per_second": "at most 5",
    "idle_puts": "0",
}
Figures = dict[str, float]


def run_bench(directory: str, *words: object) -> Any:
    command = [BINARY, "bench", *map(str, words), "--disk", directory, "--out", f"{directory}/bench.json", "-o", "json"]
    return json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)


def checksum_headers(body: bytes) -> dict[str, str]:
    """Those that the server sends by default."""
    digest = hashlib.sha256(body).digest()
    return {"x-amz-content-sha256": digest.hex(), "x-amz-checksum-sha256": base64.b64encode(digest).decode()}


class Bench:
    """A new store and server. The server and the baseline take the same path to the store."""

    def __init__(self, directory: str, seconds: float, is_proxied: bool, stack: ExitStack) -> None:
        self.directory, self.seconds = directory, seconds
        self.store = SeaweedFS(directory, stack).wait()
        # SeaweedFS takes about 20 s for the first object that needs a volume.
        until("SeaweedFS has a volume", lambda: succeeds(lambda: self.store.request("PUT", "warm", os.urandom(1 << 20))), 90)
        if is_proxied:
            self.store.port = int(self.store.proxy.url.rsplit(":", 1)[1])
        endpoint = f"http://127.0.0.1:{self.store.port}"
        self.region = TieredRegion(
            directory, self.store, ledger_entries=50_000, endpoint=endpoint, flush_interval_ms=FLUSH_INTERVAL_MS
        )
        stack.callback(self.region.kill)
        self.region.http("POST", "/admin/v2/namespaces/public/default/storageClass", "object")

    def run(self, *words: object) -> Any:
        """The raw data of one round of `meridian bench`."""
        url = f"pulsar://127.0.0.1:{self.region.ports['pulsar']}"
        flags = ["--service-url", url, "--rounds", 1, "--duration", f"{self.seconds * 1000:.0f}ms"]
        return run_bench(self.directory, *words, *flags)["rounds"][0]

    def object_bytes(self) -> int:
        """The mean size of the flushes so far."""
        text = self.region.http("GET", "/metrics")
        size, count = (
            float(re.findall(rf"^meridian_journal_{name}_total\S* (\S+)", text, re.MULTILINE)[0])
            for name in ("flushed_bytes", "flushes")
        )
        return int(size / count)

    def raw_puts(self, size: int, concurrency: int, has_checksum: bool = False) -> tuple[float, list[float]]:
        """MB/s, and the milliseconds of each PUT. Ends the server first, so that its merges do not slow the baseline."""
        self.region.kill()
        body, start = os.urandom(size), time.perf_counter()

        def write(writer: int) -> list[float]:
            times: list[float] = []
            while (sent := time.perf_counter()) < start + self.seconds or len(times) < 2:
                headers = checksum_headers(body) if has_checksum else None
                assert self.store.request("PUT", f"raw/{has_checksum}-{writer}-{len(times)}", body, headers=headers)[0] == 200
                times.append((time.perf_counter() - sent) * 1000)
            return times

        with ThreadPoolExecutor(concurrency) as pool:
            times = [each for own in pool.map(write, range(concurrency)) for each in own]
        return len(times) * size / 1e6 / (time.perf_counter() - start), times


@contextmanager
def started(options: argparse.Namespace, delay_ms: int, counts_requests: bool = False) -> Iterator[Bench]:
    with tempfile.TemporaryDirectory(dir=options.directory) as data, ExitStack() as stack:
        bench = Bench(data, options.seconds, counts_requests or delay_ms > 0, stack)
        bench.store.proxy.delay = delay_ms / 1000
        try:
            yield bench
        except Exception:
            print(bench.region.logged()[-3000:])
            raise


def publish(options: argparse.Namespace, delay_ms: int) -> Figures:
    with started(options, delay_ms) as bench:
        rate, size = bench.run("publish", "--connections", 8, "--window", options.window)["mb_per_s"], bench.object_bytes()
        raw, _ = bench.raw_puts(size, CONCURRENT_PUTS)
        checked, _ = bench.raw_puts(size, CONCURRENT_PUTS, has_checksum=True)
    return {
        "object_bytes": size,
        "publish_mb_s": rate,
        "raw_put_mb_s": raw,
        "publish_to_raw_put": rate / raw,
        "publish_to_put_with_checksum": rate / checked,
    }


def latency(options: argparse.Namespace, delay_ms: int) -> Figures:
    """The bound takes the p99 of plain PUTs."""
    with started(options, delay_ms) as bench:
        receipts = bench.run("latency")["latency_from_intended"]
        _, times = bench.raw_puts(bench.object_bytes(), 1)
    p99, put_p99 = receipts["p99"] / 1000, statistics.quantiles(times, n=100, method="inclusive")[-1]
    return {
        "publish_p50_ms": receipts["p50"] / 1000,
        "publish_p99_ms": p99,
        "raw_put_p50_ms": statistics.median(times),
        "raw_put_p99_ms": put_p99,
        "p99_to_interval_and_two_puts": p99 / (FLUSH_INTERVAL_MS + 2 * put_p99),
    }


def send_slowly(producers: list[pulsar.Producer], seconds: float) -> None:
    """One message per topic every ten seconds, evenly spread."""
    results: queue.SimpleQueue[pulsar.Result] = queue.SimpleQueue()
    start, rate = time.perf_counter(), len(producers) / 10
    count = max(1, int(seconds * rate))
    for number in range(count):
        time.sleep(max(0, start + number / rate - time.perf_counter()))
        producers[number % len(producers)].send_async(b"x" * 100, lambda result, _: results.put(result))
    assert {results.get(timeout=60) for _ in range(count)} == {pulsar.Result.Ok}


def slow_topics(options: argparse.Namespace, delay_ms: int) -> Figures:
    """Counts every request at the proxy. The region's owner stamp, which is written with any class, is counted separately."""
    requests: list[str] = []

    def record(method: str, target: str, body: bytes, forward: Callable[[bytes], object]) -> object:
        requests.append(f"stamp {method}" if OWNER_STAMP in target else method)
        return forward(body)

    with started(options, delay_ms, counts_requests=True) as bench:
        client, names = bench.region.client(), [f"slow-{number}" for number in range(options.topics)]
        with ThreadPoolExecutor(32) as pool:
            producers = list(pool.map(lambda name: client.create_producer(name, batching_enabled=False), names))
        bench.store.proxy.fault, start = record, time.perf_counter()
        send_slowly(producers, options.slow_seconds)
        seconds = time.perf_counter() - start
        figures = {f"slow_topics_{method.lower()}s_per_second": requests.count(method) / seconds for method in ("PUT", "GET")}
        time.sleep(SETTLE_SECONDS)
        requests.clear()
        time.sleep(options.slow_seconds)
        figures |= {"idle_puts": requests.count("PUT"), "idle_owner_stamp_puts": requests.count("stamp PUT")}
        client.close()
    return figures


def disk_class(options: argparse.Namespace) -> Figures:
    """`meridian bench all` starts the servers, and alternates the binaries."""
    fields, figures = {"publish": "/mb_per_s", "unbatched": "/mb_per_s", "latency": "/latency_from_send/p50"}, {}
    flags = ["--program", f"new={BINARY}", "--program", f"old={options.older}", "--rows", ",".join(fields)]
    with tempfile.TemporaryDirectory(dir=options.directory) as data:
        result = run_bench(data, "all", *flags, "--rounds", options.rounds, "--duration", f"{options.seconds * 1000:.0f}ms")
    for row in result["rows"].values():
        medians = next(figure["medians"] for figure in row["figures"] if figure["field"] == fields[row["scenario"]])
        figures[f"disk_{row['scenario']}_to_older"] = medians["new"] / medians["old"]
    return figures


def main() -> None:
    rows = {"publish": publish, "latency": latency, "slow-topics": slow_topics}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--rows", nargs="*", choices=list(rows), default=list(rows), help="the rows of the class object")
    parser.add_argument("--delays", nargs="+", type=int, default=[0, 50], help="milliseconds added to each request")
    parser.add_argument("--seconds", type=float, default=5, help="the duration of a load, and of its baseline")
    parser.add_argument("--window", type=int, default=128, help="batches of 128 KiB in flight on each of 8 connections")
    parser.add_argument("--topics", type=int, default=10_000, help="the number of slow topics")
    parser.add_argument("--slow-seconds", type=float, default=30, help="how long those publish, and then are idle")
    parser.add_argument("--older", type=Path, help="a binary with which to compare the class disk")
    parser.add_argument("--rounds", type=int, default=5, help="the rounds of that comparison")
    options = parser.parse_args()
    options.directory = options.directory.resolve()
    options.directory.mkdir(parents=True, exist_ok=True)
    figures: Figures = {"topics": options.topics}
    goals = {f"disk_{row}_to_older": "at least 0.97" for row in ("publish", "unbatched")}
    goals["disk_latency_to_older"] = "at most 1.03"
    for delay_ms in options.delays:
        goals |= {f"{name}_{delay_ms}ms": goal for name, goal in GOALS.items()}
        for row in options.rows:
            figures |= {f"{name}_{delay_ms}ms": value for name, value in rows[row](options, delay_ms).items()}
    if options.older:
        figures |= disk_class(options)
    report(options.directory / "object_class.json", figures, goals)


if __name__ == "__main__":
    main()
