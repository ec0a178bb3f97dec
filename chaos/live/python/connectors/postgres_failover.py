"""Change capture and the PostgreSQL sink copy a changing table through a switchover and a failover."""

import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from database import Postgres
from failover import NAMESPACE
from fixture import FOLDER, Connectors, eventually, grants
from functions.fixture import Functions
from region import joined

TABLES = """create table items (id int primary key, version int); create table copy (like items including all);
    create table relayed (like items including all); create table spread (like items including all);
    create table finished (); insert into items select generate_series(1, 99), 0"""
# Only recent rows change, so later changes do not hide a lost one.
WORKLOAD = """do $$ declare n int := 100; begin
    while not exists (table finished) loop
        insert into items values (n, 0);
        update items set version = version + 1 where id in (n - 2, n - 5);
        update items set id = -id where id = n - 7 and id % 5 = 0;
        delete from items where id = n - 9 and id % 3 = 0;
        commit;
        n := n + 1;
        perform pg_sleep(0.02);
    end loop; end $$"""
DIFFERENCES = "(select 'missing', * from (table items except table copy) a) union all"
DIFFERENCES += " (select 'extra', * from (table copy except table items) b)"


def await_progress(pg: Postgres) -> None:
    """Waits until the copy has rows that the source table does not have yet."""
    last = pg.sql("select max(id) from items")
    eventually(lambda: pg.sql(f"select max(id) > {last} + 20 from copy"), "t")


def kill_with_unreplicated_changes(pg: Postgres, west: Connectors) -> None:
    """The sink applies the first of them. The rest reach the copy only if the source reads them again."""

    def backlogs() -> tuple[int, int]:
        stats = west.admin("GET", "items-out/stats")
        return stats["replication"]["east"]["replicationBacklog"], stats["subscriptions"][f"{NAMESPACE}/copy"]["msgBacklog"]

    west.throttle_replication("items-out")
    eventually(lambda: backlogs()[0] > 5)
    await_progress(pg)
    pg.sql("revoke insert, update, delete on copy from app")
    before = backlogs()[1]
    unreplicated, unapplied = eventually(backlogs, lambda now: now[0] > now[1] > before + 20)
    west.node.kill()
    print(f"killed the primary region with a replication backlog of {unreplicated} and a sink backlog of {unapplied}")
    pg.sql("grant all on copy to app")


def relay(name: str, sinks: Connectors, pg: Postgres, stack: ExitStack) -> None:
    """Makes another copy through a function."""
    functions, code = Functions(sinks.node, NAMESPACE), FOLDER / "forward.py"
    stack.callback(functions.client.close)
    code.write_text("def process(input): return input")
    sinks.create(name, "postgres", configs=pg.settings | {"tableName": name})
    functions.create(f"to-{name}", code, inputs=[sinks.topic("items-out")], output=sinks.topic(f"{name}-in"), retainOrdering=True)


def main(stack: ExitStack) -> None:
    pg = Postgres(FOLDER, stack)
    east, west = (Connectors(region, "source", NAMESPACE) for region in joined(FOLDER, "--process-functions", *grants()).values())
    sinks = Connectors(east.node, "sink", NAMESPACE)
    for api in (east, west, sinks):
        stack.callback(api.node.kill)
        stack.callback(api.client.close)
    east.geo("set-primary", "--to", "east")
    pg.sql(TABLES)
    eventually(lambda: sinks.ask("GET", "")[0], 200)
    sinks.create("copy", "postgres", inputs=[east.topic("items-out")], configs=pg.settings | {"tableName": "copy"})
    sinks.admin("PUT", "spread-in/partitions", 2)
    for name in ("relayed", "spread"):
        relay(name, sinks, pg, stack)
    with ThreadPoolExecutor() as pool:
        workload = pool.submit(pg.sql, WORKLOAD)
        try:
            east.create("items", "postgres", configs=pg.settings | {"tables": "items"})
            await_progress(pg)
            east.geo("switchover", "--to", "west", "--pause", "9s")
            await_progress(pg)
            kill_with_unreplicated_changes(pg, west)
            east.geo("failover", "--to", "east")
            await_progress(pg)
        finally:
            pg.sql("insert into finished default values")
            workload.result()
    eventually(lambda: pg.sql(DIFFERENCES), "")
    eventually(lambda: pg.sql(DIFFERENCES.replace("copy", "relayed")), "")
    # The failover can cause a new snapshot, whose truncation cannot pass through partitions.
    stopped = "a truncation is not ordered"
    eventually(lambda: not pg.sql(DIFFERENCES.replace("copy", "spread")) or stopped in sinks.status("spread")["error"])
    for name in ("copy", "relayed", "spread"):
        status = json.dumps(sinks.status(name))
        assert "a gap" not in status and "may differ" not in status, status
    west.node.start()
    west.admin("DELETE", "items-out/replicatorDispatchRate")
    sinks.reports("relayed", "late events")
    assert pg.sql(DIFFERENCES) == ""
    print(f"the copy equals the source's {pg.sql('select count(*) from items')} rows")


if __name__ == "__main__":
    with ExitStack() as resources:
        main(resources)
