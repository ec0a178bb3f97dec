"""Times the commands that look for faults, from the start of their process to its end, on one node and on three.

MERIDIAN_BIN=target/release/meridian .venv/bin/python chaos/live/python/diagnosing_figures.py FOLDER
"""

import argparse
import itertools
import json
import statistics
import tempfile
import time
from contextlib import closing

import pulsar
from cluster import Cluster
from region import Region, run

TOPIC = "persistent://public/default/timed"
BACKLOG = 1000


def fill(client: pulsar.Client, topics: int) -> str:
    """Loads so many topics, and gives the id of a message in the middle of a backlog. Its topic's record is the last of all."""
    for number in range(topics):
        client.create_producer(f"persistent://public/default/t{number}").close()
    client.subscribe(TOPIC, "s").close()
    producer = client.create_producer(TOPIC, batching_enabled=False, block_if_queue_full=True)
    for _ in range(BACKLOG // 2):
        producer.send_async(b"x" * 100, None)
    middle = str(producer.send(b"middle"))
    for _ in range(BACKLOG // 2):
        producer.send_async(b"x" * 100, None)
    producer.flush()
    return middle


def measure(node: Region, middle: str, folder: str, rounds: int) -> dict[str, dict[str, float]]:
    url, files = ["--admin-url", f"http://127.0.0.1:{node.ports['http']}"], itertools.count()
    ports = ["--pulsar-port", "0", "--http-port", "0", "--quic-port", "0"]
    commands = {
        "explain subscription": (1, ["explain", "subscription", TOPIC, "s", *url]),
        "trace": (0, ["trace", middle, "--topic", TOPIC, *url]),
        "trace without a topic": (0, ["trace", middle, *url]),
        "doctor": (0, ["doctor", *url]),
        "doctor before a start": (0, ["doctor", "--data", f"{folder}/new", *ports]),
        "top": (0, ["top", *url]),
        "bundle": (0, ["bundle", *url, "--out"]),
    }
    figures = {}
    for name, (code, words) in commands.items():
        times = []
        for _ in range(rounds):
            out = [f"{folder}/{next(files)}.tar.gz"] if name == "bundle" else []
            began = time.perf_counter()
            ended, said, error = run(*words, *out)
            times.append((time.perf_counter() - began) * 1000)
            assert ended == code and said, (name, ended, said, error)
        figures[name] = {"median_ms": round(statistics.median(times), 1), "max_ms": round(max(times), 1)}
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder")
    parser.add_argument("--topics", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=20)
    args = parser.parse_args()
    figures: dict[str, object] = {"topics": args.topics, "rounds": args.rounds}
    for name, start in (("one node", Region), ("three nodes", Cluster)):
        with tempfile.TemporaryDirectory(dir=args.folder) as folder:
            region = start(folder)
            try:
                with closing(region.client()) as client:
                    middle = fill(client, args.topics)
                figures[name] = measure(region if start is Region else region.any(), middle, folder, args.rounds)
            finally:
                region.stop()
    print(json.dumps(figures, indent=1))


if __name__ == "__main__":
    main()
