"""Measures one server with many tenants that each have a quota and loaded topics: its memory and its CPU time while nothing
happens. Then, on another, how long the listing of as many topics in one namespace takes.

    MERIDIAN_BIN=target/release/meridian .venv/bin/python chaos/live/python/tenant_figures.py FOLDER
"""

import argparse
import json
import os
import socket
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from admin_figures import Admin, Samples, expect, timed
from region import Region
from wire import payload

AT_ONCE = 100
LISTINGS = 5
QUOTA = {"publishRate": {"publishThrottlingRateInMsg": 10_000}, "dispatchRate": {"dispatchThrottlingRateInMsg": 10_000}}


@contextmanager
def server(folder: Path) -> Iterator[Region]:
    with tempfile.TemporaryDirectory(dir=folder) as data:
        region = Region(data)
        try:
            yield region
        finally:
            region.kill()


def fill(region: Region, tenants: int, topics_each: int) -> None:
    """Each topic gets a subscription with a backlog of one message, and stays loaded without a client."""
    message = payload("x" * 100)
    with closing(Admin(region.host, region.ports["http"])) as admin:
        for tenant in range(tenants):
            admin.call("PUT", f"tenants/team{tenant}", {"allowedClusters": [region.name], "maxTopics": topics_each, **QUOTA})
            admin.call("PUT", f"namespaces/team{tenant}/default")
            for first in range(0, topics_each, AT_ONCE):
                numbers = range(first, min(first + AT_ONCE, topics_each))
                with region.raw(seconds=60).log_in() as connection:
                    connection.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    for number in numbers:
                        topic = f"persistent://team{tenant}/default/t{number}"
                        connection.send("producer", topic=topic, producer_id=number, request_id=number, initial_subscription="s")
                    expect(connection, "producer_success", len(numbers))
                    for number in numbers:
                        connection.send("send", message, producer_id=number, sequence_id=0)
                    expect(connection, "send_receipt", len(numbers))


def cpu_seconds(region: Region) -> float:
    fields = Path(f"/proc/{region.process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def at_rest(region: Region, seconds: float) -> dict[str, float]:
    before = cpu_seconds(region)
    time.sleep(seconds)
    return {
        "share of a core": round((cpu_seconds(region) - before) / seconds, 4),
        "memory MiB": region.memory() >> 20,
        "topics loaded": region.http("GET", "/admin/v2/broker-stats/load-report")["numTopics"],
    }


def listed(region: Region, topics: int) -> Samples:
    samples: Samples = {}
    for _ in range(LISTINGS):
        with timed(samples, "listing ms"):
            names = region.http("GET", "/admin/v2/persistent/team0/default")
        assert len(names) == topics, len(names)
    return samples


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path, help="for the servers' data while they run")
    parser.add_argument("--tenants", type=int, default=1000)
    parser.add_argument("--topics", type=int, default=100, help="of each tenant")
    parser.add_argument("--seconds", type=float, default=60, help="of rest")
    asked = parser.parse_args()
    if min(asked.tenants, asked.topics, asked.seconds) <= 0:
        parser.error("--tenants, --topics and --seconds must be above 0")
    asked.folder.mkdir(parents=True, exist_ok=True)
    with server(asked.folder) as region:
        fill(region, asked.tenants, asked.topics)
        print(json.dumps(at_rest(region, asked.seconds)), flush=True)
    with server(asked.folder) as region:
        fill(region, 1, asked.tenants * asked.topics)
        print(json.dumps(listed(region, asked.tenants * asked.topics)))


if __name__ == "__main__":
    main()
