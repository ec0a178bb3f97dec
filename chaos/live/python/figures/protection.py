"""Measures what protection costs in two one-node regions: the commit of a Kafka transaction, and `geo check` and its continuous
form with many topics. Writes `protection.json` into DIRECTORY."""

import argparse
import statistics
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from kafka.kafka_clients import TIMEOUT, Clients
from measured_server import report
from region import joined, run, until
from tenant_figures import cpu_seconds

IDLE_SECONDS = 30
COMMITS = 300
NAMESPACE = "acme/orders"
LOGIN = {
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "PLAIN",
    "sasl.username": NAMESPACE,
    "sasl.password": "token:none",
}


def geo(east: Any, *words: str) -> int:
    return int(run("geo", *words, "--namespace", NAMESPACE, "--admin-url", f"http://127.0.0.1:{east.ports['http']}")[0])


def set_protected(east: Any, is_protected: bool) -> None:
    # A binary from before exact copies can be measured too.
    convert = ["--convert"] if "--convert" in run("geo", "protect", "--help")[1] else []
    protect = ("protect", "--primary", "east", "--standby", "west", *convert)
    steps = [protect] if is_protected else [("unprotect",), ("remove-primary",)]
    for step in steps:
        assert geo(east, *step) == 0, step


def idle_percent(east: Any) -> float:
    """The primary's share of a core while no client is active."""
    before = cpu_seconds(east)
    time.sleep(IDLE_SECONDS)
    return 100 * (cpu_seconds(east) - before) / IDLE_SECONDS


def check_seconds(east: Any) -> float:
    start = time.monotonic()
    assert geo(east, "check", "--to", "west") == 0
    return time.monotonic() - start


def commit_ms(clients: Any) -> float:
    """The median of transactions with one record in each of two partitions, which are written before the time is taken."""
    producer, times = clients.producer({"transactional.id": "bench", "linger.ms": 0}), []
    producer.init_transactions(TIMEOUT)
    for _ in range(COMMITS):
        producer.begin_transaction()
        for partition in range(2):
            producer.produce("commits", b"result", partition=partition)
        producer.flush(TIMEOUT)
        start = time.monotonic()
        producer.commit_transaction(TIMEOUT)
        times.append(time.monotonic() - start)
    return 1000 * statistics.median(times)


def measure_commits(east: Any) -> dict[str, float]:
    clients = Clients(int(east.addresses["kafka"].rsplit(":", 1)[1]), settings=LOGIN)
    clients.create("commits", 2)
    plain = commit_ms(clients)
    set_protected(east, True)
    protected = commit_ms(clients)
    set_protected(east, False)
    return {"commit, ms, no primary": plain, "commit, ms, protected": protected}


def measure_check(east: Any, west: Any, topics: int) -> dict[str, float]:
    path = f"/admin/v2/persistent/{NAMESPACE}"
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda number: east.http("PUT", f"{path}/t{number}/subscription/app"), range(topics)))
    set_protected(east, True)
    until("west has the topics", lambda: len(west.http("GET", path)) >= topics and geo(east, "check", "--to", "west") == 0, 600)
    seconds = statistics.median(check_seconds(east) for _ in range(3))
    protected = idle_percent(east)
    set_protected(east, False)
    until("replication is idle", lambda: geo(east, "status") == 0, 600)
    return {
        "geo check, s": seconds,
        "idle, % of a core, protected": protected,
        "idle, % of a core, no primary": idle_percent(east),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--topics", type=int, default=10_000)
    options = parser.parse_args()
    options.directory.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=options.directory) as data:
        regions = joined(data, "--kafka-port", "0")
        try:
            figures = measure_commits(regions["east"]) | measure_check(regions["east"], regions["west"], options.topics)
        finally:
            for region in regions.values():
                region.kill()
    report(options.directory / "protection.json", figures, {"geo check, s": "≤ 5"})


if __name__ == "__main__":
    main()
