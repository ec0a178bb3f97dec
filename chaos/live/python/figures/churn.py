"""Replays a month of careless applications beside a quiet tenant, once without quotas and once with them. Each run of an
application leaves a new topic, Kafka group, transactional id, queue or MQTT session behind. Writes `churn.json` into DIRECTORY,
and fails if the quiet tenant sees an error or the process exceeds its memory limit."""

import argparse
import struct
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack, closing
from pathlib import Path

from kafka.kafka_wire import batch, string
from measured_server import report, status_mib
from region import until
from services.fixtures import Server
from services.state_fillers import (
    COORDINATOR_NOT_READY,
    INIT_PRODUCER_ID,
    PERSISTENT,
    Namespace,
    RefusedError,
    check_kafka,
    check_mqtt,
    commit,
)

MIB = 1 << 20
DAYS = 30
QUOTAS = {"maxMemoryBytes": 64 * MIB, "maxTopics": 10_000, "maxStoredBytes": 1 << 30}
PAYLOAD = bytes(200)

type Application = Callable[[Namespace, str], None]


def call_coordinator(request: Callable[[], int]) -> None:
    """Repeats a request while its coordinator is loading, as Kafka's clients do."""
    codes: list[int] = []

    def is_final() -> bool:
        codes.append(request())
        return codes[-1] not in COORDINATOR_NOT_READY

    until("the coordinator is ready", is_final)
    check_kafka(codes[-1])


def topic(namespace: Namespace, name: str) -> None:
    subscribe = ("PUT", f"/admin/v2/persistent/{namespace.name}/{name}/subscription/s", None)
    publish = ("POST", f"/topics/persistent/{namespace.name}/{name}", {"messages": [{"payload": "report"}]})
    for method, path, body in (subscribe, publish):
        status, response = namespace.server.ask(method, path, body)
        if status >= 400:
            raise RefusedError(f"{status} {response}")


def group(namespace: Namespace, name: str) -> None:
    with closing(namespace.kafka()) as kafka:
        check_kafka(kafka.produce("t", batch(PAYLOAD))[0])
        call_coordinator(lambda: commit(kafka, name))


def transactional_id(namespace: Namespace, name: str) -> None:
    with closing(namespace.kafka()) as kafka:
        request = string(name) + struct.pack(">i", 60_000)
        call_coordinator(lambda: int.from_bytes(kafka.call(INIT_PRODUCER_ID, 0, request)[4:6]))


def queue(namespace: Namespace, name: str) -> None:
    with namespace.amqp() as amqp:
        amqp.queue_declare(name, durable=True)
        amqp.basic_publish("", name, PAYLOAD)


def session(namespace: Namespace, name: str) -> None:
    with namespace.mqtt(name, **PERSISTENT) as device:
        check_mqtt(device.subscribe(f"commands/{name}"))
    with namespace.mqtt() as backend:
        check_mqtt(backend.publish(f"commands/{name}", PAYLOAD))


APPLICATIONS: tuple[Application, ...] = (topic, group, transactional_id, queue, session)


def replay(application: Application, namespace: Namespace, runs: int) -> int:
    """Returns the runs that were refused."""
    refused = 0
    for run in range(runs):
        try:
            application(namespace, f"{application.__name__}-{run}")
        except RefusedError:
            refused += 1
    return refused


def use_quietly(shop: Namespace, number: int) -> float:
    """Uses each protocol, and creates something new in every tenth round. Raises at any error, and returns the seconds."""
    started = time.monotonic()
    for application in APPLICATIONS:
        if number % 10 == 0 or application is not topic:
            application(shop, f"{application.__name__}-{number // 10}")
    return time.monotonic() - started


def measure(server: Server, quotas: dict[str, int], runs: int) -> dict[str, float]:
    server.http("PUT", "/admin/v2/tenants/shop", {"allowedClusters": [server.name]})
    server.http("PUT", "/admin/v2/tenants/careless", {"allowedClusters": [server.name], **quotas})
    shop = Namespace(server, "shop/n")
    careless = Namespace(server, "careless/n")
    seconds: list[float] = []
    with ThreadPoolExecutor(len(APPLICATIONS)) as pool:
        jobs = [pool.submit(replay, application, careless, runs) for application in APPLICATIONS]
        while wait(jobs, timeout=0.5).not_done:
            seconds.append(use_quietly(shop, len(seconds)))
    seconds.append(use_quietly(shop, len(seconds)))

    figures: dict[str, float] = {"rounds of the quiet tenant": len(seconds), "its slowest round, s": max(seconds)}
    for application, job in zip(APPLICATIONS, jobs, strict=True):
        figures[f"refused runs: {application.__name__}"] = job.result()
    figures["peak resident size, MiB"] = status_mib(server.process.pid, "VmHWM")
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--limit-mib", type=int, default=1024)
    parser.add_argument("--runs-per-day", type=int, default=288, help="of each application")
    options = parser.parse_args()
    options.directory.mkdir(parents=True, exist_ok=True)
    figures: dict[str, float] = {}
    for label, quotas in (("no quotas", {}), ("quotas", QUOTAS)):
        with tempfile.TemporaryDirectory(dir=options.directory) as data, ExitStack() as stack:
            server = Server(data, "standalone", "--memory-limit", f"{options.limit_mib}M", protocols=("mqtt", "amqp", "kafka"))
            stack.callback(server.kill)
            measured = measure(server, quotas, DAYS * options.runs_per_day)
        figures |= {f"{label}, {name}": value for name, value in measured.items()}
    peaks = {name: value for name, value in figures.items() if "peak" in name}
    report(options.directory / "churn.json", figures, dict.fromkeys(peaks, f"< {options.limit_mib:,}"))
    raise SystemExit(max(peaks.values()) >= options.limit_mib)


if __name__ == "__main__":
    main()
