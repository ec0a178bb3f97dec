"""From raw data to table and chart."""

import gzip
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree

import pytest

from peers import chart, table
from peers.failure import Failure
from peers.figures import client_is_limit, percentile
from peers.record import Leg, Record, load

LEG = Leg(0, "read", "go", "ours", 1_000_000, 1, 0.5, 0.3, None, 1, 0, [], [])


def record() -> Record:
    """`a<b` takes twice as long as `ours` and `old` four times, after a very slow warm-up."""
    legs = [
        replace(LEG, round=n, row=row, server=server, seconds=seconds * slow, receipt_us=[500 * slow], delivery_us=[700 * slow])
        for n, seconds in enumerate([1000, 1, 2, 2, 4, 8], start=-1)
        for server, slow in (("ours", 1), ("a<b", 2), ("old", 4))
        for row in ("read", "latency")
    ]
    return Record("2026-01-02T03:04Z", 2, 5, ["ours", "a<b", "old"], {"go": "1"}, legs)


def test_the_table_leaves_the_warm_up_out_and_a_lead_is_above_one_for_rates_and_latencies() -> None:
    text = table.markdown(record())
    assert "| Read stored data, MB/s | Go | 512 (128 to 1,024) | 256 (64 to 512) **2.00** |" in text
    assert "| Send to receipt, p50, ms | Go | 0.50 (0.50 to 0.50) | 1.0 (1.0 to 1.0) **2.00** |" in text
    assert "| read | Go | ours | no pid | 0.50 |" in text
    assert "Publish" not in text


def test_bars_are_in_proportion_and_a_server_can_stay_out() -> None:
    picture = ElementTree.fromstring(chart.svg(record(), ["old"]))
    whole = chart.LONGEST_BAR
    assert [int(bar.attrib["width"]) for bar in picture.findall("{*}rect[@fill]")] == [whole, whole / 2, whole / 2, whole]
    assert {"ours", "a<b", "old", "512"} - set(picture.itertext()) == {"old"}


def test_a_figure_of_a_jvm_that_still_compiles_is_marked() -> None:
    cold = replace(record(), legs=[replace(leg, compiler_cpu=leg.seconds * (leg.server == "a<b")) for leg in record().legs])
    assert "| 512 (128 to 1,024) | 256 (64 to 512) † **2.00** |" in table.markdown(cold)
    assert ">256 †<" in chart.svg(cold)
    assert "†" not in chart.svg(cold, ["a<b"])


def test_half_a_run_is_no_record() -> None:
    with pytest.raises(Failure, match="lacks rounds of latency with go against old"):
        replace(record(), legs=record().legs[:-1])


def test_raw_data_is_read_back_also_when_packed(tmp_path: Path) -> None:
    (tmp_path / "raw.json").write_text(record().json())
    (tmp_path / "raw.json.gz").write_bytes(gzip.compress(record().json().encode()))
    assert load(tmp_path / "raw.json") == load(tmp_path / "raw.json.gz") == record()


def test_a_percentile_is_a_value_that_was_seen() -> None:
    assert [percentile(range(1000, 0, -1), percent) for percent in (50, 99)] == [500, 990]
    assert percentile([7], 99) == 7


@pytest.mark.parametrize(
    ("thread", "clients", "machine", "limit"),
    [(0.95, 1.0, 1.1, True), (0.5, 1.6, 1.9, True), (0.5, 0.9, 1.9, False), (0.5, 0.9, 1.0, False)],
)
def test_the_client_is_the_limit_by_one_thread_or_by_filling_the_machine(
    thread: float, clients: float, machine: float, limit: bool
) -> None:
    assert client_is_limit([replace(LEG, busiest_client_thread_cpu=thread, client_cpu=clients, machine_cpu=machine)], 2) == limit
