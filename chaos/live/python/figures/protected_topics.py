"""Measures a protected namespace with many topics in two one-node regions, each with a memory limit of 1 GiB. Some topics
have a producer, and have just had a message. Writes `protected_topics.json` into DIRECTORY."""

import argparse
import json
import subprocess
import tempfile
from contextlib import ExitStack, closing
from itertools import batched
from pathlib import Path

from measured_server import longest_step_ms, node_metric, report, seconds_of, status_mib
from region import BINARY, Region, joined, until
from topic_batches import BATCH_TOPICS, TopicBatches

NAMESPACE = "acme/orders"
WAIT_SECONDS = 1800
LOADED_MAX = 1_000
GOALS = {"pause of the switchover, s": "≤ 1", "longest step around it, ms": "≤ 20", "peak memory, MiB": "< 1,024"}


def geo(region: Region, *words: str) -> subprocess.CompletedProcess[str]:
    target = ("--namespace", NAMESPACE, "--admin-url", f"http://127.0.0.1:{region.ports['http']}")
    return subprocess.run([BINARY, "geo", *words, *target], capture_output=True, text=True, check=False, timeout=WAIT_SECONDS)


def wait_until_ready(primary: Region, standby: Region) -> None:
    until("the standby is ready", lambda: geo(primary, "check", "--to", standby.name).returncode == 0, WAIT_SECONDS)


def measure(east: Region, west: Region, count: int, active: int) -> dict[str, float]:
    until("the namespace is protected", lambda: geo(east, "protect", "--primary", "east", "--standby", "west").returncode == 0)
    with closing(TopicBatches(east, NAMESPACE)) as topics:
        fill_seconds = seconds_of(lambda: topics.fill(count))
    until("the topics are idle", lambda: node_metric(east, "pulsar_broker_topics_count") < LOADED_MAX, WAIT_SECONDS)
    wait_until_ready(east, west)
    check_seconds = seconds_of(lambda: wait_until_ready(east, west))

    with closing(TopicBatches(east, NAMESPACE)) as topics:
        for numbers in batched(range(0, count, count // active), BATCH_TOPICS, strict=False):
            topics.open_producers(numbers)
            topics.publish(numbers)
        switchover = geo(east, "switchover", "--to", "west", "--pause", "9s", "-o", "json")
    assert switchover.returncode == 0, switchover
    figures = {
        "topics": count,
        "topics with a producer": active,
        "created per second": count / fill_seconds,
        "geo check, s": check_seconds,
        "pause of the switchover, s": json.loads(switchover.stdout)["pauseMs"] / 1000,
        "longest step around it, ms": max(map(longest_step_ms, (east, west))),
        "peak memory, MiB": max(status_mib(region.process.pid, "VmHWM") for region in (east, west)),
    }

    west.kill()
    restart_seconds = seconds_of(west.start) + seconds_of(lambda: wait_until_ready(west, east))
    return figures | {"from kill -9 of the primary until geo check passes, s": restart_seconds}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--topics", type=int, default=300_000)
    parser.add_argument("--active", type=int, default=3_000, help="topics with a producer during the switchover")
    options = parser.parse_args()
    options.directory.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=options.directory) as data, ExitStack() as stack:
        regions = joined(data, "--memory-limit", "1G")
        for region in regions.values():
            stack.callback(region.kill)
        figures = measure(regions["east"], regions["west"], options.topics, options.active)
    report(options.directory / "protected_topics.json", figures, GOALS)


if __name__ == "__main__":
    main()
