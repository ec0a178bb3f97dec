"""Counts false automatic failovers of two one-node regions and a witness, while every link has a round trip of 100 ms and
1% loss, and replication saturates the link between the regions. Writes `failover_soak.json` into DIRECTORY."""

import argparse
import os
import threading
import time
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

import pulsar
from geo.auto_failover_three_nodes import leases_lost
from geo.kinds import NAMESPACE
from geo.links import Network
from geo.witness import await_eligible, protect, record, regions_with_witness
from measured_server import report
from region import until

ROUND_TRIP_S, LOSS = 0.1, 0.01
BULK_TOPIC, BULK_BYTES = f"persistent://{NAMESPACE}/bulk", 16_384
# The published rate as a multiple of the link's, so that a replication backlog always waits.
OVERLOAD = 1.02
PROBE_INTERVAL_S, SAMPLE_INTERVAL_S = 0.05, 60


class PacedProducer:
    """Publishes incompressible messages at a fixed rate, however long their receipts take."""

    def __init__(self, client: Any, topic: str, size: int, interval_s: float) -> None:
        self.producer = client.create_producer(topic, batching_enabled=False)
        self.receipts, self.errors, self.longest_gap_s = 0, 0, 0.0
        self.last_receipt_at, self.stopping = time.monotonic(), threading.Event()
        self.thread = threading.Thread(target=self.publish, args=(size, interval_s), daemon=True)
        self.thread.start()

    def publish(self, size: int, interval_s: float) -> None:
        due = time.monotonic()
        while not self.stopping.wait(max(0, due - time.monotonic())):
            due += interval_s
            self.producer.send_async(os.urandom(size), self.count_result)

    def count_result(self, result: Any, _message_id: Any) -> None:
        if result == pulsar.Result.Ok:
            self.longest_gap_s, self.last_receipt_at = self.gap_s(), time.monotonic()
            self.receipts += 1
        else:
            self.errors += 1

    def gap_s(self) -> float:
        """The longest time without a receipt, including the current one."""
        return max(self.longest_gap_s, time.monotonic() - self.last_receipt_at)

    def close(self) -> None:
        self.stopping.set()
        self.thread.join()
        self.producer.flush()


def replication_backlog(primary: Any) -> int:
    return int(primary.node.stats(BULK_TOPIC)["replication"].get("west", {}).get("replicationBacklog", 0))


def count_incidents(sites: tuple[Any, Any]) -> dict[str, float]:
    return {
        "failovers": max(record(site)["term"] for site in sites),
        "lease losses": sum(map(leases_lost, sites)),
        "bars": sum(site.node.logged().count("is barred as soon as") for site in sites),
    }


def soak(network: Any, sites: tuple[Any, Any], producers: list[PacedProducer], seconds: int) -> dict[str, float]:
    """Prints a line per sample, so that a partial run is useful."""
    rates, backlogs, start = [], [], time.monotonic()
    sampled_at, carried = start, network.carried_bytes["east", "west"]
    while (left := start + seconds - time.monotonic()) > 0:
        time.sleep(min(left, SAMPLE_INTERVAL_S))
        now, total = time.monotonic(), network.carried_bytes["east", "west"]
        rates.append(8 * (total - carried) / (now - sampled_at) / 1e6)
        sampled_at, carried = now, total
        backlogs.append(replication_backlog(sites[0]))
        state = f"{rates[-1]:.2f} Mbit/s, backlog {backlogs[-1]}, longest gap {producers[0].gap_s():.2f} s"
        print(f"{now - start:5.0f} s: {state}, {count_incidents(sites)}", flush=True)
    return count_incidents(sites) | {
        "longest gap between receipts, s": max(producer.gap_s() for producer in producers),
        "receipts": sum(producer.receipts for producer in producers),
        "failed sends": sum(producer.errors for producer in producers),
        "link use, Mbit/s, mean": sum(rates) / len(rates),
        "link use, Mbit/s, lowest sample": min(rates),
        "replication backlog, messages, lowest sample": min(backlogs),
        "replication backlog, messages, at the end": backlogs[-1],
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--seconds", type=int, default=3_600)
    parser.add_argument("--mbit", type=float, default=10, help="the rate of each link, in Mbit/s")
    options = parser.parse_args()
    options.directory.mkdir(parents=True, exist_ok=True)
    bits_per_s = options.mbit * 1e6
    with ExitStack() as stack:
        network, east, west, witness = regions_with_witness(options.directory, 1, Network(ROUND_TRIP_S / 2, LOSS, bits_per_s))
        for voter in (east, west, witness):
            stack.callback(voter.kill)
        protect(east, "--auto-failover", "5s")
        await_eligible(east, west)
        client = stack.enter_context(closing(east.node.client()))
        loads = [("probe", 100, PROBE_INTERVAL_S), (BULK_TOPIC, BULK_BYTES, 8 * BULK_BYTES / (OVERLOAD * bits_per_s))]
        producers = [stack.enter_context(closing(PacedProducer(client, *load))) for load in loads]
        until("a replication backlog waits", lambda: replication_backlog(east) > 0)
        figures = soak(network, (east, west), producers, options.seconds)
    report(options.directory / "failover_soak.json", figures, {"failovers": "0", "lease losses": "0"})


if __name__ == "__main__":
    main()
