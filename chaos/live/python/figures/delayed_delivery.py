"""Measures delayed delivery. Messages of 100 bytes are published with due times in random order, and a Shared consumer records
how late each arrives. Writes `delayed_delivery.json` into DIRECTORY."""

import argparse
import json
from pathlib import Path

from measured_server import measured_server, report

TOPIC = "persistent://public/default/timers"
GOALS = {"peak_mib": "at most 200", "early": "0", "late_p99_ms": "at most 50"}
# The publish rate that the default lead time allows for.
PUBLISHED_PER_SECOND = 50_000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--messages", type=int, default=10_000_000)
    parser.add_argument("--rate", type=int, default=5_000, help="messages that become due per second")
    parser.add_argument("--receive", type=int, default=300_000, help="stop when this many of the earliest have arrived")
    parser.add_argument("--lead", type=int, help="seconds until the first message is due; publishing must finish by then")
    options = parser.parse_args()
    lead, receive = options.lead or 5 + options.messages // PUBLISHED_PER_SECOND, min(options.receive, options.messages)
    figures = {"messages": options.messages, "due_per_second": options.rate, "received": receive}
    with measured_server(options.directory) as server:
        figures |= json.loads(server.bulk("delayed", TOPIC, options.messages, lead, options.rate, receive))
        figures["peak_mib"] = server.peak_mib()
    report(options.directory / "delayed_delivery.json", figures, GOALS)


if __name__ == "__main__":
    main()
