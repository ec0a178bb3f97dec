"""A copy keeps no deleted row when the region of a new source fails before a position is replicated."""

from contextlib import ExitStack

from database import Postgres
from failover import NAMESPACE
from fixture import FOLDER, Connectors, eventually, grants
from postgres_failover import DIFFERENCES, TABLES
from region import joined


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
    east.node.kill()
    pg.sql("delete from items where id = 7")
    west.geo("failover", "--to", "west")
    eventually(lambda: pg.sql(DIFFERENCES), "")


if __name__ == "__main__":
    with ExitStack() as resources:
        main(resources)
