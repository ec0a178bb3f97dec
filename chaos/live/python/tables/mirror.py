"""An Iceberg mirror equals its PostgreSQL table in PyIceberg and in SQL, or stops and says why."""

import json
from collections.abc import Callable
from contextlib import ExitStack

from connectors.database import Postgres
from connectors.fixture import Connectors, grants
from fixture import FOLDER, eventually, run_checks
from mirror_queries import string_columns
from mirrored import HOUR_MS, Mirrors, topic_of
from region import Region, run
from tokens import Keys

KEYS = Keys(str(FOLDER), "secret")
LARGE = "(select string_agg(md5(n::text), '') from generate_series(1, 300) n)"


def cli(m: Mirrors, name: str, *flags: str) -> None:
    login = ["--admin-url", f"http://127.0.0.1:{m.node.ports['http']}", "--auth-token", f"token:{m.node.token}"]
    result = run("admin", "sources", "mirror", "--name", name, *flags, *login)
    assert result[0] == 0, result


def command(m: Mirrors) -> None:
    m.pg.sql("create schema s; create table s.a (id int primary key, n int); insert into s.a values (1, 2)")
    config = ["--source-config", json.dumps(m.pg.settings | {"tables": "s.*"})]
    steps = [(config, 1), (["--commit-interval", "100ms"], 1), (["--reload"], 2), (["--text-columns", "n"], 3), (config, 3)]
    for flags, version in steps:
        cli(m, "shop", *flags)
        assert m.sources.call("GET", "shop")["configs"].get("snapshotVersion", 1) == version, flags
    eventually(lambda: m.stored("shop.s.a"), [{"id": 1, "n": "2"}])
    m.pg.sql("create table s.empty (id bigint primary key)")
    assert m.tables.wait_for("shop.s.empty", state="running", rows=0)["settings"]["commitIntervalMs"] == 100
    assert str(m.tables.table("shop.s.empty").schema().find_type("id")) == "long"


def types(m: Mirrors) -> None:
    m.pg.sql(r"""create table typed (id int8 primary key, b bool, s int2, f float4, d float8, n numeric(38, 2), "Raw bytes" bytea,
            day date, local timestamp, at timestamptz, words text[], prices numeric(4, 1)[], note text, t time, u numeric);
        insert into typed values (9223372036854775807, true, -1, 0.5, '-Infinity', 123456789012345678901234567890123456.78,
            '\x00ff', '0001-01-01', '9999-12-31 23:59:59.999999', '1969-12-31 23:00:00.5+02', '{"[[", NULL}', '{-0.1}',
            '__debezium_unavailable_value', '24:00', 'NaN');
        insert into typed values (1)""")
    m.create("typed")
    eventually(
        lambda: m.stored(topic_of("typed")),
        m.expected(
            "typed",
            """id, b, s, f, d, n, "Raw bytes", day, local, at,
        words, prices, note, t::text, u::text""",
        ),
    )


def changes(m: Mirrors) -> None:
    m.pg.sql(f"""create table items (id int primary key, n int, body text);
        insert into items select n, n, {LARGE} from generate_series(1, 9) n""")
    topic = topic_of("items")
    m.tables.admin("PUT", f"{topic}/partitions", 3)
    m.create("items")
    m.await_equal("items")
    for statements in (
        "update items set n = 0 where id < 3; update items set id = 20 where id = 3; delete from items where id = 4",
        "alter table items add note text, add tags int[] default '{1}'; update items set note = 'a' where id = 1",
        "alter table items rename n to amount; alter table items drop body",
        "alter table items alter amount type bigint using amount + 5000000000, alter note type int using length(note)",
        "update items set note = 7; truncate items; insert into items values (1)",
    ):
        # SQL sees the changes while they are only in the log.
        m.tables.enable(topic, commitIntervalMs=HOUR_MS)
        m.pg.sql(statements)
        eventually(lambda: m.queried(topic), m.expected("items"))
        m.tables.enable(topic)
        m.await_equal("items")


def values_that_do_not_fit(m: Mirrors) -> None:
    cases = [("numeric(5, 2)", "NaN", "NaN"), ("date", "infinity", "infinity"), ("text[]", "{{a},{b}}", '[["a"],["b"]]')]
    cases += [("int[]", "[0:0]={1}", "[0:0]={1}"), ("timestamptz", "0044-03-15 00:00+00 BC", "0044-03-15 00:00:00+00 BC")]
    m.pg.sql("create schema odd")
    for number, (kind, value, _) in enumerate(cases):
        m.pg.sql(f"create table odd.t{number} (id int primary key, v {kind}); insert into odd.t{number} values (7, '{value}')")
    m.sources.create("odd", "postgres", configs=m.pg.settings | {"tables": "odd.*"}, mirror={"commitIntervalMs": 100})
    for topic in (f"odd.odd.t{number}" for number in range(len(cases))):
        error = m.tables.wait_for(topic, state="failing", errorRows=0, backlog=0)["error"]
        assert '{"id":7}: column v cannot hold' in error and error in m.queried(topic), error
    m.sources.update("odd", mirror={"textColumns": ["*"]})
    for number, (*_, text) in enumerate(cases):
        eventually(lambda number=number: m.stored(f"odd.odd.t{number}"), [{"id": 7, "v": text}])


def table_without_its_snapshot(m: Mirrors) -> None:
    m.pg.sql("create table lost (id int primary key); insert into lost values (1)")
    m.create("lost")
    m.await_equal("lost")
    m.tables.admin("DELETE", f"{topic_of('lost')}?force=true")
    m.pg.sql("insert into lost values (2)")
    m.tables.reports(topic_of("lost"), "lacks the snapshot")
    m.sources.call("PUT", "lost?reload=true", sourceConfig={})
    m.await_equal("lost")


def source_that_cannot_follow(m: Mirrors) -> None:
    topic = topic_of("big")
    m.pg.sql("create table big (id int primary key, body text)")
    m.tables.admin("PUT", topic)
    m.tables.admin("POST", f"{topic}/maxMessageSize", 2000)
    m.create("big")
    m.pg.sql("insert into big values (1, repeat('x', 2000000))")
    m.tables.reports(topic, 'cannot publish the key {"id":1}')
    m.pg.sql("truncate big; insert into big values (2)")
    m.await_equal("big")
    m.sources.call("POST", "big/stop")
    assert "is stopped" in m.tables.status(topic)["warnings"][0]


def refusals(m: Mirrors) -> None:
    m.pg.sql("create table own (id int primary key); create table keyless (id int); alter table keyless replica identity full")
    m.node.http("POST", "/admin/v2/namespaces/public/default/permissions/developer", ["sources", "produce"])
    m.node.http("POST", "/admin/v2/tenants/public", {"adminRoles": ["owner"], "allowedClusters": [m.node.name]})
    m.tables.enable("taken.public.own")
    m.create("own")
    m.sources.create("plain", "postgres", configs=m.pg.settings | {"tables": "own"})
    assert "another name" in m.sources.ask("PUT", "plain", sourceConfig={"mirror": True})[1]["reason"]
    assert "turned off" in m.sources.ask("PUT", "own", sourceConfig={"mirror": False})[1]["reason"]
    for role, configs, mirror, reason in (
        ("developer", {}, True, "only an admin"),
        ("owner", {}, {"allowUnencrypted": True}, "only a super user"),
        ("owner", {}, {"interval": 1}, "no setting"),
        ("owner", {"topicPrefix": "own"}, True, "same topicPrefix"),
        ("owner", {"topicPrefix": "taken"}, True, "is not a mirror"),
        ("owner", {"resnapshot": False}, True, "resnapshot"),
        ("owner", {"tables": "keyless"}, True, "key"),
    ):
        sources = Connectors(m.node, "source", token=KEYS.token(role))
        code, body = sources.submit("refused", "postgres", configs=m.pg.settings | {"tables": "own"} | configs, mirror=mirror)
        sources.client.close()
        assert code >= 400 and reason in body["reason"], (reason, code, body)


def truncated_rows(m: Mirrors) -> None:
    m.pg.sql("create table stock (id int primary key); insert into stock select generate_series(1, 20)")
    m.tables.enable("stock-out", partitions=3, mode="latest")
    m.sources.create("stock", "postgres", configs=m.pg.settings | {"tables": "stock", "format": "rows"})
    m.tables.wait_for("stock-out", rows=20)
    m.tables.enable("stock-out", commitIntervalMs=HOUR_MS)
    m.pg.sql("truncate stock; insert into stock values (77)")
    query = {"query": 'select __key from "stock-out"'}
    eventually(lambda: m.node.http("POST", "/admin/v2/sql", query)["rows"], [['{"id":77}']])
    m.tables.enable("stock-out")
    m.tables.wait_for("stock-out", rows=1, errorRows=0, backlog=0)
    assert m.tables.rows("stock-out", "__key") == ['{"id":77}']


def main(*checks: Callable[[Mirrors], None]) -> None:
    with ExitStack() as resources:
        postgres = Postgres(FOLDER, resources)
        node = Region(FOLDER, "one", "--sql-port=0", "--config", KEYS.config(f"{FOLDER}/auth.toml"), *grants())
        node.token = KEYS.token("admin")
        run_checks(checks, Mirrors(node, postgres, resources))


if __name__ == "__main__":
    main(
        types,
        string_columns,
        changes,
        values_that_do_not_fit,
        table_without_its_snapshot,
        source_that_cannot_follow,
        truncated_rows,
        refusals,
        command,
    )
