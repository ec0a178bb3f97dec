"""Measures transactions against plain publishing, with the Java client. A *lane* sends 100 messages of 1 KiB as one batch, waits
for their receipts or their commit, and repeats, so both modes have the same number of messages in flight. Figures are medians of
rounds that alternate between modes and servers. Writes `transactions.json` into DIRECTORY."""

import argparse
import statistics
import time
from collections import defaultdict
from pathlib import Path

from java_client import JavaProgram
from measured_server import measured_server, report

MESSAGES = 100
MODES = ("plain", "transactional")
JVM = ("-XX:+UseParallelGC", "-Xms512m", "-Xmx512m")

# By server, mode, lanes and messages per batch: the messages per second and the median milliseconds of each round.
Samples = dict[tuple[str, str, int, int], list[tuple[float, float]]]


def measure(servers: dict[str, str], options: argparse.Namespace) -> Samples:
    client, samples = JavaProgram("TransactionBench", options=JVM), defaultdict(list)
    for number in range(-options.warm_up, options.rounds):
        for lanes, messages in [*((lanes, MESSAGES) for lanes in options.lanes), (1, 1)]:
            trials = [(server, mode) for server in servers for mode in MODES]
            for server, mode in trials if number % 2 else reversed(trials):
                topic = f"persistent://public/default/figures-{time.time_ns():x}"
                rate, latency = client.request(servers[server], topic, mode, lanes, messages, options.seconds).split()
                if number >= 0:
                    samples[server, mode, lanes, messages].append((float(rate), float(latency)))
    client.close()
    return samples


def summarize(samples: Samples, servers: list[str], lane_counts: list[int]) -> tuple[dict[str, float], dict[str, str]]:
    figures, goals = {}, {}
    rate = {trial: statistics.median(rate for rate, _ in rounds) for trial, rounds in samples.items()}
    for lanes in lane_counts:
        for server in servers:
            plain, transactional = (rate[server, mode, lanes, MESSAGES] for mode in MODES)
            figures[f"lanes={lanes}, {server}: plain msg/s"] = plain
            figures[f"lanes={lanes}, {server}: transactional msg/s"] = transactional
            figures[f"lanes={lanes}, {server}: transactional / plain"] = transactional / plain
        goals[f"lanes={lanes}, Meridian: transactional / plain"] = "at least 0.8"
        if "Pulsar" in servers:
            name = f"lanes={lanes}: transactional, Meridian / Pulsar"
            figures[name] = rate["Meridian", "transactional", lanes, MESSAGES] / rate["Pulsar", "transactional", lanes, MESSAGES]
            goals[name] = "at least 2"
    for server in servers:
        receipt, commit = (statistics.median(latency for _, latency in samples[server, mode, 1, 1]) for mode in MODES)
        figures[f"{server}: plain receipt p50 ms"], figures[f"{server}: commit p50 ms"] = receipt, commit
        figures[f"{server}: commit / receipt"] = commit / receipt
    return figures, goals | {"Meridian: commit / receipt": "at most 4"}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--pulsar", metavar="URL", help="a running Apache Pulsar with transactionCoordinatorEnabled=true")
    parser.add_argument("--lanes", type=int, nargs="+", default=[1, 64])
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--warm-up", type=int, default=2, help="rounds that are not counted")
    parser.add_argument("--seconds", type=float, default=2, help="of each trial")
    options = parser.parse_args()
    with measured_server(options.directory) as server:
        servers = {"Meridian": server.url} | ({"Pulsar": options.pulsar} if options.pulsar else {})
        samples = measure(servers, options)
    report(options.directory / "transactions.json", *summarize(samples, list(servers), options.lanes))


if __name__ == "__main__":
    main()
