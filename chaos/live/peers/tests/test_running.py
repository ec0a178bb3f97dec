"""What is refused before a run, the order of turns, and what ends a run."""

import os
import sys
import time
from collections import Counter
from contextlib import closing
from pathlib import Path

import pytest

from peers import cpu
from peers.__main__ import main
from peers.driver import Driver
from peers.failure import Failure
from peers.legs import checked
from peers.plan import CLIENTS, ROWS, Plan, Server, parse_server


def test_a_server_has_a_name_an_address_and_any_number_of_pids() -> None:
    assert parse_server("A b=pulsar://[::1]:1,20,30") == Server("A b", "pulsar://[::1]:1", (20, 30))
    assert parse_server("k=kafka://host:2").pids == ()


@pytest.mark.parametrize("word", ["pulsar://h:1", "a=http://h:1", "a=pulsar://h", "a=pulsar://h:1,0", "a=pulsar://h :1"])
def test_what_is_no_server_is_refused(word: str) -> None:
    with pytest.raises(Failure, match="is no server"):
        parse_server(word)


@pytest.mark.parametrize(
    ("rounds", "scale", "second", "said"),
    [
        (4, 1, "b=pulsar://h:2", "at least 5"),
        (5, float("nan"), "b=pulsar://h:2", "--scale"),
        (5, 1, "a=pulsar://h:2", "two servers are called a"),
        (5, 1, "b=nats://h:2", "speaks to b"),
    ],
)
def test_a_plan_that_cannot_give_figures_is_refused(rounds: int, scale: float, second: str, said: str) -> None:
    with pytest.raises(Failure, match=said):
        Plan([parse_server("a=pulsar://h:1"), parse_server(second)], [CLIENTS["go"]], ROWS, rounds, 0, scale)


def test_every_server_has_every_place_equally_often_and_meets_only_its_clients() -> None:
    servers = [*(Server(name, "pulsar://h:1") for name in "abc"), Server("n", "nats://h:1")]
    plan = Plan(servers, [CLIENTS["go"], CLIENTS["kafka"], CLIENTS["nats"]], ROWS, 6, 0, 1)
    met = Counter((place, client.name, server.name) for n in range(6) for place, (client, server) in enumerate(plan.turns(n)))
    assert met == {**{(place, "go", name): 2 for place in range(3) for name in "abc"}, (3, "nats", "n"): 6}


def test_an_answer_accounts_for_every_message() -> None:
    assert checked("write 2 0", ["2"]) == []
    assert checked("read 2 1000", ["2", "70", "80"]) == [70, 80]
    for command, answer in ("write 2 0", ["1"]), ("read 2 1000", ["2", "70"]):
        with pytest.raises(Failure, match="accounts for"):
            checked(command, answer)


def test_a_driver_that_ends_is_quoted() -> None:
    with closing(Driver([sys.executable, "-c", "print('a log line\\nok', input()); exit('no room')"], 60)) as driver:
        assert driver.ask("version") == ["version"]
        with pytest.raises(Failure, match=r"(?s)ended with 1 at `close`.*no room"):
            driver.ask("close")


def test_a_driver_that_is_silent_is_given_up_and_ended() -> None:
    with closing(Driver(["cat"], 0.05)) as driver, pytest.raises(Failure, match="`close` got no answer"):
        driver.ask("close")
    with pytest.raises(Failure, match="no process"):
        cpu.of_processes([driver.pid])


def test_the_cpu_time_of_a_pid_is_what_the_process_itself_sees() -> None:
    assert time.process_time() <= cpu.of_processes([os.getpid()]) <= time.process_time()


def test_what_is_no_raw_data_gives_no_report(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "raw.json").write_text("[]")
    assert main(["report", str(tmp_path / "out"), str(tmp_path / "raw.json")]) == 1
    assert "cannot read" in capsys.readouterr().err
    assert not (tmp_path / "out").exists()
