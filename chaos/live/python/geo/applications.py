"""The applications that keep running through `random_actions.py`.

Each has `feed`, which gives it input just before an action, and `verify`, which waits until the primary has every result
exactly once.
"""

import sys
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from connectors.database import Postgres
from geo.links import Site
from geo.worker_kinds import StatefulFunction, connected
from kafka.kafka_clients import Clients
from region import until
from tables.mirrored import Mirrors

# The scenarios in that directory import each other without its name.
sys.path.append(str(Path(__file__).parents[1] / "kafka"))
import streams
from exactly_once import PATIENCE, Pipeline
from functions.fixture import Functions

STREAMS_SETTINGS = ("replication.factor=1", "commit.interval.ms=200", "request.timeout.ms=5000", "reconnect.backoff.max.ms=500")
QUICK_TIMEOUTS = {
    "socket.timeout.ms": 5000,
    "socket.connection.setup.timeout.ms": 2000,
    "topic.metadata.refresh.interval.ms": 1000,
}


class StreamsJob:
    """Kafka Streams counts an input that never pauses. Neither the job nor its producer and reader are ever restarted."""

    def __init__(self, sites: list[Site], stack: ExitStack) -> None:
        streams.build()
        ports = [port for site in sites for port in (node.ports["kafka"] for node in site.nodes)]
        clients = Clients(*ports, settings={"log_level": 0, **QUICK_TIMEOUTS})
        self.pipeline = stack.enter_context(Pipeline(clients, {"counts": streams.command(clients, *STREAMS_SETTINGS)}))

    def feed(self, _primary: Site) -> None:
        """Its own thread does."""

    def verify(self, primary: Site) -> None:
        self.pipeline.await_progress(f"in {primary.name}")

    def finish(self) -> int:
        """An input that was counted twice would make the last count too high."""
        pipeline = self.pipeline
        pipeline.stopped.set()

        def has_counted_all() -> bool:
            records = pipeline.consumer.consume(1000, 1)
            for record in records:
                key = record.topic(), record.partition()
                assert not record.error() and int(record.value()) == pipeline.next[key], (key, record.error(), record.value())
                pipeline.next[key] += 1
            return not records and min(pipeline.next.values()) >= pipeline.sent

        until("every input is counted", has_counted_all, PATIENCE)
        assert set(pipeline.next.values()) == {pipeline.sent}, (pipeline.next, pipeline.sent)
        return sum(pipeline.next.values())


class CountingFunction:
    """An effectively-once function with state."""

    def __init__(self, primary: Site) -> None:
        self.function = StatefulFunction()
        self.function.change(primary, 0)

    def feed(self, primary: Site) -> None:
        first = self.function.count + 1
        with connected(Functions(primary.node)) as functions:
            functions.send("count-in", range(first, first + 5), partition_key="key")
        self.function.count += 5

    def verify(self, primary: Site) -> None:
        self.function.verify(primary, 0)


class Mirror:
    """A table that mirrors one of PostgreSQL."""

    def __init__(self, folder: Path, sites: list[Site], stack: ExitStack) -> None:
        self.database = Postgres(folder, stack)
        self.database.sql("create table items (id int primary key, version int)")
        self.mirrors: dict[str, Any] = {site.name: Mirrors(site.node, self.database, stack) for site in sites}
        self.mirrors[sites[0].name].create("items", commitIntervalMs=500)
        self.version = 0

    def feed(self, _primary: Site) -> None:
        self.version += 1
        self.database.sql(f"""insert into items values ({self.version}, 0);
            update items set version = {self.version} where id % 3 = {self.version % 3};
            delete from items where id = {self.version - 20}""")

    def verify(self, primary: Site) -> None:
        self.mirrors[primary.name].await_equal("items")
