"""Measures the replication lag between two one-node regions with `meridian bench geo`, without a primary region and with
protection, in turns. Writes `geo_lag.json` into DIRECTORY."""

import argparse
import json
import statistics
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from measured_server import report
from protection import NAMESPACE, set_protected
from region import BINARY, joined, until


def lag(regions: Any, directory: str, topic: str) -> Any:
    east, west = (f"pulsar://127.0.0.1:{regions[name].ports['pulsar']}" for name in ("east", "west"))
    command = [
        BINARY,
        "bench",
        "geo",
        "--service-url",
        east,
        "--to-url",
        west,
        "--topic",
        f"{NAMESPACE}/{topic}",
        "--duration",
        "5s",
    ]
    command += ["--json", "--disk", directory, "--out", f"{directory}/lag.json"]
    return json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)["lag"]


def wait_for_link(east: Any) -> None:
    path = f"/admin/v2/persistent/{NAMESPACE}/first"

    def is_connected() -> bool:
        links = east.http("GET", f"{path}/stats")["replication"]
        return "west" in links and bool(links["west"]["connected"])

    east.http("PUT", path)
    until("the regions are connected", is_connected)


def measure(directory: Path, is_protected: bool) -> Any:
    """Starts new regions, because protecting a namespace that has topics would copy those during the measurement."""
    with tempfile.TemporaryDirectory(dir=directory) as data:
        regions = joined(data)
        try:
            if is_protected:
                set_protected(regions["east"], True)
            wait_for_link(regions["east"])
            return lag(regions, data, "lag")
        finally:
            for region in regions.values():
                region.kill()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--rounds", type=int, default=3, help="the median is reported")
    options = parser.parse_args()
    options.directory.mkdir(parents=True, exist_ok=True)
    rounds: dict[str, list[Any]] = {"no primary": [], "protected": []}
    for _ in range(options.rounds):
        rounds["no primary"].append(measure(options.directory, is_protected=False))
        rounds["protected"].append(measure(options.directory, is_protected=True))
    medians: dict[str, float] = {}
    for mode, each in rounds.items():
        medians |= {f"lag {name}, ms, {mode}": statistics.median(one[name] for one in each) / 1000 for name in ("p50", "p99")}
    report(options.directory / "geo_lag.json", medians, {})


if __name__ == "__main__":
    main()
