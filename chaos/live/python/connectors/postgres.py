"""Change capture and the sink with a real PostgreSQL: types, changed tables, bad input and TLS."""

import base64
import json
import shutil
from contextlib import ExitStack
from pathlib import Path

import _pulsar
import pulsar.schema
from certificates import Authority
from database import OWNER, Postgres
from fixture import FOLDER, Connectors, eventually, grants, receive, run_checks
from google.protobuf import descriptor_pb2, source_context_pb2
from region import Region

# Too random to compress, so it is stored out of line.
LARGE = "(select string_agg(md5(n::text), '') from generate_series(1, 300) n)"
VALUES = {
    "bool": ["t", "f"],
    "int8": ["-9223372036854775808", "9007199254740993"],
    "float4": ["1.1", "-Infinity"],
    "float8": ["1e-300", "NaN"],
    "numeric": ["123456789012345678901234567890.1230", "NaN"],
    "money": ["-1234.56", "0"],
    "text": ["'); drop table typed; -- \\ \"\n\té😀", ""],
    "char(3)": ["a", "abc"],
    "bit(3)": ["101", "000"],
    "bytea": ["\\x00ff10", ""],
    "uuid": ["a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"] * 2,
    "json": ['{"b": 1.10,\n "b": []}', '"1"'],
    "jsonb": ['{"a": [1, null]}', "null"],
    "date": ["2024-02-29", "0044-03-15 BC"],
    "timetz": ["01:02:03.456789+05:30", "24:00"],
    "timestamp": ["2024-02-29 01:02:03.456789", "infinity"],
    "timestamptz": ["2024-02-29 01:02:03+02", "0044-03-15 BC"],
    "interval": ["1 year -2 days 3.5 seconds", "0"],
    "int[]": ["{{1,2},{3,NULL}}", "[0:1]={1,2}"],
    "text[]": ['{"a,b","NULL",NULL,"\\"\\\\",""}', "{}"],
    "bytea[]": ['{"\\\\x00"}', "{}"],
    "jsonb[]": ['{"[1]","{}"}', "{}"],
    "inet": ["10.0.0.1/8", "::1"],
    "tstzrange": ["[2024-01-01,)", "empty"],
    "point": ["(1,2.5)"] * 2,
    "mood": ["good", "bad"],
    "mood[]": ["{good}", "{}"],
    "short": ["abc", ""],
}


def capture(name, tables=None, **configs):
    sources.create(name, "postgres", configs=pg.settings | {"tables": tables or name} | configs)
    sources.reports(name, "streaming changes")
    return sources.subscribe(f"{name}-out")


def write(name, **configs):
    sinks.create(name, "postgres", configs=pg.settings | {"tableName": name} | configs)


def mirror(name):
    pg.sql(f"create table {name}_copy (like {name} including all)")
    sinks.create(f"{name}-copy", "postgres", inputs=[f"{name}-out"], configs=pg.settings | {"tableName": f"{name}_copy"})


def is_mirrored(name):
    eventually(lambda: pg.sql(f"table {name}_copy order by id"), pg.sql(f"table {name} order by id"))


def events(consumer, count):
    return [json.loads(message.data()) for message in receive(consumer, count)]


def changes(consumer, count):
    return [(event["op"], event["source"]["table"], event["after"] or event["before"]) for event in events(consumer, count)]


def all_types_reach_a_copy_through_changes_of_keys_and_columns():
    columns = ", ".join(f'"{kind}""); --" {kind}' for kind in VALUES)
    pg.sql(
        f"create table typed (id int primary key, large text not null, {columns}, twice int generated always as (2 * id) stored)"
    )

    def insert(first):
        for row in range(2):
            pg.sql(
                f"insert into typed values ({first + row}, {LARGE}, {', '.join(f'$${own[row]}$$' for own in VALUES.values())})"
            )
        pg.sql(f"insert into typed values ({first + 2}, {LARGE})")

    insert(1)
    consumer = capture("typed")
    mirror("typed")
    insert(4)
    found = events(consumer, 6)
    assert [event["op"] for event in found] == list("rrrccc")
    assert found[0]["after"] | {"id": 4} == found[3]["after"]
    forms = {"timestamptz": "2024-02-28T23:02:03Z", "bytea": "AP8Q", "int[]": [[1, 2], [3, None]], "bool": True}
    assert {kind: found[0]["after"][f'{kind}"); --'] for kind in forms} == forms
    is_mirrored("typed")

    pg.sql('update typed set "int8""); --" = id; update typed set id = 9 where id = 1; delete from typed where id = 2')
    found = events(consumer, 9)
    assert [event["op"] for event in found] == list("uuuuuudcd")
    assert found[0]["after"]["large"] == "__debezium_unavailable_value"
    is_mirrored("typed")

    pg.sql("truncate typed; alter table typed add note text; insert into typed (id, large, note) values (1, '', 'new')")
    sinks.reports("typed-copy", "has no column 'note'; add it")
    pg.sql("alter table typed_copy add note text")
    is_mirrored("typed")
    sources.call("DELETE", "typed")
    assert pg.sql("select pubname from pg_publication union select slot_name from pg_replication_slots") == ""


def rows_are_whole_and_deletes_are_tombstones():
    pg.sql(f"create table plain (id int primary key, n int, large text); insert into plain values (1, 0, {LARGE}), (2, 0, '')")
    pg.admin('create publication "It\'s mine" for table plain')
    consumer = capture("plain", format="Rows", publicationName="It's mine")
    mirror("plain")
    pg.sql("update plain set n = 1 where id = 1; delete from plain where id = 2")
    updated, deleted = receive(consumer, 4)[2:]
    assert [json.loads(updated.data())] == pg.rows("table plain")
    assert (deleted.partition_key(), deleted.data()) == ('{"id":2}', b"")
    is_mirrored("plain")
    pg.sql("truncate plain")
    assert "was truncated" in sources.dead_letters("plain", 1)[0].properties()["CONNECTOR_ERROR"]
    sources.call("DELETE", "plain")
    pg.admin('drop publication "It\'s mine"')


def a_wildcard_adds_tables_and_never_breaks_one_without_a_key():
    pg.sql("""create schema many; create table many.keyless (n int); insert into many.keyless values (1);
        create table many.parts (id int primary key) partition by range (id);
        create table many.low partition of many.parts for values from (0) to (10); insert into many.parts values (1)""")
    capture("many", "many.*", topicPrefix="db")
    sources.reports("many", "many.keyless is not captured")
    pg.sql("""update many.keyless set n = 2; alter table many.keyless replica identity full;
        create table many.high partition of many.parts default; update many.parts set id = 11""")
    parts, keyless = sources.subscribe("db.many.parts"), sources.subscribe("db.many.keyless")
    assert changes(parts, 3) == [("r", "parts", {"id": 1}), ("d", "parts", {"id": 1}), ("c", "parts", {"id": 11})]
    assert changes(keyless, 1) == [("r", "keyless", {"n": 2})]
    pg.sql("update many.keyless set n = 3; delete from many.parts")
    assert [(event["before"], event["after"]) for event in events(keyless, 1)] == [({"n": 2}, {"n": 3})]
    assert changes(parts, 1) == [("d", "parts", {"id": 11})]

    lsn = pg.sql("create table uncaptured as select 1; select pg_current_wal_lsn()")
    eventually(lambda: pg.sql(f"select confirmed_flush_lsn >= '{lsn}' from pg_replication_slots"), "t")
    sources.call("DELETE", "many")


def a_gap_is_reported_until_a_new_snapshot_is_requested():
    pg.sql("create table gaps (id int primary key); insert into gaps values (1)")
    consumer = capture("gaps")
    assert changes(consumer, 1) == [("r", "gaps", {"id": 1})]
    invalidate = "alter system set max_slot_wal_keep_size = 0; select pg_reload_conf(); select pg_switch_wal(); checkpoint"
    faults = [
        ("is ahead", "select pg_replication_slot_advance(slot_name, pg_current_wal_lsn()) from pg_replication_slots", "true"),
        ("was invalidated", invalidate, "bool_and(wal_status = 'lost')"),
        ("no longer exists", "select pg_drop_replication_slot(slot_name) from pg_replication_slots", "count(*) = 0"),
    ]
    for version, (problem, statements, condition) in enumerate(faults, 2):
        sources.call("POST", "gaps/stop")
        eventually(lambda: pg.sql("select active from pg_replication_slots"), "f")
        script = f"update gaps set id = 2; {statements}; select {condition} from pg_replication_slots"
        eventually(lambda script=script: pg.admin(script).splitlines()[-1], "t")
        sources.call("POST", "gaps/start")
        sources.reports("gaps", problem)
        pg.admin("alter system reset max_slot_wal_keep_size; select pg_reload_conf()")
        sources.reports("gaps", f"set snapshotVersion to {version}")
        configs = pg.settings | {"tables": "public.gaps", "snapshotVersion": version}
        sources.update("gaps", configs=configs)
        assert changes(consumer, 2) == [("t", "gaps", None), ("r", "gaps", {"id": 2})]

    pg.admin("grant create on database postgres to app; create table gaps (id int primary key)", "postgres")
    pg.admin("alter table gaps owner to app", "postgres")
    sources.update("gaps", configs=configs | {"database": "postgres"})
    sources.reports("gaps", "another database")
    sources.call("DELETE", "gaps")


def unread_changes_of_a_replaced_table_are_published():
    pg.sql("create table swapped (id int primary key); insert into swapped values (1)")
    consumer = capture("swapped")
    assert changes(consumer, 1) == [("r", "swapped", {"id": 1})]
    sources.call("POST", "swapped/stop")
    eventually(lambda: pg.sql("select active from pg_replication_slots"), "f")
    pg.sql("insert into swapped values (2); alter table swapped rename to earlier; create table swapped (id int primary key)")
    sources.call("POST", "swapped/start")
    assert changes(consumer, 1) == [("c", "swapped", {"id": 2})]
    assert changes(consumer, 1) == [("t", "swapped", None)]
    sources.call("DELETE", "swapped")


def the_sink_waits_for_partitions_and_parents_and_never_applies_another_table():
    def send(op, table, key):
        sinks.send("child-in", [json.dumps({"op": op, "after": {"id": key}, "source": {"table": table}})])

    pg.sql("create table child (id int primary key references tested) partition by range (id)")
    write("child")
    send("c", "own", 1)
    sinks.reports("child", "create the partition")
    pg.sql("create table child_rest partition of child default")
    sinks.reports("child", "drop the foreign key")
    pg.sql("insert into tested values (1), (2)")
    eventually(lambda: pg.sql("table child"), "1")
    send("t", "other", None)
    sinks.send("child-in", [""], partition_key='{"id": 1}')
    send("c", "own", 2)
    sinks.reports("child", "set sourceTable")
    sinks.update("child", configs=pg.settings | {"tableName": "child", "sourceTable": "own"})
    eventually(lambda: pg.sql("table child order by id").split(), ["1", "2"])


def the_sink_waits_for_columns_that_were_altered_in_the_source_first():
    pg.sql(
        "create type size as enum ('s'); create table narrow (id int2 primary key, name varchar(1), size size, n int not null)"
    )
    write("narrow")
    sinks.send("narrow-in", [json.dumps({"op": "c", "after": {"id": 70000, "name": "long", "size": "s", "n": None}})])
    sinks.send("narrow-in", [json.dumps({"op": "c", "after": {"id": 1, "size": "xl", "n": 1}})])
    for problem, change in [("22003", "id type int"), ("22001", "name type text"), ("23502", "n drop not null")]:
        sinks.reports("narrow", f"SQLSTATE {problem}")
        pg.sql(f"alter table narrow alter {change}")
    sinks.reports("narrow", "22P02); alter the column")
    sinks.update("narrow", configs=pg.settings | {"tableName": "narrow", "unknownFields": "reject"})
    assert b"xl" in sinks.dead_letters("narrow", 1)[0].data()
    eventually(lambda: pg.sql("table narrow"), "70000|long|s|")


def empty_cells_are_null_and_a_column_may_be_named_after():
    pg.sql("create table audit (id int primary key, op text, after text, day date)")
    row = {"id": 1, "op": "u", "after": "", "day": None}
    event = {"op": "c", "after": row, "source": {"table": "audit"}}
    sinks.send("audit-in", map(json.dumps, [event, row | {"id": "2", "day": ""}]))
    write("audit")
    eventually(lambda: pg.sql("select count(*) from audit"), "2")
    assert pg.rows("table audit order by id") == [row, row | {"id": 2}]


def deleting_a_namespace_drops_the_slots_of_its_sources():
    node.http("PUT", "/admin/v2/namespaces/public/brief")
    brief = Connectors(node, "source", "public/brief")
    for name in ("running", "stopped"):
        brief.create(name, "postgres", configs=pg.settings | {"tables": "tested", "snapshot": False})
        brief.reports(name, "streaming changes")
    brief.call("POST", "stopped/stop")
    brief.client.close()
    node.http("DELETE", "/admin/v2/namespaces/public/brief?force=true")
    eventually(lambda: pg.sql("select count(*) from pg_replication_slots"), "0")


def bad_rows_are_dead_letters_and_their_neighbours_are_written():
    pg.sql(
        "create table picky (id int primary key, name short not null, day date, parent int references picky initially deferred)"
    )
    bad = {
        "not JSON": "must be a JSON object",
        '{"id": "1; drop table picky", "name": "a"}': "invalid input syntax",
        '{"id": 100, "name": "too long"}': "too long",
        '{"id": 100}': "not-null",
        '{"id": 100, "name": "\\u0000"}': "0x00",
        '{"id": 100, "name": "a", "day": "01/02/2024"}': "ambiguous",
        '{"id": 100, "name": "a", "parent": 99}': "foreign key",
        '{"id": 100, "name": "a", "x\\"); drop table picky; --": 1}': "has no column",
    }
    good = [f'\ufeff{{"ID": {n // 2}.0, "Name": "\';{n}"}}\r\n' for n in range(len(bad))]
    sinks.send("picky-in", [row for pair in zip(bad, good, strict=True) for row in pair])
    sinks.send("picky-in", [""], partition_key="0")
    write("picky", unknownFields="reject")
    for letter, (row, cause) in zip(sinks.dead_letters("picky", len(bad)), bad.items(), strict=True):
        assert letter.data().decode() == row and cause in letter.properties()["CONNECTOR_ERROR"], letter.properties()
    eventually(lambda: pg.sql("select id, name from picky order by id").split(), ["1|';3", "2|';5", "3|';7"])


class Row(pulsar.schema.Record):
    id = pulsar.schema.Integer()
    file_name = pulsar.schema.String()


def the_sink_reads_avro_protobuf_and_debezium():
    pg.sql("create table formats (id serial primary key, file_name text, price numeric, at timestamp, day date)")
    files = descriptor_pb2.FileDescriptorSet()
    source_context_pb2.DESCRIPTOR.CopyToProto(files.file.add())
    definition = {"rootMessageTypeName": "google.protobuf.SourceContext", "rootFileDescriptorName": files.file[0].name}
    definition["fileDescriptorSet"] = base64.b64encode(files.SerializeToString()).decode()
    protobuf = pulsar.schema.BytesSchema()
    pulsar.schema.Schema.__init__(protobuf, bytes, _pulsar.SchemaType(20), definition, "PROTOBUF_NATIVE")
    payload = source_context_pb2.SourceContext(file_name="protobuf").SerializeToString()
    sinks.client.create_producer("protobuf", schema=protobuf).send(payload)
    sinks.client.create_producer("avro", schema=pulsar.schema.AvroSchema(Row)).send(Row(id=2, file_name="avro"))
    fields = [
        {"field": "price", "type": "bytes", "name": "org.apache.kafka.connect.data.Decimal", "parameters": {"scale": "2"}},
        {"field": "at", "type": "int64", "name": "io.debezium.time.Timestamp"},
    ]
    event = {"op": "c", "before": None, "source": {"connector": "postgresql", "schema": "public", "table": "t"}}
    debezium = [
        {
            "schema": {"fields": [{"field": "after", "fields": fields}]},
            "payload": event | {"after": {"id": 3, "price": "MDk=", "at": 1500}},
        },
        event | {"after": {"id": 4, "price": {"scale": 1, "value": "/w=="}, "at": 1500, "day": 365}},
        event | {"after": {"id": 5}, "source": {"table": "other"}},
    ]
    sinks.send("debezium", map(json.dumps, debezium))
    configs = pg.settings | {"tableName": "Formats", "sourceTable": "t"}
    sinks.create("formats", "postgres", inputs=["avro", "protobuf", "debezium"], configs=configs)
    expected = ["1|protobuf|||", "2|avro|||", "3||123.45|1970-01-01 00:00:01.5|", "4||-0.1|1970-01-01 00:00:00.0015|1971-01-01"]
    eventually(lambda: pg.sql("set DateStyle = ISO; table formats order by id").splitlines(), expected)


def connection_test(connectors, problem, **configs):
    table = {"tables" if connectors is sources else "tableName": configs.pop("table", "tested")}
    status, body = connectors.submit("tested", "postgres", "?dryRun=true", configs=pg.settings | table | configs)
    assert status == 400 and problem in body["reason"] if problem else status == 200, (configs, status, body)


def the_connection_test_names_the_cause():
    for connectors in (sources, sinks):
        connection_test(connectors, "check userName and password", password="wrong")
        connection_test(connectors, "check the setting database", database="absent")
        connection_test(connectors, "does not exist", table="x'); drop table tested; --")
        connection_test(connectors, "does not offer TLS", sslMode="require")
    pg.sql("create table heap (n int)")
    connection_test(sources, "topicPrefix", topicPrefix="acme/cdc")
    connection_test(sources, "add a primary key", table="heap")
    connection_test(sinks, "create a unique index", table="heap", key="n")


def tls_modes_verify_as_in_libpq():
    own, other = Authority(FOLDER, "own"), Authority(FOLDER, "other")
    for file, name in zip(own.issue("db", "subjectAltName=DNS:localhost"), ("server.crt", "server.key"), strict=True):
        Path(shutil.copy(file, pg.data / name)).chmod(0o600)
        if OWNER:
            shutil.chown(pg.data / name, OWNER)
    pg.admin("alter system set ssl = on; select pg_reload_conf()")
    eventually(lambda: pg.admin("show ssl"), "on")
    trusted, wrong = (Path(authority.certificate).read_text() for authority in (own, other))
    connection_test(sources, None, sslMode="require")
    connection_test(sources, None, sslMode="verify-ca", sslRootCert=trusted)
    connection_test(sources, None, sslMode="verify-full", sslRootCert=trusted, host="localhost")
    connection_test(sources, "check sslRootCert", sslMode="verify-full", sslRootCert=trusted)
    connection_test(sources, "check sslRootCert", sslMode="require", sslRootCert=wrong)

    stock = Path(__file__).parents[4] / "net/fixtures/stock"
    shutil.copyfile(stock / "revoked-v1.pem", pg.data / "server.crt")
    shutil.copyfile(stock / "app.key", pg.data / "server.key")
    trusted = (stock / "ca.pem").read_text()
    for version in ("TLSv1.2", "TLSv1.3"):
        pg.admin(f"alter system set ssl_max_protocol_version = '{version}'; select pg_reload_conf()")
        eventually(lambda: pg.admin("show ssl_max_protocol_version"), version)
        connection_test(sources, None)
        connection_test(sources, None, sslMode="verify-ca", sslRootCert=trusted)
        connection_test(sources, "unknown CA", sslMode="verify-ca", sslRootCert=wrong)
        connection_test(sources, "X.509 version 1", sslMode="verify-full", sslRootCert=trusted)


with ExitStack() as stack:
    pg = Postgres(FOLDER, stack, DateStyle="German", TimeZone="Asia/Kolkata", bytea_output="escape")
    node = Region(FOLDER, "one", *grants())
    stack.callback(node.kill)
    sources, sinks = Connectors(node, "source"), Connectors(node, "sink")
    sources.retain()
    eventually(lambda: sources.ask("GET", "")[0], 200)
    pg.sql("create type mood as enum ('good', 'bad'); create domain short varchar(3); create table tested (id int primary key)")
    checks = [
        all_types_reach_a_copy_through_changes_of_keys_and_columns,
        rows_are_whole_and_deletes_are_tombstones,
        a_wildcard_adds_tables_and_never_breaks_one_without_a_key,
        a_gap_is_reported_until_a_new_snapshot_is_requested,
        unread_changes_of_a_replaced_table_are_published,
        the_sink_waits_for_partitions_and_parents_and_never_applies_another_table,
        the_sink_waits_for_columns_that_were_altered_in_the_source_first,
        empty_cells_are_null_and_a_column_may_be_named_after,
        deleting_a_namespace_drops_the_slots_of_its_sources,
        bad_rows_are_dead_letters_and_their_neighbours_are_written,
        the_sink_reads_avro_protobuf_and_debezium,
        the_connection_test_names_the_cause,
        tls_modes_verify_as_in_libpq,
    ]
    run_checks(checks)
