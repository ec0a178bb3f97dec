"""Measures a node with a memory limit of 1 GiB and many idle topics, each with a message, a subscription and a retention: its
memory, the first message of an idle topic, a scrape, and a restart after `kill -9`. Writes `many_topics.json` into DIRECTORY."""

import argparse
import os
import random
import statistics
import tempfile
import time
from contextlib import ExitStack, closing
from pathlib import Path

from measured_server import longest_step_ms, report, scrape, seconds_of, status_mib
from region import Region, until
from topic_batches import TopicBatches

NAMESPACE = "public/many"
RETENTION = {"retention_policies": {"retentionTimeInMinutes": 7 * 24 * 60, "retentionSizeInMB": -1}}
SAMPLES = 1_000
STEP_MEMORY_SECONDS = 120
GOALS = {
    "peak memory, MiB": "< 1,024",
    "first message of an idle topic, p99, ms": "10 more than the next row",
    "longest step while topics are created and loaded, ms": "≤ 20",
    "longest step around a scrape, ms": "≤ 20",
    "restart: first receipt, s": "≤ 3",
    "restart: complete backlog, s": "≤ 30",
    "restart: peak memory, MiB": "< 1,024",
}


def send_one(topics: TopicBatches, number: int) -> float:
    """Returns the milliseconds from the request for a producer to its receipt."""
    seconds = seconds_of(lambda: topics.open_producers([number]))
    seconds += seconds_of(lambda: topics.publish([number]))
    topics.close_producers([number])
    return 1000 * seconds


def p99(values: tuple[float, ...]) -> float:
    return statistics.quantiles(values, n=100)[-1]


def backlog(region: Region) -> int:
    return int(region.http("GET", "/admin/v2/meridian/top?limit=0")["total"]["backlog"])


def measure_use(region: Region, count: int) -> dict[str, float]:
    region.http("PUT", f"/admin/v2/namespaces/{NAMESPACE}", RETENTION)
    with closing(TopicBatches(region, NAMESPACE)) as topics:
        fill_seconds = seconds_of(lambda: topics.fill(count))
        # The older half has been evicted.
        numbers = random.Random(1).sample(range(count // 2), SAMPLES)
        idle, loaded = zip(*((send_one(topics, number), send_one(topics, number)) for number in numbers), strict=True)
    step_in_use_ms = longest_step_ms(region)
    # The period after which the metric has forgotten those steps, and no wait for a condition.
    time.sleep(STEP_MEMORY_SECONDS)
    return {
        "topics": count,
        "created per second": count / fill_seconds,
        "first message of an idle topic, p99, ms": p99(idle),
        "first message of a loaded topic, p99, ms": p99(loaded),
        "longest step while topics are created and loaded, ms": step_in_use_ms,
        "a scrape, s": seconds_of(lambda: scrape(region)),
        "longest step around a scrape, ms": longest_step_ms(region),
        "peak memory, MiB": status_mib(region.process.pid, "VmHWM"),
    }


def measure_restart(region: Region) -> dict[str, float]:
    expected = backlog(region) + 1
    region.kill()
    started = time.monotonic()
    region.start()
    with closing(TopicBatches(region, NAMESPACE)) as topics:
        send_one(topics, 0)
    first_receipt = time.monotonic() - started

    def is_complete() -> bool:
        # Each request takes time from the node.
        time.sleep(2)
        return backlog(region) >= expected

    until("the backlog is complete", is_complete, 1800)
    return {
        "restart: first receipt, s": first_receipt,
        "restart: complete backlog, s": time.monotonic() - started,
        "restart: peak memory, MiB": status_mib(region.process.pid, "VmHWM"),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--topics", type=int, default=1_000_000)
    options = parser.parse_args()
    options.directory.mkdir(parents=True, exist_ok=True)
    # As in the Helm chart and the package.
    os.environ["MERIDIAN_METRICS__TOPIC_LEVEL"] = "false"
    with tempfile.TemporaryDirectory(dir=options.directory) as data, ExitStack() as stack:
        region = Region(data, "standalone", "--memory-limit", "1G")
        stack.callback(region.kill)
        figures = measure_use(region, options.topics) | measure_restart(region)
    report(options.directory / "many_topics.json", figures, GOALS)


if __name__ == "__main__":
    main()
