"""Compares catch-up between two one-node regions with local publishing. `meridian bench publish` writes a backlog while the
second region is suspended, and the catch-up is timed from its resumption. Writes `geo_catch_up.json` into DIRECTORY."""

import argparse
import json
import statistics
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any

from measured_server import report
from protection import set_protected
from region import BINARY, joined, until

# With the benchmark's baselines, this stays below the idle timeout of the link.
PUBLISH_SECONDS = 2


def measure(east: Any, west: Any, directory: str) -> dict[str, float]:
    def is_replicated() -> bool:
        links = (east.stats(topic)["replication"]["west"] for topic in east.http("GET", "/admin/v2/persistent/acme/orders"))
        return all(link["connected"] and link["replicationBacklog"] == 0 for link in links)

    east.http("PUT", "/admin/v2/persistent/acme/orders/first")
    until("the regions are connected", is_replicated)
    west.freeze()
    command = [BINARY, "bench", "publish", "--service-url", f"pulsar://127.0.0.1:{east.ports['pulsar']}", "--json"]
    command += ["--topic", "acme/orders/backlog", "--rounds", "1", "--duration", f"{PUBLISH_SECONDS}s"]
    command += ["--disk", directory, "--out", f"{directory}/publish.json"]
    published = json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)["rounds"][0]
    start = time.monotonic()
    west.thaw()
    until("the backlog is replicated", is_replicated, 300)
    rate = published["payload_bytes"] / 1e6 / (time.monotonic() - start)
    return {"publish, MB/s": published["mb_per_s"], "catch-up, MB/s": rate, "catch-up ÷ publish": rate / published["mb_per_s"]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--rounds", type=int, default=5, help="the median is reported")
    parser.add_argument("--protect", action="store_true", help="protect the namespace first")
    options = parser.parse_args()
    options.directory.mkdir(parents=True, exist_ok=True)
    rounds = []
    for _ in range(options.rounds):
        with tempfile.TemporaryDirectory(dir=options.directory) as data:
            regions = joined(data)
            try:
                if options.protect:
                    set_protected(regions["east"], True)
                rounds.append(measure(regions["east"], regions["west"], data))
            finally:
                for region in regions.values():
                    region.thaw()
                    region.kill()
    medians = {name: statistics.median(each[name] for each in rounds) for name in rounds[0]}
    report(options.directory / "geo_catch_up.json", medians, {"catch-up ÷ publish": "≥ 0.6"})


if __name__ == "__main__":
    main()
