"""The PostgreSQL sink keeps a copy equal to its source, or waits and names the remedy."""

import json
from contextlib import ExitStack

from database import Postgres
from fixture import FOLDER, Connectors, eventually, grants, run_checks
from region import Region

CASCADE = "on update cascade on delete cascade"


def create(definition):
    """Creates tables, and their copies in the schema `copy`."""
    pg.sql(f"{definition}; set search_path = copy, public; {definition}")


def sink_configs(name, **configs):
    return pg.settings | {"tableName": f"copy.{name}"} | configs


def write(name, **configs):
    sinks.create(name, "postgres", configs=sink_configs(name, **configs))


def copy(name, source=None, **configs):
    settings = pg.settings | {"tables": name} | (source or {})
    sources.create(f"{name}-source", "postgres", topicName=f"{name}-in", configs=settings)
    sources.reports(f"{name}-source", "streaming changes")
    write(name, **configs)
    is_copied(name)


def is_copied(name):
    eventually(lambda: sorted(pg.sql(f"table copy.{name}").splitlines()), sorted(pg.sql(f"table {name}").splitlines()))


def send(name, op, **row):
    sinks.send(f"{name}-in", [json.dumps({"op": op, "after": row})])


def a_key_update_fires_no_delete_action():
    for name, source, size in [("tree", {}, 1000), ("split", {}, 1), ("rows", {"format": "rows"}, 1000)]:
        create(f"create table {name} (id int primary key, parent int references {name} {CASCADE})")
        pg.sql(f"insert into {name} values (1, null), (2, 1), (3, 2), (4, 3)")
        copy(name, source, batchSize=size)
        for change in ("update {} set id = 100 where id = 1", "delete from {} where id = 3", "truncate {}"):
            pg.sql(change.format(name))
            is_copied(name)


def a_cascade_does_not_undo_the_work_of_another_sink():
    create(
        f"create table owners (id int primary key); create table pets (id int primary key, owner int references owners {CASCADE})"
    )
    pg.sql("insert into owners values (1), (2); insert into pets values (1, 1), (2, 2)")
    copy("owners")
    copy("pets")
    pg.sql("insert into owners values (3); insert into pets values (3, 3); delete from owners where id = 2")
    is_copied("owners")
    sinks.call("POST", "owners/stop")
    eventually(lambda: pg.admin("select count(*) from pg_stat_activity where application_name like '%/owners'"), "0")
    pg.sql("delete from owners where id = 1; insert into owners values (1), (4); insert into pets values (9, 1)")
    is_copied("pets")
    sinks.call("POST", "owners/start")
    eventually(lambda: sinks.status("owners")["error"], lambda error: "to rows of copy.pets" in error)
    pg.sql("alter table copy.pets drop constraint pets_owner_fkey")
    is_copied("owners")
    is_copied("pets")


def a_delete_cascades_to_a_local_table_and_a_new_snapshot_does_not():
    create("create table users (id int primary key)")
    pg.sql("insert into users values (1), (2)")
    copy("users")
    pg.sql(f"create table notes (id int references copy.users {CASCADE}); insert into notes values (1), (2)")
    pg.sql("delete from users where id = 1; update users set id = 5")
    is_copied("users")
    sources.update("users-source", configs=pg.settings | {"tables": "users", "snapshotVersion": 2})
    sinks.reports("users", "to rows of public.notes")
    assert pg.sql("table notes") == "5"


def a_value_is_never_rounded_unnoticed():
    pg.sql("create domain cents numeric(10,2)")
    cases = [
        ("numeric(10,2)", "numeric(12,4)", "0.0049"),
        ("cents[]", "numeric[]", "{1,0.0049}"),
        ("timestamp(0)", "timestamp", "2024-12-31 23:59:59.75"),
        ("real", "float8", "0.123456789"),
    ]
    for number, (narrow, wide, value) in enumerate(cases):
        name = f"narrow{number}"
        pg.sql(f"create table copy.{name} (id int primary key, value {narrow})")
        send(name, "c", id=1, value=None)
        send(name, "c", id=2, value=value)
        # The sink fails at its second message, so its status may never show it running.
        assert (answer := sinks.submit(name, "postgres", configs=sink_configs(name)))[0] == 204, answer
        sinks.reports(name, "would change the value")
        assert pg.sql(f"table copy.{name}") == "1|"
        pg.sql(f"alter table copy.{name} alter value type {wide}")
        eventually(lambda name=name: pg.sql(f"select value from copy.{name} where id = 2"), value)

    sinks.send("narrow0-in", ['{"id": 3, "value": 0.30000000000000004}'])
    sinks.reports("narrow0", "rounds or cuts values")
    sinks.update("narrow0", configs=sink_configs("narrow0", exactCopy=False))
    send("narrow0", "c", id=4, value="0.00001")
    eventually(lambda: pg.sql("select value from copy.narrow0 where id > 2 order by id").split(), ["0.3000", "0.0000"])


def the_sink_waits_at_a_change_that_the_copy_cannot_follow():
    identity = "n int generated always as identity"
    cases = {
        "identities": (identity, "update {} set n = default", "GENERATED ALWAYS", "alter n set generated by default"),
        "computed": (
            "n int generated always as (id) stored",
            "alter table {0} alter n drop expression; update {0} set n = 7",
            "GENERATED ALWAYS",
            "alter n drop expression",
        ),
        "checked": (
            "n int constraint small check (n < 5)",
            "alter table {0} drop constraint small; update {0} set n = 7",
            "alter the table like",
            "drop constraint small",
        ),
        "rekeyed": (
            "n int default 0",
            "alter table {0} drop constraint rekeyed_pkey, add primary key (id, n); insert into {0} values (1, 1)",
            "lacks the source's key (id, n)",
            "drop constraint rekeyed_pkey, add primary key (id, n)",
        ),
    }
    for name, (column, change, reason, remedy) in cases.items():
        create(f"create table {name} (id int primary key, {column})")
        pg.sql(f"insert into {name} values (1)")
        copy(name)
        pg.sql(change.format(name))
        sinks.reports(name, reason)
        pg.sql(f"alter table copy.{name} {remedy}")
        is_copied(name)


def an_omitted_large_value_does_not_become_null():
    pg.sql("create table copy.pages (id int primary key, n int, body text)")
    write("pages")
    send("pages", "u", id=1, n=2, body="__debezium_unavailable_value")
    sinks.reports("pages", "insert the row")
    pg.sql("insert into copy.pages values (1, 1, 'large')")
    eventually(lambda: pg.sql("table copy.pages"), "1|2|large")


def a_sink_of_an_earlier_version_warns_and_cannot_be_exact_without_numbers():
    pg.sql("create table copy.earlier (id int primary key, n numeric(3,1))")
    write("earlier")
    send("earlier", "c", id=1, n="1")
    eventually(lambda: pg.sql("table copy.earlier"), "1|1.0")
    # Earlier versions store only positions.
    marker = "copy.meridian_sink_positions where sink like '%/earlier/%' and region = ''"
    pg.sql(f"delete from {marker}")
    sinks.call("POST", "earlier/restart")
    eventually(lambda: pg.sql(f"select count(*) from {marker}"), "1")
    send("earlier", "u", id=1, n="2.01")
    sinks.reports("earlier", "rounds or cuts values")
    eventually(lambda: pg.sql("table copy.earlier"), "1|2.0")
    sessions = "select pid from pg_stat_activity where application_name like '%/earlier'"
    old = pg.admin(sessions)
    sinks.update("earlier", configs=sink_configs("earlier", exactCopy=True))
    eventually(lambda: old not in pg.admin(sessions).split())
    send("earlier", "u", id=1, n="3.01")
    sinks.reports("earlier", "exactCopy is set")
    assert pg.sql("table copy.earlier") == "1|2.0"


def a_sink_that_may_differ_warns_of_cascades_and_incomplete_rows():
    create("create table loose (id int primary key, body text)")
    pg.sql("insert into loose values (1), (2)")
    copy("loose", exactCopy=False)
    pg.sql("create table tags (id int references copy.loose on delete cascade); insert into tags values (1), (2)")
    pg.sql("update loose set id = 3 where id = 1")
    is_copied("loose")
    sinks.reports("loose", "foreign keys can carry")
    sources.update("loose-source", configs=pg.settings | {"tables": "loose", "snapshotVersion": 2})
    eventually(lambda: pg.sql("table tags"), "")
    event = {"op": "u", "source": {"table": "loose"}, "after": {"id": 9, "body": "__debezium_unavailable_value"}}
    sinks.send("loose-in", [json.dumps(event)])
    sinks.reports("loose", "inserted without that value")
    eventually(lambda: pg.sql("select * from copy.loose where id = 9"), "9|")


def the_halves_of_a_key_update_apply_alone_if_they_are_separated():
    pg.sql("create table copy.halves (id int primary key); insert into copy.halves values (1), (5)")
    write("halves", batchSize=1)
    for op, key, mark in [("d", 5, {"newkey": 6}), ("d", 1, {"newkey": 2}), ("c", 1, {}), ("c", 2, {"oldkey": 1})]:
        event = json.dumps({"op": op, "before" if op == "d" else "after": {"id": key}})
        properties = {f"__debezium.{name}": json.dumps({"id": other}) for name, other in mark.items()}
        sinks.send("halves-in", [event], partition_key=json.dumps({"id": key}), properties=properties)
    eventually(lambda: pg.sql("table copy.halves order by id").split(), ["1", "2"])


def a_partitioned_topic_stops_at_changes_across_keys():
    for name, change, reason in [("moved", "update moved set id = 5", "key update"), ("wiped", "truncate wiped", "truncation")]:
        sinks.admin("PUT", f"{name}-in/partitions", 2)
        create(f"create table {name} (id int primary key, parent int references {name} {CASCADE})")
        pg.sql(f"insert into {name} values (1)")
        copy(name)
        pg.sql(change)
        eventually(lambda name=name: sinks.status(name)["error"], lambda error, reason=reason: reason in error)


with ExitStack() as stack:
    pg = Postgres(FOLDER, stack)
    node = Region(FOLDER, "one", *grants())
    stack.callback(node.kill)
    sources, sinks = Connectors(node, "source"), Connectors(node, "sink")
    sources.retain()
    eventually(lambda: sources.ask("GET", "")[0], 200)
    pg.sql("create schema copy")
    checks = [
        a_key_update_fires_no_delete_action,
        a_cascade_does_not_undo_the_work_of_another_sink,
        a_delete_cascades_to_a_local_table_and_a_new_snapshot_does_not,
        a_value_is_never_rounded_unnoticed,
        the_sink_waits_at_a_change_that_the_copy_cannot_follow,
        an_omitted_large_value_does_not_become_null,
        a_sink_of_an_earlier_version_warns_and_cannot_be_exact_without_numbers,
        a_sink_that_may_differ_warns_of_cascades_and_incomplete_rows,
        the_halves_of_a_key_update_apply_alone_if_they_are_separated,
        a_partitioned_topic_stops_at_changes_across_keys,
    ]
    run_checks(checks)
