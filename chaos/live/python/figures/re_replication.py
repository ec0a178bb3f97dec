"""Measures re-replication. One of three nodes is down while messages are published, and then returns. The time runs from its
first copied batch to its last, beside a quiet publisher. Writes `re_replication.json` into DIRECTORY."""

import argparse
import tempfile
import time
from itertools import pairwise
from pathlib import Path

from cluster import Cluster
from measured_server import report
from region import until
from repair import metric
from repair_workers import COPIED, Nodes, publish_closed_ledgers
from steady import Writer

PAUSE_S = 0.002


def p99_ms(receipt_times: list[float]) -> float:
    latencies = sorted(after - before - PAUSE_S for before, after in pairwise(receipt_times))
    return 1000 * latencies[len(latencies) * 99 // 100]


def measure(cluster: Cluster, topics: int, mib: int, size: int) -> dict[str, float]:
    leader = cluster.leader()
    target = next(node for node in cluster.nodes if node is not leader)
    target.kill()
    until("the node is declared dead", lambda: len(cluster.answered("GET", "/admin/v2/brokers/east")) == 2)
    total = size * len(publish_closed_ledgers(cluster, topics, mib, size))
    writer = Writer(cluster, pause_s=PAUSE_S)
    writer.start()
    target.start()
    until("the repair starts", lambda: metric(cluster, COPIED) > 0, 120)
    before, start, first = metric(cluster, COPIED), time.monotonic(), len(writer.times)
    until("the repair ends", lambda: metric(cluster, COPIED) >= total, 120 + mib)
    rate, last = (total - before) / (time.monotonic() - start), len(writer.times)
    writer.goes_on("after the repair", count=500)
    writer.stop()
    return {
        "mib": total >> 20,
        "mib_per_s": rate / (1 << 20),
        "hours_per_tib": (1 << 40) / rate / 3600,
        "mib_copied_by_the_leader": metric(Nodes(leader), COPIED) / (1 << 20),
        "publish_p99_ms_meanwhile": p99_ms(writer.times[first:last]),
        "publish_p99_ms_afterwards": p99_ms(writer.times[last:]),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--mib", type=int, default=1024)
    parser.add_argument("--topics", type=int, default=8)
    parser.add_argument("--entry-bytes", type=int, default=128 << 10)
    options = parser.parse_args()
    options.directory.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=options.directory) as data:
        cluster = Cluster(data)
        try:
            figures = measure(cluster, options.topics, options.mib, options.entry_bytes)
        finally:
            cluster.stop()
    report(options.directory / "re_replication.json", figures, {})


if __name__ == "__main__":
    main()
