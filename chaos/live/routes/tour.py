"""Runs the Java program `tour.Tour` through the relay."""

import subprocess
from dataclasses import dataclass
from pathlib import Path

from .relay import Exchange, relay_to

LONGEST_SECONDS = 600


@dataclass(frozen=True)
class Tour:
    exchanges: list[Exchange]
    # The calls whose results were wrong, and why.
    failures: dict[str, str]
    uncalled: list[str]
    summary: str


def walk(classes: Path, http: str, broker: str, flags: list[str]) -> Tour:
    with relay_to(http) as relay:
        java = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{classes}:{classes}/*"]
        command = [*java, "tour.Tour", relay.url, broker, *flags]
        done = subprocess.run(command, capture_output=True, text=True, timeout=LONGEST_SECONDS)
    lines = [line.split("\t") for line in done.stdout.splitlines()]
    summaries = [line[1] for line in lines if line[0] == "DONE"]
    if not summaries:
        raise SystemExit(f"the tour did not come to its end:\n{done.stdout}\n{done.stderr}")
    failures = {line[1]: line[2] for line in lines if line[0] == "FAILED"}
    return Tour(relay.exchanges, failures, [line[1] for line in lines if line[0] == "UNCALLED"], summaries[0])
