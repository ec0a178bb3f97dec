"""The files in deploy/compose, under podman. One server serves all protocols, and keeps its data when its container is replaced.
Two regions and a witness are protected by one command, and fail over."""

import json
import os
import sys
from collections.abc import Callable
from contextlib import closing
from functools import partial
from pathlib import Path
from urllib.request import urlopen

from deploy.podman import ROOT, TOOLS, Podman, enter_namespaces
from geo.proxied_regions import await_receipts, check_nothing_is_missing
from geo.proxy_clients import PUBLISHERS, Endpoint
from kafka.kafka_clients import Clients, values
from region import run, until

PORTS = {"pulsar": 6650, "kafka": 9092, "mqtt": 1883, "amqp": 5672, "http": 8080}
WEST_KAFKA_PORT = 9093
EAST_URL = "--service-url=pulsar://localhost:6650"
WEST_URL = "--service-url=pulsar://localhost:6651"


def compose_of(podman: Podman, name: str) -> Callable[..., str]:
    return partial(podman.must, "docker-compose", "--file", str(ROOT / "deploy/compose" / name))


def must(*words: str) -> str:
    code, out, error = run(*words)
    assert code == 0, (words, code, error)
    return out


def primary_known_at(port: int) -> str:
    with urlopen(f"http://localhost:{port}/admin/v2/meridian/geo/homes/public/default", timeout=30) as response:
        return json.load(response)["home"]


def one_server_keeps_its_messages(podman: Podman) -> None:
    compose = compose_of(podman, "compose.yaml")
    compose("up", "--detach", "--wait")
    publishers = [kind(Endpoint(PORTS), is_tuned=True) for kind in PUBLISHERS]
    await_receipts(publishers, 0)
    for publisher in publishers:
        check_nothing_is_missing(publisher)
        publisher.stop()
    # A container of the project gets addresses that it can reach too.
    compose("run", "--rm", "meridian", "produce", "inside", "-m", "hello", "--service-url=pulsar://meridian:6650")

    compose("down")
    compose("up", "--detach", "--wait")
    assert must("consume", "inside", "-s", "host", "--from", "earliest", "-n", "1") == "hello\n"
    compose("down", "--volumes")


def two_regions_fail_over(podman: Podman) -> None:
    compose = compose_of(podman, "two-regions.yaml")
    # Repeating it is harmless.
    for _ in range(2):
        compose("run", "--rm", "protect")
    assert "west may be elected" in compose("exec", "east", "meridian", "geo", "status")

    # West redirects this client to a published port of east.
    must("produce", "orders", "-m", "before", WEST_URL)
    kafka = Clients(PORTS["kafka"], WEST_KAFKA_PORT, settings={"log_level": 0})
    kafka.create("events")
    kafka.send("events", values(3))
    check = ("geo", "check", "--to=west", "--region=west=http://localhost:8081")
    until("west has everything", lambda: run(*check)[0] == 0, 60)

    compose("stop", "east")
    until("west takes over", lambda: primary_known_at(8081) == "west", 60)
    must("produce", "orders", "-m", "after", WEST_URL)
    assert [record.value() for record in kafka.read("events")] == [b"0", b"1", b"2"]

    compose("up", "--detach", "--wait")
    until("east follows west", lambda: primary_known_at(8080) == "west", 60)
    assert must("consume", "orders", "-s", "host", "--from", "earliest", "-n", "2", EAST_URL) == "before\nafter\n"
    compose("exec", "east", "meridian", "geo", "failback", "--namespace=public/default", "--to=east")

    # West rejoins after the loss of its data volume.
    compose("down", "west")
    podman.must("podman", "volume", "rm", "meridian-regions_west")
    compose("up", "--detach", "--wait")
    compose("run", "--rm", "protect")
    until("west has everything again", lambda: run(*check)[0] == 0, 60)

    # West without any of its volumes is no second primary.
    compose("down", "--volumes", "west")
    compose("up", "--detach", "--wait")
    assert must("admin", "namespaces", "list", "public", "-o", "json", "--admin-url=http://localhost:8081").strip() == "[]"
    assert run("produce", "orders", "-m", "lost", WEST_URL)[0] != 0
    compose("--profile=setup", "down", "--volumes")


def main(folder: Path) -> None:
    if not (TOOLS / "bin/podman").exists():
        print("NOT RUN: there is no podman; .ci/podman fetches it")
        return
    if not enter_namespaces():
        print("NOT RUN: podman needs a system that allows network namespaces, and root")
        return
    with closing(Podman(folder)) as podman:
        podman.build_image()
        one_server_keeps_its_messages(podman)
        two_regions_fail_over(podman)


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
    sys.stdout.flush()
    os._exit(0)
