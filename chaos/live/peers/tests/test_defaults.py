"""The output of Kafka's performance tools, and its table."""

import pytest

from peers.defaults import table
from peers.defaults.trials import Trial, Usage, records_per_second
from peers.failure import Failure

OUTPUT = {
    "produce": "5000 records sent, 2500.0 records/sec (2.44 MB/sec), 9.10 ms avg latency, 40.00 ms max latency",
    "consume": "2027-01-02 03:00:00:000, 2027-01-02 03:00:05:000, 4.8828, 0.9766, 5000, 1000.0, 3000, 2000, 2.4414, 2500.0",
}


@pytest.mark.parametrize("tool", OUTPUT)
def test_a_rate_counts_only_with_all_records(tool: str) -> None:
    assert records_per_second(tool, OUTPUT[tool], 5000) == 2500
    for output in (OUTPUT[tool], ""):
        with pytest.raises(Failure, match="5001 records"):
            records_per_second(tool, output, 5001)


def test_rows_compare_medians_with_kafka_and_omit_the_warm_up() -> None:
    usage = {"fsync": Usage(10, 2, 0, 16, 7, 19), "kafka": Usage(10, 8, 3, 10, 7, 19)}
    runs = [("fsync", -1, 1), ("fsync", 0, 90), ("fsync", 1, 300), ("fsync", 2, 120), ("kafka", 0, 100)]
    trials = [Trial("p1", "produce", name, number, 10**9, rate, usage[name], "") for name, number, rate in runs]
    ours, theirs = table.render(trials, 2).splitlines()[2:4]
    assert ours.endswith("| 3 | 120 (90 to 300) | 1.20 | 2.0 (2.0 to 2.0) | 0.25 | 16 (16 to 16) | 1.6 / 1.9 | yes |")
    assert "†" in theirs and theirs.endswith("| no |")
