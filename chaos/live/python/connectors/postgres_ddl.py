"""Change capture on the oldest and newest PostgreSQL: DDL, schemas, properties, and tables that are unsafe to publish."""

import json
from contextlib import ExitStack, contextmanager

from database import NEWEST, OLDEST, Postgres
from fixture import FOLDER, Connectors, eventually, grants, receive, run_checks
from region import Region

LARGE = "(select string_agg(md5(n::text), '') from generate_series(1, 300) n)"
# DDL for the table @, which has the rows 1 and 2, and the operations that it causes.
PLAIN = [
    ("alter table @ add note text; update @ set note = 'x' where id = 1", "u"),
    ("alter table @ drop n", ""),
    ("alter table @ alter name type varchar(9)", ""),
    ("alter table @ alter n set not null; alter type @_mood add value 'new'", ""),
    ("vacuum full @", ""),
    ("truncate @", "t"),
    ("alter table @ add note text default 'x'", "rr"),
    ("alter table @ add number serial", "rr"),
    ("alter table @ alter n type int using n + 1", "rr"),
    ("alter table @ alter n type text; update @ set n = 'x' where id = 1", "urr"),
    ("alter table @ rename n to m", "rr"),
    ("alter table @ rename n to m; update @ set m = 0 where id = 1; alter table @ rename m to n", "urr"),
    ("alter table @ drop n; alter table @ add n int", "rr"),
    ("alter table @ add m int; update @ set m = 1; alter table @ drop m; alter table @ add m int", "uurr"),
    ("alter table @ alter twice drop expression", "rr"),
    ("alter type @_mood rename value 'good' to 'fine'", "rr"),
    ("alter type @_pair add attribute c int", "rr"),
    ("alter table @ alter id type int using id + 10", "trr"),
    ("alter table @ drop constraint @_pkey, add primary key (n)", "trr"),
    ("alter table @ drop constraint @_pkey; insert into @ values (3); alter table @ add primary key (id)", "ctrrr"),
]
NEW_PARTITION = "create table @_3 partition of @ for values in (3); insert into @ values (3)"
PARTITIONED = [
    (NEW_PARTITION, "c"),
    ("create table @_3 (like @); alter table @ attach partition @_3 for values in (3)", ""),
    (f"{NEW_PARTITION}; drop table @_3", "ctrr"),
    (f"{NEW_PARTITION}; truncate @_3", "ctrr"),
    (
        "begin; create table @_3 (like @); insert into @_3 values (3); alter table @ attach partition @_3 for values in (3); end",
        "rrr",
    ),
    ("alter table @ add note text default 'x'", "rr"),
    ("alter table @ detach partition @_1", "tr"),
    ("alter table @ detach partition @_1; delete from @_1; alter table @ attach partition @_1 for values in (1)", "tr"),
    ("truncate @_1", "tr"),
]


@contextmanager
def capture(name, tables=None, **configs):
    sources.create(name, "postgres", configs=pg.settings | {"tables": tables or name} | configs)
    sources.reports(name, "streaming changes")
    yield sources.subscribe(f"{name}-out")
    sources.call("DELETE", name)


def while_stopped(name, statements):
    eventually(lambda: "complete" in str(sources.ask("GET", f"{name}/positions")))
    sources.call("POST", f"{name}/stop")
    eventually(lambda: pg.admin("select count(*) from pg_stat_activity where usename = 'app'"), "0")
    pg.sql(statements)
    sources.call("POST", f"{name}/start")
    sources.reports(name, "streaming changes")


def changes(consumer, count):
    return [(event["op"], event["after"]) for event in (json.loads(message.data()) for message in receive(consumer, count))]


def ddl_causes_the_least_repair_that_is_right():
    plain = """create type @_mood as enum ('good'); create type @_pair as (a @_mood[], b int);
        create table @ (id int primary key, twice int generated always as (2) stored, n int, name varchar(3), pair @_pair);"""
    partitioned = """create table @ (id int primary key, n int) partition by list (id);
        create table @_1 partition of @ for values in (1); create table @_2 partition of @ default;"""
    cases = {f"ddl{number}": case for number, case in enumerate(PLAIN + PARTITIONED)}
    for number, table in enumerate(cases):
        create = plain if number < len(PLAIN) else partitioned
        pg.sql(f"{create} insert into @ (id, n) values (1, 1), (2, 2)".replace("@", table))
    with capture("ddl", list(cases)) as consumer:
        receive(consumer, 2 * len(cases))
        while_stopped("ddl", ";".join(ddl.replace("@", table) for table, (ddl, _) in cases.items()))
        pg.sql("insert into ddl0 values (99)")
        found = dict.fromkeys(cases, "")
        while ((event := json.loads(consumer.receive(60_000).data()))["after"] or {}).get("id") != 99:
            found[event["source"]["table"]] += event["op"]
        wrong = [(ddl, expected, found[table]) for table, (ddl, expected) in cases.items() if found[table] != expected]
        assert not wrong, wrong
        pg.sql("alter table ddl1 add n int")
        assert changes(consumer, 2) == [("r", {"id": key, "name": None, "pair": None, "n": None}) for key in (1, 2)]
    with capture("archive", "ddl4", resnapshot=False):
        pg.sql("alter table ddl4 add note text default 'x'")
        sources.reports("archive", "copies of table public.ddl4 may differ")


def key_updates_and_truncations_are_marked_and_large_values_survive_ddl():
    pg.sql(f"""create table pages (id int primary key, body text, draft text); create table links (id int primary key);
        insert into pages values (1, {LARGE}, {LARGE})""")
    with capture("pages", "pages,links") as consumer:
        first = receive(consumer, 1)[0].properties()
        stream = first["MERIDIAN_SEQUENCE"].split()[0]
        assert first == {"MERIDIAN_SNAPSHOT": "last", "MERIDIAN_SEQUENCE": f"{stream} 1"}
        while_stopped("pages", "update pages set id = 2; alter table pages drop draft")
        deleted, created = receive(consumer, 2)
        assert deleted.properties() == {"__debezium.newkey": '{"id":2}', "MERIDIAN_SEQUENCE": f"{stream} 2"}
        assert created.properties() == {"__debezium.oldkey": '{"id":1}', "MERIDIAN_SEQUENCE": f"{stream} 3"}
        assert json.loads(created.data())["after"]["body"] == pg.sql("select body from pages")
        pg.sql("truncate pages, links")
        for message in receive(consumer, 2):
            assert json.loads(message.properties()["MERIDIAN_TRUNCATED"]) == [["public", "pages"], ["public", "links"]]
    sources.admin("PUT", "links-out/partitions", 3)
    with capture("links", format="rows") as consumer:
        pg.sql("truncate links")
        markers = receive(consumer, 3)
        assert len({marker.topic_name() for marker in markers if "MERIDIAN_TRUNCATED" in marker.properties()}) == 3


def schemas_follow_the_table_or_the_source_waits():
    def described(message):
        path = f"/admin/v2/schemas/{sources.namespace}/typed-out/schema/{ord(message.schema_version()[-1])}"
        table = json.loads(node.http("GET", path)["data"])["postgres"]
        assert table["key"] == ["id"]
        return json.loads(message.data())["op"], [(own["id"], own["type"], own["modifier"]) for own in table["columns"][1:]]

    policies = f"/admin/v2/namespaces/{sources.namespace}"
    pg.sql("create domain code varchar(3); create table typed (id int primary key, n int, code code)")
    with capture("typed", mirror=True) as consumer:
        assert described(receive(consumer, 1)[0]) == ("t", [(2, "int4", -1), (3, "varchar", 7)])
        pg.sql("alter table typed drop code")
        assert described(receive(consumer, 1)[0]) == ("t", [(2, "int4", -1)])
        while_stopped("typed", "insert into typed values (1, 1); alter table typed alter n type text; update typed set n = 't'")
        expected = [("c", [(2, "int4", -1)]), ("u", [(2, "text", -1)]), ("r", [(2, "text", -1)])]
        assert [described(message) for message in receive(consumer, 3)] == expected
        node.http("PUT", f"{policies}/schemaCompatibilityStrategy", "FULL_TRANSITIVE")
        node.http("POST", f"{policies}/isAllowAutoUpdateSchema", False)
        pg.sql("alter table typed alter n type bool using n::bool")
        sources.reports("typed", "allow schema updates")
        node.http("POST", f"{policies}/isAllowAutoUpdateSchema", True)
        assert described(receive(consumer, 1)[0]) == ("r", [(2, "bool", -1)])
        pg.sql("alter table typed drop constraint typed_pkey")
        assert "add a primary key" in receive(consumer, 1)[0].properties()["MERIDIAN_STOPPED"]
        pg.sql("alter table typed add primary key (id)")
        assert changes(consumer, 2) == [("t", None), ("r", {"id": 1, "n": True})]
        while_stopped("typed", "delete from typed; alter table typed rename to untyped")
        assert changes(consumer, 2) == [("d", None), ("e", None)]
        pg.sql("alter table untyped rename to typed")
        assert changes(consumer, 1) == [("t", None)]
        pg.sql(f"drop publication {pg.sql('select pubname from pg_publication')}")
        assert "set snapshotVersion" in receive(consumer, 1)[0].properties()["MERIDIAN_STOPPED"]


def a_key_whose_label_was_renamed_does_not_block_the_stream():
    pg.sql(f"""create type side as enum ('a', 'b'); create table sides (id side primary key, body text);
        insert into sides values ('a', {LARGE})""")
    with capture("sides") as consumer:
        while_stopped("sides", "update sides set id = 'b'; alter type side rename value 'b' to 'c'")
        assert changes(consumer, 5)[3:] == [("t", None), ("r", *pg.rows("table sides"))]


def an_upgraded_source_warns_until_it_opts_in():
    pg.sql("create table kept (id int primary key); insert into kept values (1)")
    configs = {"tables": "kept", "format": "rows"}
    with capture("kept", **configs) as consumer:
        receive(consumer, 1)
        sources.call("POST", "kept/stop")
        eventually(lambda: pg.admin("select count(*) from pg_stat_activity where usename = 'app'"), "0")
        origin, position = json.loads(sources.call("GET", "kept/positions")["stream"])
        del position["history"]
        node.http("PUT", f"/admin/v3/sources/{sources.namespace}/kept/positions", {"stream": json.dumps([origin, position])})
        pg.sql("truncate kept; insert into kept values (2); alter table kept add n int default 0")
        sources.call("POST", "kept/start")
        sources.reports("kept", "resnapshot to true")
        pg.sql("insert into kept values (3)")
        assert [message.partition_key() for message in receive(consumer, 2)] == ['{"id":2}', '{"id":3}']
        sources.update("kept", configs=pg.settings | configs | {"resnapshot": True, "snapshotVersion": 2})
        assert [message.partition_key() for message in receive(consumer, 3)] == ["{}", '{"id":2}', '{"id":3}']


def no_table_loses_its_updates_by_being_captured():
    tables = {
        "stored": "(id int, twice int generated always as (2 * id) stored, n int); alter table @ replica identity full",
        "computed": "(id int, n int, twice int generated always as (2 * id) stored primary key)",
        "deferred": "(id int primary key deferrable, n int)",
        "nothing": "(id int primary key, n int); alter table @ replica identity nothing",
        "parts": """(id int, n int) partition by list (id); alter table @ replica identity full;
            create table @_1 partition of @ default""",
        "parent": """(id int primary key, n int); create table keyless () inherits (@); insert into keyless values (2);
            create table keyed (primary key (id)) inherits (@); insert into keyed values (3)""",
    }
    if pg.version >= 18:
        tables["virtual"] = tables["stored"].replace("stored", "virtual")
    pg.sql("create schema risky")
    for name, definition in tables.items():
        pg.sql(f"create table @ {definition}; insert into @ (id) values (1)".replace("@", f"risky.{name}"))
    with capture("risky", "risky.*", topicPrefix="db"):
        pg.sql(";".join(f"update risky.{name} set n = 1; delete from risky.{name}" for name in tables))
        for topic, key in [("db.risky.stored", 1), ("db.public.keyed", 3)]:
            expected = [("r", {"id": key, "n": None}), ("u", {"id": key, "n": 1}), ("d", None)]
            assert changes(sources.subscribe(topic), 3) == expected
        for name in tables.keys() - {"stored", "parent"} | {"keyless"}:
            sources.reports("risky", f".{name} is not captured")
    with capture("parent", "risky.parent"):
        sources.reports("parent", "tables that inherit from it are not captured")


def settings_of_the_role_and_the_encoding_do_not_change_events():
    settings = {"DateStyle": "'SQL, DMY'", "IntervalStyle": "sql_standard", "bytea_output": "escape", "extra_float_digits": -9}
    settings |= {"TimeZone": "'Asia/Tokyo'", "client_encoding": "LATIN9", "search_path": "''", "quote_all_identifiers": "on"}
    settings |= {"standard_conforming_strings": "off", "default_transaction_isolation": "serializable", "lock_timeout": 1}
    if pg.version >= 17:
        settings |= {"transaction_timeout": 1000, "idle_session_timeout": 1000}
    pg.admin("create database latin owner app encoding LATIN1 template template0")
    pg.admin(";".join(f"alter role app in database latin set {name} = {value}" for name, value in settings.items()))
    values = r"chr(233), '2024-02-01 00:00Z', '-1 day 2 hours', '\x00ff', 0.1::float8 + 0.2"
    columns = r'U&"\00e4" text primary key, at timestamptz, span interval, data bytea, n float8'
    pg.admin(f"set role app; create table local ({columns}); insert into local values ({values})", "latin")
    row = {"ä": "é", "at": "2024-02-01T00:00:00Z", "span": "P-1DT2H", "data": "AP8=", "n": 0.1 + 0.2}
    with capture("local", database="latin") as consumer:
        # The snapshot waits for the second transaction, which outlasts a poll and the time-outs.
        pg.admin("alter table local add m int default 1; select txid_current(), pg_sleep(5)", "latin")
        assert changes(consumer, 2) == [("r", row), ("r", row | {"m": 1})]
        pg.admin("update local set m = 2", "latin")
        assert changes(consumer, 1) == [("u", row | {"m": 2})]
        assert "timeout" not in str(sources.status("local"))


with ExitStack() as stack:
    node = Region(FOLDER, "one", *grants())
    stack.callback(node.kill)
    for version in (NEWEST, OLDEST):
        pg = Postgres(FOLDER, stack, version)
        node.http("PUT", f"/admin/v2/namespaces/public/v{version}")
        sources = Connectors(node, "source", f"public/v{version}")
        sources.retain()
        eventually(lambda sources=sources: sources.ask("GET", "")[0], 200)
        checks = [
            ddl_causes_the_least_repair_that_is_right,
            key_updates_and_truncations_are_marked_and_large_values_survive_ddl,
            schemas_follow_the_table_or_the_source_waits,
            a_key_whose_label_was_renamed_does_not_block_the_stream,
            an_upgraded_source_warns_until_it_opts_in,
            no_table_loses_its_updates_by_being_captured,
            settings_of_the_role_and_the_encoding_do_not_change_events,
        ]
        run_checks(checks)
