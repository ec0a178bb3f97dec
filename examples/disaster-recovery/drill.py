"""Loses the region east of a running `meridian playground --no-load`, and recovers it. Run it in the playground's directory."""

import json
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pulsar

ADMIN_URLS = {"east": "http://127.0.0.1:8080", "west": "http://127.0.0.1:8180"}
SERVICE_URLS = {"east": "pulsar://127.0.0.1:6650", "west": "pulsar://127.0.0.1:6750"}
TOKENS = Path("playground/tokens")
# The playground replicates this namespace and its subscriptions, and makes east its primary region.
NAMESPACE = "acme/payments"
TOPIC = f"{NAMESPACE}/drill"


def playground(*arguments: str) -> None:
    subprocess.run(["meridian", "playground", *arguments], check=True, stdout=subprocess.DEVNULL)


def geo(region: str, *arguments: str, check: bool = True) -> Any:
    """Runs `meridian geo` against a region, and returns its JSON output."""
    connection = ["--admin-url", ADMIN_URLS[region], "--auth-token", str(TOKENS / "admin.jwt")]
    command = ["meridian", "geo", *arguments, "--namespace", NAMESPACE, "--json", *connection]
    return json.loads(subprocess.run(command, check=check, stdout=subprocess.PIPE).stdout)


def rpo(region: str) -> int:
    """The number of messages that exist only in this region."""
    # `geo status` exits with code 1 while a link is down.
    return int(geo(region, "status", check=False)["onlyHere"]["lag"]["messages"])


def connect(region: str) -> pulsar.Client:
    token = pulsar.AuthenticationToken((TOKENS / "acme.jwt").read_text().strip())
    return pulsar.Client(SERVICE_URLS[region], authentication=token, logger=pulsar.ConsoleLogger(pulsar.LoggerLevel.Error))


def publish(region: str, payments: range) -> None:
    client = connect(region)
    producer = client.create_producer(TOPIC)
    for payment in payments:
        producer.send(str(payment).encode())
    client.close()


def process(region: str, count: int) -> list[int]:
    """Receives and acknowledges the next payments."""
    client = connect(region)
    consumer = client.subscribe(TOPIC, "billing", initial_position=pulsar.InitialPosition.Earliest)
    messages = [consumer.receive(timeout_millis=30_000) for _ in range(count)]
    for message in messages:
        consumer.acknowledge(message)
    client.close()
    return [int(message.data()) for message in messages]


def wait_until(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 30
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError("the regions did not catch up")
        time.sleep(0.2)


def main() -> None:
    publish("east", range(1, 6))
    processed = process("east", 2)
    wait_until(lambda: rpo("east") == 0)
    geo("east", "verify")  # also waits for the acknowledgements to arrive
    print(f"east processed {processed}; the RPO is 0 messages")

    playground("cut", "east", "west", "--both")
    publish("east", range(6, 9))
    print(f"the link is down; the RPO is {rpo('east')} messages")

    playground("kill", "east")
    lost_at = time.monotonic()
    geo("west", "failover", "--to", "west")
    publish("west", range(9, 11))
    print(f"east is lost; west accepts payments after {time.monotonic() - lost_at:.1f} s")
    processed += (in_west := process("west", 5))
    print(f"west processed {in_west}")

    playground("heal", "east", "west", "--both")
    playground("start", "east")
    geo("west", "failback", "--to", "east")
    processed += (in_east := process("east", 3))
    print(f"east is the primary again, and processed {in_east}")

    geo("east", "verify")
    if sorted(processed) != list(range(1, 11)):
        raise SystemExit(f"payments were lost or duplicated: {processed}")
    print("the regions are equal, and each of the 10 payments was processed once")


if __name__ == "__main__":
    main()
