"""A copy stays exact when the region of a new source fails before a position is replicated, and when it returns."""

from contextlib import ExitStack

from database import Postgres
from failover import NAMESPACE
from fixture import FOLDER, Connectors, eventually, grants, texts
from postgres_failover import DIFFERENCES, TABLES
from region import joined


def await_first_update(region: Connectors) -> None:
    output = region.subscribe("items-out")
    while '"id":8,"version":1' not in texts(output, 1)[0]:
        pass
    output.close()


def main(stack: ExitStack) -> None:
    pg = Postgres(FOLDER, stack)
    east, west = (Connectors(region, "source", NAMESPACE) for region in joined(FOLDER, *grants()).values())
    sinks = Connectors(east.node, "sink", NAMESPACE)
    for api in (east, west, sinks):
        stack.callback(api.node.kill)
        stack.callback(api.client.close)
    east.retain()
    east.geo("set-primary", "--to", "east")
    east.stall_replication("items-out")
    pg.sql(TABLES)
    eventually(lambda: sinks.ask("GET", "")[0], 200)
    sinks.create("copy", "postgres", inputs=[east.topic("items-out")], configs=pg.settings | {"tableName": "copy"})
    east.create("items", "postgres", configs=pg.settings | {"tables": "items"})
    eventually(lambda: pg.sql(DIFFERENCES), "")
    eventually(lambda: west.ask("GET", "items")[0], 200)
    pg.sql("revoke insert, update, delete on copy from app; update items set version = 1 where id in (7, 8)")
    await_first_update(east)
    east.node.kill()
    pg.sql("grant all on copy to app; delete from items where id = 7; update items set version = 2 where id = 8")
    west.geo("failover", "--to", "west")
    eventually(lambda: pg.sql(DIFFERENCES), "")

    # The two updates, which the sink has not acknowledged, arrive after newer changes of their rows.
    east.node.start()
    east.admin("DELETE", "items-out/replicatorDispatchRate")
    await_first_update(west)
    pg.sql("insert into items values (100, 0)")
    eventually(lambda: pg.sql("select max(id) from copy"), "100")
    assert pg.sql(DIFFERENCES) == "", pg.sql(DIFFERENCES)


if __name__ == "__main__":
    with ExitStack() as resources:
        main(resources)
