"""Measures change capture beside pg_recvlogical, and the sink beside batched inserts, and prints JSON. Use release builds.

Each side works through the same backlog, with fsync on. A connector's time starts when PostgreSQL accepts its connection."""

import argparse
import json
import subprocess
import time
from contextlib import ExitStack
from statistics import median

from connectors.database import Postgres
from connectors.fixture import FOLDER, Connectors, eventually, grants
from region import Region

BATCH_ROWS = 1000


def timed(command: list[str]) -> float:
    started = time.monotonic()
    subprocess.run(command, check=True)
    return time.monotonic() - started


class Benchmark:
    def __init__(self, stack: ExitStack, rows: int) -> None:
        self.rows, self.pg = rows, Postgres(FOLDER, stack, fsync="on", autovacuum="off")
        node = Region(FOLDER, "one", *grants())
        stack.callback(node.kill)
        self.sources, self.sinks = Connectors(node, "source"), Connectors(node, "sink")
        self.sources.retain()
        eventually(lambda: self.sources.ask("GET", "")[0], 200)
        self.inserts = FOLDER / "inserts.sql"
        with self.inserts.open("w") as file:
            for first in range(0, rows, BATCH_ROWS):
                numbers = range(first, min(rows, first + BATCH_ROWS))
                values = ",".join(f"({n},{n % 997},{n}.25,'2025-01-31T12:00:00Z','{n:060}')" for n in numbers)
                file.write(f"insert into orders values {values};\n")

    def finish(self, connectors: Connectors, name: str) -> float:
        """Waits until a connector has committed all rows, and deletes it."""
        field = "numWritten" if connectors is self.sources else "numWrittenToSink"
        eventually(lambda: connectors.status(name)[field] >= self.rows, seconds=300)
        ended = time.time()
        started = self.pg.admin("select extract(epoch from min(backend_start)) from pg_stat_activity where usename = 'app'")
        connectors.call("DELETE", name)
        return ended - float(started)

    def measure(self, name: str) -> dict[str, float]:
        """Seconds."""
        pg, sources = self.pg, self.sources
        pg.sql("""create table orders (id int8 primary key, customer int, total numeric, placed timestamptz, note text);
            create table copy (like orders including all); create publication peer for table orders""")
        sources.create(name, "postgres", configs=pg.settings | {"tables": "orders"})
        eventually(lambda: "complete" in str(sources.ask("GET", f"{name}/positions")))
        sources.call("POST", f"{name}/stop")
        eventually(lambda: pg.sql("select active from pg_replication_slots"), "f")
        pg.admin("select pg_create_logical_replication_slot('peer', 'pgoutput'); checkpoint")
        seconds = {"batched inserts": timed([*pg.command("psql"), "-Xq", "-f", str(self.inserts)])}

        end, output = pg.sql("select pg_current_wal_lsn()"), FOLDER / "changes"
        options = ["--start", "-S", "peer", "-E", end, "-f", str(output), "-o", "proto_version=1", "-o", "publication_names=peer"]
        seconds["pg_recvlogical"] = timed([*pg.command("pg_recvlogical"), *options])
        output.unlink()
        sources.call("POST", f"{name}/start")
        seconds["change capture"] = self.finish(sources, name)

        pg.admin("select pg_drop_replication_slot('peer'); checkpoint")
        self.sinks.create(f"{name}-copy", "postgres", inputs=[f"{name}-out"], configs=pg.settings | {"tableName": "copy"})
        seconds["sink"] = self.finish(self.sinks, f"{name}-copy")
        assert pg.sql("select count(*), sum(total) from copy") == pg.sql("select count(*), sum(total) from orders")
        pg.sql("drop publication peer; drop table orders, copy")
        sources.admin("DELETE", f"{name}-out?force=true")
        return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory")
    parser.add_argument("--rows", type=int, default=500_000)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    with ExitStack() as stack:
        benchmark = Benchmark(stack, options.rows)
        rounds = [benchmark.measure(f"round{number}") for number in range(options.rounds)]
    rates = {name: round(options.rows / median(seconds[name] for seconds in rounds)) for name in rounds[0]}
    pairs = [("change capture", "pg_recvlogical"), ("sink", "batched inserts")]
    ratios = {f"{own} / {peer}": round(rates[own] / rates[peer], 2) for own, peer in pairs}
    print(json.dumps({"rowsPerSecond": rates, "ratios": ratios, "seconds": rounds}, indent=2))


if __name__ == "__main__":
    main()
