"""Measures a node whose tenants are idle, each with a Kafka group, an AMQP queue and an MQTT session: memory, CPU time, and a
scrape. Writes `idle_tenants.json` into DIRECTORY."""

import argparse
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from churn import Application, group, queue, session
from measured_server import cpu_seconds, report, scrape, seconds_of, status_mib
from services.fixtures import Server
from services.state_fillers import Namespace

APPLICATIONS: dict[str, Application] = {"group": group, "queue": queue, "session": session}
CLIENTS = 16
# Each topic is loaded ten minutes after its eviction, to ask for its group's offset, and again ten minutes later. The measurement
# falls between those rounds if the tenants are created within eight minutes.
SETTLE_SECONDS = 630


def add_tenant(server: Server, applications: list[Application], number: int) -> None:
    server.http("PUT", f"/admin/v2/tenants/t{number}", {"allowedClusters": [server.name]})
    namespace = Namespace(server, f"t{number}/n")
    for application in applications:
        application(namespace, application.__name__)


def measure(server: Server, options: argparse.Namespace) -> dict[str, float]:
    pid = server.process.pid
    empty_mib = status_mib(pid, "VmRSS")
    applications = [APPLICATIONS[name] for name in options.kinds]
    with ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(partial(add_tenant, server, applications), range(options.tenants)))

    # These are periods that the measurement defines, and no waits for a condition.
    time.sleep(options.settle_seconds)
    before = cpu_seconds(pid)
    time.sleep(options.seconds)
    idle_seconds = cpu_seconds(pid) - before
    idle_mib = status_mib(pid, "VmRSS")

    scrape_seconds = seconds_of(lambda: scrape(server))
    return {
        "tenants": options.tenants,
        "memory without them, MiB": empty_mib,
        "memory, MiB": idle_mib,
        "peak memory, MiB": status_mib(pid, "VmHWM"),
        "CPU, % of a core": 100 * idle_seconds / options.seconds,
        "a scrape, s": scrape_seconds,
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--tenants", type=int, default=10_000)
    parser.add_argument("--kinds", nargs="*", choices=APPLICATIONS, default=list(APPLICATIONS))
    parser.add_argument("--settle-seconds", type=float, default=SETTLE_SECONDS, help="from the last client to the measurement")
    parser.add_argument("--seconds", type=float, default=60, help="of the measurement of CPU time")
    options = parser.parse_args()
    options.directory.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=options.directory) as data, ExitStack() as stack:
        server = Server(data, "standalone", "--memory-limit", "1G", protocols=("mqtt", "amqp", "kafka"))
        stack.callback(server.kill)
        figures = measure(server, options)
    report(options.directory / "idle_tenants.json", figures, {"peak memory, MiB": "< 1,024", "CPU, % of a core": "≤ 2"})


if __name__ == "__main__":
    main()
