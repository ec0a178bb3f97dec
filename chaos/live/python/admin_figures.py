"""Measures the admin API, `meridian admin` and `/metrics` on one server with many loaded topics, and what a publisher feels of
scrapes. Times are the client's, over loopback: the server's are shorter. Every sample is kept in a JSON file.

    MERIDIAN_BIN=target/release/meridian .venv/bin/python chaos/live/python/admin_figures.py FOLDER
"""

import argparse
import gc
import http.client
import json
import math
import os
import platform
import random
import socket
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path

from region import Region, run
from wire import Raw, command, frame, payload

# Milliseconds, by what was measured.
Samples = dict[str, list[float]]
TENANT = "figures"
TOPICS_EACH = 10
FILLERS = 8
# Quiet and scraped legs take turns, so that both meet the same moods of the machine.
TURNS = 3
SCRAPE_REST_S = 0.3
PUBLISH_REST_S = 0.001


@contextmanager
def timed(samples: Samples, name: str) -> Iterator[None]:
    began = time.perf_counter()
    yield
    samples.setdefault(name, []).append(round((time.perf_counter() - began) * 1000, 3))


class Admin(http.client.HTTPConnection):
    def call(self, method: str, path: str, body: object = None) -> None:
        data = None if body is None else json.dumps(body).encode()
        self.request(method, f"/admin/v2/{path}", data, {"Content-Type": "application/json"})
        answer = self.getresponse()
        text = answer.read()
        assert answer.status < 300, f"{method} {path}: {answer.status} {text!r}"


def expect(connection: Raw, kind: str, count: int = 1) -> None:
    for _ in range(count):
        name, answer = connection.receive()
        assert name == kind, (name, answer)


def fill(region: Region, namespaces: range) -> None:
    """Each topic gets a subscription with a backlog of one message, and stays loaded."""
    message = payload("x" * 100)
    with closing(Admin(region.host, region.ports["http"])) as admin, region.raw(seconds=60).log_in() as connection:
        connection.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for namespace in namespaces:
            admin.call("PUT", f"namespaces/{TENANT}/n{namespace}")
            numbers = range(namespace * TOPICS_EACH, (namespace + 1) * TOPICS_EACH)
            for number in numbers:
                topic = f"persistent://{TENANT}/n{namespace}/t{number % TOPICS_EACH}"
                connection.send("producer", topic=topic, producer_id=number, request_id=number, initial_subscription="s")
            expect(connection, "producer_success", TOPICS_EACH)
            for number in numbers:
                connection.send("send", message, producer_id=number, sequence_id=0)
            expect(connection, "send_receipt", TOPICS_EACH)


def mix(namespace: str, topic: str, turn: int) -> list[tuple[str, str, str, object]]:
    """Name, method, path and body of each call of one turn."""
    retention = {"retentionTimeInMinutes": turn + 1, "retentionSizeInMB": 100}
    return [
        ("tenant", "GET", f"tenants/{TENANT}", None),
        ("namespaces", "GET", f"namespaces/{TENANT}", None),
        ("policies", "GET", f"namespaces/{namespace}", None),
        ("topics", "GET", f"persistent/{namespace}", None),
        ("stats", "GET", f"{topic}/stats", None),
        ("internal stats", "GET", f"{topic}/internalStats", None),
        ("subscriptions", "GET", f"{topic}/subscriptions", None),
        ("namespace policy", "POST", f"namespaces/{namespace}/retention", retention),
        ("permission", "POST", f"namespaces/{namespace}/permissions/role{turn}", ["consume"]),
        ("topic policy", "POST", f"{topic}/maxProducers", turn + 1),
        ("create subscription", "PUT", f"{topic}/subscription/brief", None),
        ("delete subscription", "DELETE", f"{topic}/subscription/brief", None),
        ("create topic", "PUT", f"{topic}-brief", None),
        ("delete topic", "DELETE", f"{topic}-brief", None),
    ]


def time_admin(region: Region, namespaces: int, turns: int) -> Samples:
    samples: Samples = {}
    chance = random.Random(1)
    with closing(Admin(region.host, region.ports["http"])) as admin:
        for turn in range(turns):
            namespace = f"{TENANT}/n{chance.randrange(namespaces)}"
            for name, method, path, body in mix(namespace, f"persistent/{namespace}/t{chance.randrange(TOPICS_EACH)}", turn):
                kind = "admin reads" if method == "GET" else "admin writes"
                with timed(samples, "admin"), timed(samples, kind), timed(samples, f"{kind}: {name}"):
                    admin.call(method, path, body)
    url = f"http://{region.host}:{region.ports['http']}"
    for words in [("namespaces", "list", TENANT), ("topics", "stats", f"persistent://{TENANT}/n0/t0")] * math.ceil(turns / 10):
        with timed(samples, f"meridian admin {words[0]} {words[1]}"):
            code, _, complaint = run("admin", "--admin-url", url, *words)
        assert code == 0, complaint
    return samples


def scrape(region: Region) -> int:
    """Takes the whole page and looks at none of it; answers its bytes."""
    room, size = bytearray(1 << 20), 0
    with closing(Admin(region.host, region.ports["http"])) as connection:
        connection.request("GET", "/metrics")
        answer = connection.getresponse()
        assert answer.status == 200, answer.read()
        while count := answer.readinto(room):
            size += count
    return size


def publish(port: int, domain: str, seconds: float) -> list[float]:
    """From each message to its receipt, one at a time. A non-persistent topic shows the node's thread without the disk."""
    gc.disable()
    samples: Samples = {}
    message = frame(command("send", producer_id=1, sequence_id=0), payload("x" * 100))
    with Raw(port).log_in() as connection:
        connection.send("producer", topic=f"{domain}://public/default/pauses", producer_id=1, request_id=1)
        expect(connection, "producer_success")
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            with timed(samples, domain):
                connection.raw(message)
                expect(connection, "send_receipt")
            time.sleep(PUBLISH_REST_S)
    return samples[domain]


def time_scrapes(region: Region, seconds: float) -> Samples:
    """The publisher is a process of its own, which shares no interpreter with the scraper."""
    samples: Samples = {}
    legs = [(domain, scraped) for domain in ("persistent", "non-persistent") for scraped in (False, True)]
    with ProcessPoolExecutor(1) as pool:
        for domain, scraped in legs * TURNS:
            publishing = pool.submit(publish, region.ports["pulsar"], domain, seconds)
            while scraped and not publishing.done():
                with timed(samples, "/metrics"):
                    scrape(region)
                time.sleep(SCRAPE_REST_S)
            samples.setdefault(f"publish {domain}, {'scraped' if scraped else 'quiet'}", []).extend(publishing.result())
    return samples


def summary(samples: list[float]) -> dict[str, float]:
    ordered = sorted(samples)
    ranks = {"p50": 0.5, "p99": 0.99, "p99.9": 0.999, "max": 1.0}
    shares = {name: ordered[math.ceil(share * len(ordered)) - 1] for name, share in ranks.items()}
    return {"count": len(ordered), **shares, "over 5 ms": sum(sample > 5 for sample in ordered)}


def measure(region: Region, namespaces: int, turns: int, seconds: float) -> dict[str, object]:
    region.http("PUT", f"/admin/v2/tenants/{TENANT}", {"adminRoles": [], "allowedClusters": [region.name]})
    with ThreadPoolExecutor(FILLERS) as pool:
        list(pool.map(lambda first: fill(region, range(first, namespaces, FILLERS)), range(FILLERS)))
    page = region.http("GET", "/metrics")
    facts = {
        "topics loaded": region.http("GET", "/admin/v2/broker-stats/load-report")["numTopics"],
        "topics on the page": page.count(f'\npulsar_rate_in{{cluster="{region.name}",namespace="{TENANT}/'),
        "series": page.count("} "),
        "page bytes": scrape(region),
    }
    assert facts["topics loaded"] >= namespaces * TOPICS_EACH, facts
    samples = time_scrapes(region, seconds) | time_admin(region, namespaces, turns)
    summaries = {name: summary(own) for name, own in sorted(samples.items())}
    print(facts)
    print(f"{'milliseconds':36}" + "".join(f"{title:>11}" for title in summaries["admin"]))
    for name, figures in summaries.items():
        print(f"{name:36}" + "".join(f"{figure:11g}" for figure in figures.values()))
    return {**facts, "summary_ms": summaries, "samples_ms": samples}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path, help="for the server's data while it runs, and for admin-figures.json")
    parser.add_argument("--namespaces", type=int, default=1000, help=f"of {TOPICS_EACH} topics each")
    parser.add_argument("--turns", type=int, default=300, help="how often each admin call is made")
    parser.add_argument("--seconds", type=float, default=3, help=f"of each of the publisher's {4 * TURNS} legs")
    asked = parser.parse_args()
    if min(asked.namespaces, asked.turns, asked.seconds) <= 0:
        parser.error("--namespaces, --turns and --seconds must be above 0")
    asked.folder.mkdir(parents=True, exist_ok=True)
    machine = {"system": platform.platform(), "cores": len(os.sched_getaffinity(0)), "load before": os.getloadavg()[0]}
    with tempfile.TemporaryDirectory(dir=asked.folder) as data:
        region = Region(data)
        try:
            found = measure(region, asked.namespaces, asked.turns, asked.seconds)
        finally:
            region.kill()
    record = asked.folder / "admin-figures.json"
    record.write_text(json.dumps({"program": run("--version")[1].strip(), "machine": machine, **found}) + "\n")
    print(f"every sample is in {record}")


if __name__ == "__main__":
    main()
