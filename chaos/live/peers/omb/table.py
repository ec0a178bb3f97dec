"""Tabulates the benchmark's result files, which are named `SERVER.RATE.ROUND.json`."""

import json
from collections import defaultdict
from pathlib import Path
from statistics import mean, median
from typing import Any

COLUMNS = (
    *("Offered, msg/s", "Server", "Driver", "Runs", "Published, msg/s", "Consumed, msg/s", "Errors/s"),
    *(f"{name} p50 / p99 / p99.9, ms" for name in ("Publish latency", "Publish delay", "End to end")),
)
# The benchmark reports the publish delay in microseconds, and latencies in milliseconds.
UNITS_PER_MS = {"Publish": 1, "PublishDelay": 1000, "EndToEnd": 1}


def render(directory: Path) -> str:
    """One row per rate and server, with medians over the rounds."""
    groups = defaultdict(list)
    for path in directory.glob("*.*.*.json"):
        server, rate, _ = path.stem.rsplit(".", 2)
        groups[int(rate), server].append(json.loads(path.read_text()))
    rows = [(f"{rate:,}", server, *_cells(runs)) for (rate, server), runs in sorted(groups.items())]
    return "".join(f"| {' | '.join(row)} |\n" for row in (COLUMNS, ("---",) * len(COLUMNS), *rows))


def _cells(runs: list[dict[str, Any]]) -> list[str]:
    cells = [runs[0]["driver"], str(len(runs))]
    cells += [f"{median(mean(run[key]) for run in runs):,.0f}" for key in ("publishRate", "consumeRate")]
    # A median would hide the errors of a single round.
    cells.append(f"{max(mean(run['publishErrorRate']) for run in runs):.3g}")
    for name, units in UNITS_PER_MS.items():
        values = [median(run[f"aggregated{name}Latency{rank}pct"] for run in runs) for rank in ("50", "99", "999")]
        cells.append(" / ".join(f"{value / units:,.1f}" for value in values))
    return cells
