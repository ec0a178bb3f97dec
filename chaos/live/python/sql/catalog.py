"""psql's commands, JDBC's metadata and the queries of `catalog.sql` see the same in Meridian as in PostgreSQL."""

import subprocess
from collections import defaultdict
from pathlib import Path

import psycopg
from connectors.database import binary
from fixture import equal, run_checks
from java_client import CLASSES, FAST_START
from pytest import raises
from same_tables import SameTables

SAME_COMMANDS = r"""\d;\dt;\dt shop.*;\dt *.i*;\d orders;\d+ orders;\d "Order-Events";\d shop.items;\d salaries;\dn;\dp;\di;\dv
    ;\dm;\ds;\dE;\df;\df+;\da;\do;\dT;\dT+;\dD;\dd;\ddp;\dc;\dO;\dP;\dPt+;\dX;\dy;\des+;\det;\deu;\dew;\dRp;\dRs;\drds;\dl
    ;\df int4in;\dconfig max_index_keys"""
# These list sizes, or the server's own objects.
OTHER_COMMANDS = {r"\dt+": "orders|table|acme|permanent|heap||", r"\l+": "acme|acme|UTF8|", r"\du+": "app|", r"\dn+": "shop|acme"}
OTHER_COMMANDS |= {r"\dx": "(0 rows)", r"\db+": "pg_default", r"\dA": "heap", r"\dTS": "bigint", r"\d pg_class": "relname|name|"}
OTHER_COMMANDS |= {command: "(0 rows)" for command in (r"\dC", r"\dF", r"\dL", r"\dAc", r"\dAf")}
JDBC_CLASSES = CLASSES.with_name("java-jdbc")


def run_psql(login, command):
    arguments = [binary("psql", 15), "-XA", login.url(), "-c", command]
    done = subprocess.run(arguments, env={"PGCLIENTENCODING": "UTF8"}, capture_output=True, text=True, timeout=120)
    return done.stdout + done.stderr


def psql(both):
    both.compare(lambda login: ((command, run_psql(login, command.strip())) for command in SAME_COMMANDS.split(";")))
    outputs = {command: run_psql(both.meridian, command) for command in OTHER_COMMANDS}
    equal({command: output for command, output in outputs.items() if OTHER_COMMANDS[command] not in output}, {})


def queries(both):
    def observe(login):
        with login.connect(autocommit=True) as connection:
            for query in Path(__file__).with_suffix(".sql").read_text().split(";\n")[:-1]:
                try:
                    cursor = connection.execute(query)
                    yield query, ([column.name for column in cursor.description], cursor.fetchall())
                except psycopg.Error as error:
                    assert login is both.meridian, (query, error)
                    yield query, str(error)

    both.compare(observe)


def jdbc(both):
    if not (JDBC_CLASSES / "JdbcMetadata.class").exists():
        return print("NOT RUN: the Java client could not be made")
    types = []

    def observe(login):
        command = ["java", *FAST_START, "-cp", f"{JDBC_CLASSES}:{JDBC_CLASSES}/*", "JdbcMetadata"]
        command += [f"jdbc:postgresql://127.0.0.1:{login.port}/acme", login.password]
        results = defaultdict(list)
        for line in subprocess.check_output(command, text=True, timeout=240).splitlines():
            method, result = line.split("\t", 1)
            results[method].append(result)
        assert all("SQLFeatureNotSupportedException" in failure for failure in results["failed"]), results["failed"]
        assert "[acme]" in results.pop("getCatalogs")
        # A table has no row type here.
        results["getUDTs"] = [row for row in results["getUDTs"] if login is both.meridian or ", orders," not in row]
        types.append(set(results.pop("getTypeInfo")))
        for method in ("getURL", "getConnection", "getDatabaseProductVersion", "getDatabaseMinorVersion"):
            del results[method]
        return results.items()

    both.compare(observe)
    assert len(types[1]) > 50 and types[1] <= types[0], types[1] - types[0]


def errors(both):
    with both.meridian.connect(autocommit=True) as connection:
        for query, reason in [
            ("select indkeys from pg_index", "indkeys"),
            ("select 'salaries'::regclass", "does not exist"),
            ("select (select relname from pg_class)", "several rows"),
            ("select relname, count(*) from pg_class", "GROUP BY"),
            ("select * from pg_catalog.pg_stat_activity", "not supported"),
            ("select set_config('search_path', 'shop', false)", "use SET"),
            ("select has_table_privilege('admin', 'orders', 'select')", "another role"),
            ("select c.oid::regclass from pg_class c, orders", "only the system catalogs"),
            ("select 1 into copy from pg_class", "read-only"),
        ]:
            with raises(psycopg.Error, match=reason):
                connection.execute(query)


def over_http(both):
    query = "select table_name, max(ordinal_position) from information_schema.columns where table_schema = $1 group by 1"
    body = both.namespaces["default"].ask(query, parameters=["default"], maxRows=1)[1]
    equal(body["columns"], [{"name": "table_name", "type": "text"}, {"name": "max(ordinal_position)", "type": "integer"}])
    equal((body["rows"], body["truncated"]), ([["Order-Events", 18]], True))


def new_topics(both):
    """OIDs depend neither on other topics nor on the search path, and a topic may be named like a catalog."""
    with both.meridian.connect(autocommit=True) as connection:
        oid = connection.execute("select 'shop.items'::regclass::oid").fetchone()
        both.add_topic("shop", "pg_stats", "consume")
        connection.execute("set search_path = shop")
        assert ("search_path", "shop", None) in connection.execute("show all").fetchall()
        equal(connection.execute("select 'items'::regclass::oid").fetchone(), oid)
        equal(connection.execute("select count(*) from pg_stats").fetchone(), (5,))
        equal(connection.execute("select count(*) from pg_catalog.pg_stats").fetchone(), (0,))
        both.namespaces["shop"].admin("DELETE", "pg_stats/permissions/app")
        equal(connection.execute("select to_regclass('shop.pg_stats')").fetchone(), (None,))


if __name__ == "__main__":
    servers = SameTables()
    run_checks([psql, queries, jdbc, errors, over_http, new_topics], servers, servers.stack.close)
