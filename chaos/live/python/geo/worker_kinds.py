"""The drill's stateful function and source, which run in the regions' workers. kinds.py describes the methods of a kind."""

from collections import Counter
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from connectors.fixture import Connectors
from functions import guests
from functions.fixture import Functions, eventually
from geo.kinds import read_all


@contextmanager
def connected(api: Any) -> Iterator[Any]:
    with closing(api.client):
        yield api


class StatefulFunction:
    """Each output has the input, a counter and the previous input, so it shows lost state and repeated inputs."""

    def __init__(self) -> None:
        self.module, self.count = guests.rust(Path(guests.__file__).with_name("rust") / "count.rs"), 0

    def process(self, site: Any, functions: Any) -> None:
        functions.send("count-in", range(self.count + 1, self.count + 4), partition_key="key")
        self.count += 3
        eventually(lambda: functions.backlog("count"), 0)
        expected = [f"{number} {number} {number - 1}" for number in range(1, self.count + 1)]
        got = eventually(lambda: read_all(site, "count-out"), lambda outputs: len(outputs) >= self.count)
        assert got == expected, (got, expected)
        eventually(lambda: functions.state("count", "total"), self.count)

    def change(self, site: Any, turn: int) -> None:
        with connected(Functions(site.node)) as functions:
            if not turn:
                functions.create("count", self.module, processingGuarantees="EFFECTIVELY_ONCE")
            self.process(site, functions)

    def verify(self, site: Any, _turn: int) -> None:
        with connected(Functions(site.node)) as functions:
            functions.running("count")
            self.process(site, functions)


class SourcePosition:
    """A source follows a file that the workers of all regions can read."""

    def __init__(self, directory: Path) -> None:
        self.file = directory / "app.log"
        self.lines: list[str] = []
        self.may_repeat: set[str] = set()

    def append(self, site: Any, line: str) -> None:
        with self.file.open("a") as file:
            print(line, file=file)
        self.lines.append(line)
        got = eventually(lambda: read_all(site, "lines-out"), lambda lines: line in lines)
        assert list(dict.fromkeys(got)) == self.lines, got
        assert all(times <= 1 + (text in self.may_repeat) for text, times in Counter(got).items()), (got, self.may_repeat)

    def change(self, site: Any, turn: int) -> None:
        if not turn:
            with connected(Connectors(site.node, "source")) as sources:
                sources.create("lines", "file", configs={"inputDirectory": str(self.file.parent), "pollingInterval": 50})
        self.append(site, f"before-{turn}")

    def before_failover(self, _standby: Any, turn: int, is_primary_running: bool) -> None:
        # The source returns to the last position whose messages it knew to be replicated.
        self.may_repeat.add(f"before-{turn}")
        if is_primary_running:
            # An isolated primary is not fenced, so its source reads the next line too.
            self.may_repeat.add(f"after-{turn}")

    def verify(self, site: Any, turn: int) -> None:
        self.append(site, f"after-{turn}")
