"""The table of the OpenMessaging Benchmark's results."""

import json
from pathlib import Path

from peers.omb import table


def test_rows_have_medians_in_milliseconds_and_the_worst_error_rate(tmp_path: Path) -> None:
    for number, (value, errors) in enumerate([(1000, 0), (9000, 0.5), (2000, 0)]):
        result: dict[str, object] = {"driver": "Pulsar", "publishErrorRate": [errors]}
        result |= {"publishRate": [0, value], "consumeRate": [value]}
        result |= {f"aggregated{name}Latency{rank}pct": value for name in table.UNITS_PER_MS for rank in (50, 99, 999)}
        (tmp_path / f"Pulsar 5.0.1.3000.{number}.json").write_text(json.dumps(result))
    [row] = table.render(tmp_path).splitlines()[2:]
    latency = "2,000.0 / 2,000.0 / 2,000.0"
    assert row == f"| 3,000 | Pulsar 5.0.1 | Pulsar | 3 | 1,000 | 2,000 | 0.5 | {latency} | 2.0 / 2.0 / 2.0 | {latency} |"
