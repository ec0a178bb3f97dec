"""A mirror equals its source after kills, a switchover, a failover, and the late events of the region that returns."""

from contextlib import ExitStack

from connectors.database import Postgres
from connectors.fixture import grants, kill_worker
from fixture import FOLDER, eventually
from mirrored import HOUR_MS, Mirrors, topic_of
from region import joined

TOPIC = topic_of("items")


def change(pg: Postgres, step: int) -> None:
    pg.sql(f"""insert into items select {step} * 1000 + n from generate_series(1, 200) n;
        alter table items add c{step} int default {step};
        update items set id = -id where id > 0 and id % 7 = 0; delete from items where id % 11 = {step}""")


def main(stack: ExitStack) -> None:
    pg = Postgres(FOLDER, stack)
    regions = joined(FOLDER, *grants(), f"--tables={FOLDER / 'tables'}")
    east, west = (Mirrors(region, pg, stack, "acme/orders") for region in regions.values())
    east.sources.geo("set-primary", "--to", "east")
    pg.sql("create table items (id int primary key)")
    east.create("items")
    for step in (1, 2):
        change(pg, step)
        kill_worker(east.node)
        east.await_equal("items")
    change(pg, 3)
    east.sources.geo("switchover", "--to", "west", "--pause", "9s")
    west.await_equal("items")

    # The table gets the first changes that east lacks. The others, with a truncation, arrive when west returns.
    eventually(lambda: east.queried(TOPIC), east.expected("items"))
    east.node.kill()
    change(pg, 4)
    west.await_equal("items")
    west.tables.enable(TOPIC, commitIntervalMs=HOUR_MS)
    pg.sql("truncate items; insert into items values (1), (2)")
    eventually(lambda: west.queried(TOPIC), west.expected("items"))
    west.node.kill()
    east.node.start()
    east.sources.geo("failover", "--to", "east")
    pg.sql("delete from items where id = 1")
    change(pg, 5)
    east.await_equal("items")

    west.node.start()
    eventually(lambda: west.tables.admin("GET", f"{TOPIC}/stats")["replication"].get("east", {}).get("replicationBacklog"), 0)
    east.tables.enable(TOPIC)
    pg.sql("insert into items values (3)")
    east.await_equal("items")
    eventually(lambda: west.queried(TOPIC), west.expected("items"))
    print(f"the mirror equals the source's {len(east.expected('items'))} rows")


if __name__ == "__main__":
    with ExitStack() as resources:
        main(resources)
